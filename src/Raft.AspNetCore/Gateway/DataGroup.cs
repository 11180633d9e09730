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
internal sealed class DataGroup(string name, RaftClient client)
{
    private const int MaxQueriesPerPage = 64;
    private const int MaxPageBytes = 1024 * 1024;
    private const int MaxCommandsInFlight = 64;

    // This many removals fit into the lowest raft.transactions.max-bytes.
    private const int MaxMessagesPerCommand = 128;

    public string Name => name;

    public RaftClient Client => client;

    public async Task<DataSummary> SummarizeAsync(CancellationToken cancellationToken) =>
        DataFormat.Read<DataSummary>(await QueryAsync(new DataQuery(DataSubject.Summary), cancellationToken));

    /// <summary>Reads a page. That may take several queries, because each does a limited amount of work.</summary>
    public async Task<DataPage<T>> ReadAsync<T>(DataQuery query, CancellationToken cancellationToken)
    {
        var page = new DataPage<T>([], Next: query.After);
        var bytes = 0;
        for (var queries = 0; queries < MaxQueriesPerPage && bytes < MaxPageBytes && page.Items.Count < query.Limit; queries++)
        {
            var rest = query with { After = page.Next, Limit = query.Limit - page.Items.Count };
            var result = await QueryAsync(rest, cancellationToken);
            var part = DataFormat.Read<DataPage<T>>(result);
            bytes += DataFormat.BytesOf(result).Length;
            page = part with { Items = [.. page.Items, .. part.Items] };
            if (page.Next is null)
            {
                break;
            }
        }

        return page;
    }

    /// <summary>Retries or drops timers or messages, and returns the number on which that had an effect.</summary>
    public Task<int> ChangeAsync(
        IEnumerable<EffectView> effects, EffectAction action, DataQuery selection, CancellationToken cancellationToken)
    {
        // A retry rewrites a timer's row, which alone may be as large as a transaction.
        var commands = effects.Chunk(selection.Subject == DataSubject.Outbox ? MaxMessagesPerCommand : 1)
            .Select(batch => EffectChangeFormat.WriteChanges(Array.ConvertAll(batch, ToChange)));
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

    public Task SetPausedAsync(EffectKinds kinds, bool isPaused, CancellationToken cancellationToken) =>
        ApplyAllAsync([EffectChangeFormat.WritePause(kinds, isPaused)], cancellationToken);

    private async Task<object?> QueryAsync(DataQuery query, CancellationToken cancellationToken)
    {
        var read = await client.ReadAsync(DataFormat.WriteQuery(query), cancellationToken: cancellationToken);
        return read.Result;
    }

    private async Task<int> ApplyAllAsync(IEnumerable<byte[]> commands, CancellationToken cancellationToken)
    {
        var changed = 0;
        var options = new ParallelOptions { MaxDegreeOfParallelism = MaxCommandsInFlight, CancellationToken = cancellationToken };
        try
        {
            await Parallel.ForEachAsync(commands, options, async (command, token) =>
            {
                var applied = await client.ApplyWithPolicyAsync(new Apply(command), OverloadPolicy.Overtake, token);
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
