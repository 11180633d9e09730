using System.Text.Json;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Log;
using Raft.Tables.Formats;

namespace Raft.Tables.Inspection;

/// <summary>Serves the operators' data queries. Commands wait meanwhile, so each query does a limited amount of work.</summary>
internal sealed class DataInspector(ReplicaContext replica, AppliedState state, TypedStateMachine machine, RequestLog requests)
{
    private const int MaxPageBytes = 256 * 1024;
    private const int MaxScannedRows = 4096;
    private const int MaxScannedBytes = 4 * 1024 * 1024;

    private IActorRef HistoryReader => field ??= StartHistoryReader();

    /// <summary>Returns the response; null if the client gets it later.</summary>
    /// <param name="query">The query.</param>
    /// <param name="log">The log, up to at least the last applied entry.</param>
    /// <param name="response">The response, but for its result.</param>
    /// <param name="client">The client.</param>
    public IRaftReply? Run(DataQuery query, LogView log, ReadResult response, IActorRef client)
    {
        var reader = new DataReader(machine, query);
        var page = new PageBuilder(query.Limit, Math.Min(MaxPageBytes, replica.MaxEntryBytes / 2));
        try
        {
            if (query.Subject != DataSubject.History)
            {
                var result = query.Subject == DataSubject.Summary ? Summarize(reader) : Scan(reader, page);
                return response with { Result = result };
            }

            var key = reader.FindPrefix();
            var scan = new HistoryScan(log, FindStart(query), key, page);
            HistoryReader.Tell(new HistoryRequest(scan, response, client));
            return null;
        }
        catch (FormatException invalid)
        {
            return new InvalidRequest(invalid.Message);
        }
    }

    private byte[] Summarize(DataReader reader) =>
        DataFormat.Write(reader.Summarize(replica.Settings) with { Requests = requests.Summarize() });

    private byte[] Scan(DataReader reader, PageBuilder page)
    {
        // The log's timestamp stays ahead once a leader's clock has been.
        var now = replica.GroupClock.Read(replica.Clock, replica.Settings.MaxClockSkew).Now;
        var clockOffset = Math.Min(now, state.Sessions.Timestamp) - state.Sessions.Time;
        var rows = 0;
        var bytes = 0L;
        ReadOnlyMemory<byte> lastKey = default;
        foreach (var row in reader.Scan())
        {
            var isExhausted = rows == MaxScannedRows || bytes >= MaxScannedBytes;
            if (isExhausted || (reader.Describe(row, clockOffset) is { } item && !page.TryAdd(item)))
            {
                return page.Write(lastKey.ToArray());
            }

            rows++;
            bytes += row.Bytes.Length;
            lastKey = row.Key;
        }

        return page.Write(next: null);
    }

    private ChainPosition FindStart(DataQuery query)
    {
        var head = new ChainPosition(replica.Settings.Group, state.LastApplied, state.Sessions.Head);
        var reason = $"the cursor is not from the log of '{head.Group}'; start again without it";
        try
        {
            var start = query.After is null ? head : DataFormat.Read<ChainPosition?>(query.After);
            return start is not null && start.Group == head.Group && start.Index <= head.Index
                ? start
                : throw new FormatException(reason);
        }
        catch (JsonException malformed)
        {
            throw new FormatException(reason, malformed);
        }
    }

    private IActorRef StartHistoryReader()
    {
        var settings = replica.Settings;
        var node = replica.Node;
        return replica.Actor.ActorOf(Props.Create(() => new RowHistoryActor(settings, node)).On(settings.Dispatcher), "history");
    }
}
