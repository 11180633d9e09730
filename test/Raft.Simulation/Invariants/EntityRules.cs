using Raft.Persistence.Messages;
using Raft.Simulation.Entities;

namespace Raft.Simulation.Invariants;

/// <summary>The rules of entities. A model takes each command when the first server applies it.</summary>
internal sealed class EntityRules(Action<string> report)
{
    private readonly EntityModel _model = new();
    private readonly Dictionary<long, byte[]> _answers = [];
    private readonly Dictionary<string, EntityState> _told = [];

    /// <summary>The most that any client was told of an entity. A recovery that begins now must see it.</summary>
    public EntityState ToldOf(string entity) => _told.GetValueOrDefault(entity) ?? new(0, 0, 0);

    public void Tell(string entity, long highest, long deletedTo) =>
        _told[entity] = new(Math.Max(ToldOf(entity).Highest, highest), Math.Max(ToldOf(entity).DeletedTo, deletedTo), 0);

    /// <summary>Each server answers as the model does: a write is stored once, behind all that its writer knows.</summary>
    public void CheckApplied(long index, ReadOnlyMemory<byte> command, byte[] answer)
    {
        if (!_answers.TryGetValue(index, out var right))
        {
            _answers[index] = right = EntityCodec.Encode(_model.Apply(EntityCodec.DecodeCommand(command)));
        }

        if (!answer.SequenceEqual(right))
        {
            report($"entities: entry {index} is answered {TextOf(answer)} instead of {TextOf(right)}");
        }
    }

    /// <summary>A recovery sees all that was acknowledged before it began: each event once, in order, and nothing else.</summary>
    public void CheckRecovered(ReadHistory read, EntityState told, HistoryPage page)
    {
        var entity = _model[read.Entity];
        var right = entity.Events
            .Where(stored => stored.Data.Number > Math.Max(read.From - 1, page.DeletedTo))
            .Where(stored => stored.Data.Number <= Math.Min(read.To, page.Highest));
        if (page.Highest < told.Highest || page.DeletedTo < told.DeletedTo
            || page.Highest > entity.Highest || page.DeletedTo > entity.DeletedTo)
        {
            report($"entities: {read.Entity} recovers events {page.DeletedTo + 1} to {page.Highest} after a client heard {told}");
        }
        else if (!EntityModel.AreEqual(page.HasMore ? right.Take(Math.Max(1, page.Events.Length)) : right, page.Events))
        {
            report($"entities: {read.Entity} recovers the positions {TextOf(page.Events)} instead of {TextOf(right)}");
        }

        Tell(read.Entity, page.Highest, page.DeletedTo);
    }

    /// <summary>A projection has seen each event up to its offset, but for deleted ones, and none will come below it.</summary>
    public void CheckProjected(ReadEvents read, EventPage page)
    {
        if (page.Reached > _model.Events.Count || page.Reached < read.After)
        {
            report($"entities: an offset goes from {read.After} to {page.Reached}, but a later event will get position "
                + $"{_model.Events.Count + 1}");
            return;
        }

        var right = _model.Events[(int)read.After..(int)page.Reached]
            .Where(stored => read.Tag is null || stored.Data.Tags.Contains(read.Tag))
            .Where(stored => !_model.IsDeleted(stored) || page.Events.Any(seen => seen.Position == stored.Position));
        if (!EntityModel.AreEqual(right, page.Events))
        {
            report($"entities: a projection sees the positions {TextOf(page.Events)} instead of {TextOf(right)}");
        }
    }

    private static string TextOf(IEnumerable<StoredEvent> events) => $"[{string.Join(' ', events.Select(one => one.Position))}]";

    private static string TextOf(byte[] answer) => EntityCodec.DecodeAnswer(answer) switch
    {
        EventsAppended appended => string.Join(", ", appended.Results.Select(result => $"{result.Fate} at {result.Highest}")),
        var other => other.ToString(),
    };
}
