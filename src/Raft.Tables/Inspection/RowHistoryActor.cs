using System.Text.Json;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Log;

namespace Raft.Tables.Inspection;

/// <summary>A page of a row's history to read, and the response that lacks only that result.</summary>
internal sealed record HistoryRequest(HistoryScan Scan, ReadResult Response, IActorRef Client);

/// <summary>Reads the log for one <see cref="HistoryScan"/> at a time, so that commands never wait for that.</summary>
internal sealed class RowHistoryActor(RaftSettings settings, IActorRef node) : UntypedActor
{
    private const int MaxWaiting = 16;

    private readonly LogReader _reader = new(settings, node, Context.ActorOf);
    private readonly Queue<HistoryRequest> _requests = [];
    private readonly List<LogEntry> _entries = [];

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case HistoryRequest request when _requests.Count == MaxWaiting:
                request.Client.Tell(new Overloaded(MaxWaiting, PendingRead.RetryAfter));
                break;
            case HistoryRequest request:
                _requests.Enqueue(request);
                break;
            case EntriesRead read:
                _reader.OnRead(read);
                if (read.Entries.IsEmpty)
                {
                    Respond(new Unavailable("it failed to read its log, which may just have been compacted"));
                }

                break;
        }

        while (!_reader.IsReading && _requests.TryPeek(out var next) && TryCollect(next.Scan))
        {
            Run(next);
        }
    }

    protected override void PostStop()
    {
        while (_requests.Count > 0)
        {
            Respond(new Unavailable("its state machine has stopped"));
        }
    }

    /// <summary>Collects the entries of a scan. Returns false if it has begun to read some from the journal.</summary>
    private bool TryCollect(HistoryScan scan)
    {
        for (var index = scan.FindFirstIndex() + _entries.Count; index <= scan.LastIndex; index++)
        {
            if (_reader.Find(scan.Log, index) is not { } entry)
            {
                _reader.Read(scan.Log, index);
                return false;
            }

            _entries.Add(entry);
        }

        return true;
    }

    private void Run(HistoryRequest request)
    {
        try
        {
            Respond(request.Response with { Result = request.Scan.Run(_entries) });
        }
        catch (Exception cause) when (cause is MalformedMessageException or JsonException or ArgumentException)
        {
            Respond(new StateMachineFailed(0, $"the log has an unreadable transaction: {cause.Message}", RaftOutcome.NotDone));
        }
    }

    private void Respond(IRaftReply response)
    {
        _requests.Dequeue().Client.Tell(response);
        _entries.Clear();
        _reader.ReleaseUpTo(long.MaxValue);
    }
}
