using Raft.Messages;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Outbox;
using Raft.Tables.Timers;

namespace Raft.AspNetCore.Gateway;

/// <summary>One command of an operator's change has failed, and others may have been applied.</summary>
internal sealed class IncompleteChangeException(string group, RaftRequestException cause)
    : Exception($"the change of group '{group}' may be incomplete, so repeat it: {cause.Message}", cause);

/// <summary>
/// Reads and repairs the data of a group with a typed state machine. Reads throw <see cref="RaftRequestException"/>, and changes
/// <see cref="IncompleteChangeException"/>.
/// </summary>
/// <param name="name">The group's name.</param>
/// <param name="client">Its client.</param>
internal sealed class DataGroup(string name, IDataClient client)
{
    private const int MaxQueriesPerPage = 64;
    private const int MaxPageBytes = 1024 * 1024;
    private const int MaxCommandsInFlight = 64;

    // This many removals fit into the lowest raft.transactions.max-bytes.
    private const int MaxMessagesPerCommand = 128;

    public string Name => name;

    public int SlotCount => client.SlotCount;

    public RaftClient ClientOf(int slot) => client.ClientOf(slot);

    public async Task<DataSummary> SummarizeAsync(CancellationToken cancellationToken)
    {
        var parts = new List<DataSummary>();
        foreach (var slots in await client.GetOwnersAsync(cancellationToken))
        {
            var query = new DataQuery(DataSubject.Summary) { FirstSlot = slots.First, LastSlot = slots.Last };
            parts.Add(DataFormat.Read<DataSummary>(await QueryAsync(slots, query, cancellationToken)));
        }

        return DataSummary.Sum(parts);
    }

    /// <summary>Reads a page in the order of the slots, so that its cursor stays valid when they move.</summary>
    public async Task<DataPage<T>> ReadAsync<T>(DataQuery query, CancellationToken cancellationToken)
    {
        var owners = await client.GetOwnersAsync(cancellationToken);
        var lastSlot = Math.Min(query.LastSlot, SlotCount - 1);
        var page = new DataPage<T>([], Next: null);
        var next = new DataCursor(query.FirstSlot, query.After);
        var bytes = 0;
        for (var queries = 0; next.Slot <= lastSlot; queries++)
        {
            if (queries == MaxQueriesPerPage || bytes >= MaxPageBytes || page.Items.Count >= query.Limit)
            {
                return page with { Next = next };
            }

            var slots = owners.First(owned => next.Slot <= owned.Last);
            var end = Math.Min(lastSlot, slots.Last);
            var rest = query with { FirstSlot = next.Slot, LastSlot = end, After = next.After };
            var result = await QueryAsync(slots, rest with { Limit = query.Limit - page.Items.Count }, cancellationToken);
            var part = DataFormat.Read<DataPage<T>>(result);
            bytes += DataFormat.BytesOf(result).Length;
            page.Items.AddRange(part.Items);
            page.Reach.AddRange(part.Reach);
            next = part.Next ?? new DataCursor(end + 1, After: null);
        }

        return page;
    }

    /// <summary>Returns the timers or messages with the query's ID, of which each slot has at most one.</summary>
    public async Task<List<EffectView>> FindAsync(DataQuery query, CancellationToken cancellationToken)
    {
        var page = await ReadAsync<EffectView>(query, cancellationToken);
        var found = page.Items;
        while (page.Next is { } next)
        {
            page = await ReadAsync<EffectView>(query with { FirstSlot = next.Slot, After = next.After }, cancellationToken);
            found.AddRange(page.Items);
        }

        return found;
    }

    /// <summary>Retries or drops timers or messages, and returns the number on which that had an effect.</summary>
    public Task<int> ChangeAsync(
        IEnumerable<EffectView> effects, EffectAction action, DataQuery selection, CancellationToken cancellationToken)
    {
        // A retry rewrites a timer's row, which alone may be as large as a transaction.
        var commands = from effect in effects
                       group effect by effect.Slot ?? 0 into slot
                       from batch in slot.Chunk(slot.First().TimerNumber is null ? MaxMessagesPerCommand : 1)
                       select (slot.Key, EffectChangeFormat.WriteChanges(Array.ConvertAll(batch, ToChange)));
        return ApplyAllAsync(commands, cancellationToken);

        // A timer that keeps scheduling itself is another one by now, and is dropped if the selection still covers it.
        EffectChange ToChange(EffectView effect) => effect.TimerNumber switch
        {
            null => new(MessageRows.MessageKey(OutboxId.Require(effect.Id)), action),
            _ when action == EffectAction.Remove && !selection.IsParked =>
                new(TimerRows.TimerKey(effect.Id), EffectAction.Cancel)
                {
                    TimerType = selection.Type is null ? null : effect.Type,
                },
            { } number => new(TimerRows.TimerKey(effect.Id), action) { TimerNumber = number },
        };
    }

    public Task SetPausedAsync(EffectKinds kinds, bool isPaused, CancellationToken cancellationToken) => ApplyAllAsync(
        Enumerable.Range(0, SlotCount).Select(slot => (slot, EffectChangeFormat.WritePause(kinds, isPaused))), cancellationToken);

    private static async Task<object?> QueryAsync(OwnedSlots slots, DataQuery query, CancellationToken cancellationToken)
    {
        var read = await slots.ReadAsync(DataFormat.WriteQuery(query), cancellationToken);
        return read.Result;
    }

    private async Task<int> ApplyAllAsync(IEnumerable<(int Slot, byte[] Command)> commands, CancellationToken cancellationToken)
    {
        var changed = 0;
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxCommandsInFlight, CancellationToken = cancellationToken };
        try
        {
            await Parallel.ForEachAsync(commands, options, async (next, token) =>
            {
                var applied = await ClientOf(next.Slot).ApplyAsync(next.Command, timeout: null, token);
                Interlocked.Add(ref changed, applied.Result as int? ?? 0);
            });
            return changed;
        }
        catch (RaftRequestException failed)
        {
            throw new IncompleteChangeException(name, failed);
        }
    }
}
