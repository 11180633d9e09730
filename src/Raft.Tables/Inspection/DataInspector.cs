using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Log;
using Raft.Tables.Formats;
using Raft.Tables.Transactions;

namespace Raft.Tables.Inspection;

/// <summary>Serves the operators' data queries. Commands wait meanwhile, so each query does a limited amount of work.</summary>
internal sealed class DataInspector(ReplicaContext replica, AppliedState state, ITypedSlots served, RequestLog requests)
{
    private const int MaxPageBytes = 256 * 1024;
    private const int MaxScannedRows = 4096;
    private const int MaxScannedBytes = 4 * 1024 * 1024;
    private const int MaxSlots = 1024;

    private IActorRef HistoryReader => field ??= StartHistoryReader();

    /// <summary>Returns the response; null if the client gets it later.</summary>
    /// <param name="query">The query.</param>
    /// <param name="log">The log, up to at least the last applied entry.</param>
    /// <param name="response">The response, but for its result.</param>
    /// <param name="client">The client.</param>
    public IRaftReply? Run(DataQuery query, LogView log, ReadResult response, IActorRef client)
    {
        if (query.FirstSlot < 0 || query.FirstSlot > query.LastSlot || query.LastSlot >= MaxSlots)
        {
            return new InvalidRequest($"there are no slots {query.FirstSlot} to {query.LastSlot}");
        }

        var slots = new List<SlotData>();
        for (var slot = query.FirstSlot; slot <= query.LastSlot; slot++)
        {
            var extensions = served.GetExtensions(slot);
            if (served.FindTarget(extensions.Span) is not { } target)
            {
                // A list that omitted the slot would look complete.
                return new Unavailable($"slot {slot} is moving or not yet served; see 'raftctl partition', and try again");
            }

            slots.Add(new SlotData(target, extensions, query));
        }

        var page = new PageBuilder(query.Limit, Math.Min(MaxPageBytes, replica.MaxEntryBytes / 2));
        try
        {
            if (query.Subject != DataSubject.History)
            {
                var result = query.Subject == DataSubject.Summary ? Summarize(slots, query) : Scan(slots, page);
                return response with { Result = result };
            }

            var rows = slots.Select(static slot => slot.FindTracedRow()).OfType<TracedRow>();
            var scan = new HistoryScan(log, FindStart(query), [.. rows], query.FirstSlot, page);
            HistoryReader.Tell(new HistoryRequest(scan, response, client));
            return null;
        }
        catch (FormatException invalid)
        {
            return new InvalidRequest(invalid.Message);
        }
    }

    private byte[] Summarize(List<SlotData> slots, DataQuery query)
    {
        // A partition is asked once for each of its ranges of slots, but must count only once.
        var firstSlot = served.Targets.FirstOrDefault().Slot;
        var isFirstRange = query.FirstSlot <= firstSlot && firstSlot <= query.LastSlot;
        var summary = DataSummary.Sum(slots.ConvertAll(slot => slot.Summarize(replica.Settings)));
        return DataFormat.Write(summary with { Requests = isFirstRange ? requests.Summarize() : [] });
    }

    private byte[] Scan(List<SlotData> slots, PageBuilder page)
    {
        // The log's timestamp stays ahead once a leader's clock has been.
        var now = replica.GroupClock.Read(replica.Clock, replica.Settings.MaxClockSkew).Now;
        var clockOffset = Math.Min(now, state.Sessions.Timestamp) - state.Sessions.Time;
        var rows = 0;
        var bytes = 0L;
        (int Slot, ReadOnlyMemory<byte> Key) last = default;
        foreach (var slot in slots)
        {
            foreach (var row in slot.Scan())
            {
                var isExhausted = rows == MaxScannedRows || bytes >= MaxScannedBytes;
                if (isExhausted || (slot.Describe(row, clockOffset) is { } item && !page.TryAdd(item)))
                {
                    return page.Write(new DataCursor(last.Slot, last.Key.ToArray()));
                }

                rows++;
                bytes += row.Bytes.Length;
                last = (slot.Slot, row.Key);
            }
        }

        return page.Write(next: null);
    }

    private ChainPosition FindStart(DataQuery query)
    {
        var head = new ChainPosition(replica.Settings.Group, state.LastApplied, state.Sessions.Head);
        var start = query.After is null ? head : DataFormat.Read<ChainPosition>(query.After);
        return start.Group == head.Group && start.Index <= head.Index
            ? start
            : throw new FormatException($"the cursor is not from the log of '{head.Group}'; start again without it");
    }

    private IActorRef StartHistoryReader()
    {
        var settings = replica.Settings;
        var node = replica.Node;
        return replica.Actor.ActorOf(Props.Create(() => new RowHistoryActor(settings, node)).On(settings.Dispatcher), "history");
    }
}
