using Raft.Persistence.Messages;
using Raft.Simulation.Entities;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The invariants of the Akka.Persistence journal for entities. Each command is applied to a reference model when the first
/// server applies it.
/// </summary>
internal sealed class EntityRules(Action<string> report)
{
    private readonly EntityModel _model = new();
    private readonly Dictionary<long, byte[]> _results = [];
    private readonly Dictionary<string, EntityState> _acknowledged = [];

    /// <summary>
    /// Returns the latest state of an entity that was acknowledged to any client. A recovery that starts now must observe it.
    /// </summary>
    public EntityState GetAcknowledged(string entity) => _acknowledged.GetValueOrDefault(entity) ?? new(0, 0, 0);

    public void RecordAcknowledged(string entity, long highest, long deletedTo) =>
        _acknowledged[entity] = new(
            Math.Max(GetAcknowledged(entity).Highest, highest),
            Math.Max(GetAcknowledged(entity).DeletedTo, deletedTo),
            0);

    /// <summary>
    /// Checks that a server returns the same result as the model: a write is stored once, directly after the events that its
    /// writer has seen.
    /// </summary>
    public void CheckApplied(long index, long term, ReadOnlyMemory<byte> command, byte[] response)
    {
        if (!_results.TryGetValue(index, out var expected))
        {
            var decoded = EntityCodec.DecodeCommand(command);
            if (decoded is AppendEvents)
            {
                _model.EnterTerm(term);
            }

            _results[index] = expected = EntityCodec.Encode(_model.Apply(decoded));
        }

        if (!response.SequenceEqual(expected))
        {
            report($"entities: entry {index} returned {Format(response)} instead of {Format(expected)}");
        }
    }

    /// <summary>
    /// Checks that a recovery sees everything acknowledged before it started: each event once, in order, and nothing else.
    /// </summary>
    public void CheckRecovered(ReadHistory read, EntityState acknowledged, HistoryPage page)
    {
        var entity = _model[read.Entity];
        var expected = entity.Events
            .Where(stored => stored.Data.Number > Math.Max(read.From - 1, page.DeletedTo))
            .Where(stored => stored.Data.Number <= Math.Min(read.To, page.Highest));
        if (page.Highest < acknowledged.Highest || page.DeletedTo < acknowledged.DeletedTo
            || page.Highest > entity.Highest || page.DeletedTo > entity.DeletedTo)
        {
            report($"entities: {read.Entity} recovered events {page.DeletedTo + 1} to {page.Highest} after {acknowledged} was "
                + "acknowledged to a client");
        }
        else if (!EntityModel.AreEqual(page.HasMore ? expected.Take(Math.Max(1, page.Events.Length)) : expected, page.Events))
        {
            report($"entities: {read.Entity} recovered positions {Format(page.Events)} instead of {Format(expected)}");
        }

        RecordAcknowledged(read.Entity, page.Highest, page.DeletedTo);
    }

    /// <summary>
    /// Checks that a projection has seen every non-deleted event up to its offset, and that no future event can get a
    /// position below that offset.
    /// </summary>
    public void CheckProjected(ReadEvents read, EventPage page)
    {
        var last = _model.Events.LastOrDefault()?.Position ?? 0;
        if (page.Reached > last || page.Reached < read.After)
        {
            report($"entities: an offset moved from {read.After} to {page.Reached}, but the last event has position {last}");
            return;
        }

        var expected = _model.Events
            .Where(stored => read.After < stored.Position && stored.Position <= page.Reached)
            .Where(stored => read.Tag is null || stored.Data.Tags.Contains(read.Tag))
            .Where(stored => !_model.IsDeleted(stored) || page.Events.Any(seen => seen.Position == stored.Position));
        if (!EntityModel.AreEqual(expected, page.Events))
        {
            report($"entities: a projection saw positions {Format(page.Events)} instead of {Format(expected)}");
        }
    }

    private static string Format(IEnumerable<StoredEvent> events) =>
        $"[{string.Join(' ', events.Select(stored => stored.Position))}]";

    private static string Format(byte[] response) => EntityCodec.DecodeResult(response) switch
    {
        EventsAppended appended => string.Join(", ", appended.Results.Select(result => $"{result.Status} at {result.Highest}")),
        var other => other.ToString(),
    };
}
