using Raft.Persistence.Messages;
using Raft.Simulation.Entities;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The invariants of entities. Each command is applied to a reference model when the first server applies it.
/// </summary>
internal sealed class EntityRules(Action<string> report)
{
    private readonly EntityModel _model = new();
    private readonly Dictionary<long, byte[]> _answers = [];
    private readonly Dictionary<string, EntityState> _told = [];

    /// <summary>
    /// Returns the latest state of an entity that was acknowledged to any client. A recovery that starts now must observe it.
    /// </summary>
    public EntityState ToldOf(string entity) => _told.GetValueOrDefault(entity) ?? new(0, 0, 0);

    public void Tell(string entity, long highest, long deletedTo) =>
        _told[entity] = new(Math.Max(ToldOf(entity).Highest, highest), Math.Max(ToldOf(entity).DeletedTo, deletedTo), 0);

    /// <summary>
    /// Checks that a server returns the same result as the model: a write is stored once, directly after the events that its
    /// writer has seen.
    /// </summary>
    public void CheckApplied(long index, ReadOnlyMemory<byte> command, byte[] answer)
    {
        if (!_answers.TryGetValue(index, out var right))
        {
            _answers[index] = right = EntityCodec.Encode(_model.Apply(EntityCodec.DecodeCommand(command)));
        }

        if (!answer.SequenceEqual(right))
        {
            report($"entities: entry {index} returned {TextOf(answer)} instead of {TextOf(right)}");
        }
    }

    /// <summary>
    /// Checks that a recovery sees everything acknowledged before it started: each event once, in order, and nothing else.
    /// </summary>
    public void CheckRecovered(ReadHistory read, EntityState told, HistoryPage page)
    {
        var entity = _model[read.Entity];
        var right = entity.Events
            .Where(stored => stored.Data.Number > Math.Max(read.From - 1, page.DeletedTo))
            .Where(stored => stored.Data.Number <= Math.Min(read.To, page.Highest));
        if (page.Highest < told.Highest || page.DeletedTo < told.DeletedTo
            || page.Highest > entity.Highest || page.DeletedTo > entity.DeletedTo)
        {
            report($"entities: {read.Entity} recovered events {page.DeletedTo + 1} to {page.Highest} after {told} was "
                + $"acknowledged to a client");
        }
        else if (!EntityModel.AreEqual(page.HasMore ? right.Take(Math.Max(1, page.Events.Length)) : right, page.Events))
        {
            report($"entities: {read.Entity} recovered positions {TextOf(page.Events)} instead of {TextOf(right)}");
        }

        Tell(read.Entity, page.Highest, page.DeletedTo);
    }

    /// <summary>
    /// Checks that a projection has seen every non-deleted event up to its offset, and that no future event can get a
    /// position below that offset.
    /// </summary>
    public void CheckProjected(ReadEvents read, EventPage page)
    {
        if (page.Reached > _model.Events.Count || page.Reached < read.After)
        {
            report($"entities: an offset moved from {read.After} to {page.Reached}, but the next event will get position "
                + $"{_model.Events.Count + 1}");
            return;
        }

        var right = _model.Events[(int)read.After..(int)page.Reached]
            .Where(stored => read.Tag is null || stored.Data.Tags.Contains(read.Tag))
            .Where(stored => !_model.IsDeleted(stored) || page.Events.Any(seen => seen.Position == stored.Position));
        if (!EntityModel.AreEqual(right, page.Events))
        {
            report($"entities: a projection saw positions {TextOf(page.Events)} instead of {TextOf(right)}");
        }
    }

    private static string TextOf(IEnumerable<StoredEvent> events) => $"[{string.Join(' ', events.Select(one => one.Position))}]";

    private static string TextOf(byte[] answer) => EntityCodec.DecodeAnswer(answer) switch
    {
        EventsAppended appended => string.Join(", ", appended.Results.Select(result => $"{result.Fate} at {result.Highest}")),
        var other => other.ToString(),
    };
}
