using Akka.Persistence;

namespace Raft.Actors.Storage.Log;

/// <summary>An inclusive range of durable entries to read.</summary>
internal sealed record PageRequest(LogReader Reader, LogView Log, long From, long To);

/// <summary>Reads one page of evicted entries from the Akka.Persistence journal, responds to its parent, and stops.</summary>
internal sealed class LogPageActor(RaftSettings settings, IActorRef node, PageRequest request) : UntypedActor, IWithTimers
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly ImmutableArray<LogEntry>.Builder _entries = ImmutableArray.CreateBuilder<LogEntry>();

    public ITimerScheduler Timers { get; set; } = null!;

    private long Next => request.From + _entries.Count;

    protected override void PreStart()
    {
        var from = request.Log.SlotAt(request.From).SequenceNr;
        var to = request.Log.SlotAt(request.To).SequenceNr;
        var journal = Persistence.Instance.Apply(Context.System).JournalFor(settings.Journal.Plugin);
        journal.Tell(new ReplayMessages(from, to, to - from + 1, settings.PersistenceId, Self));
        Timers.StartSingleTimer(nameof(Timeout), new ReplayMessagesFailure(new TimeoutException()), Timeout);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReplayedMessage { Persistent.Payload: EntriesAppended appended }:
                Collect(appended);
                break;
            case RecoverySuccess:
                End("the event is missing");
                break;
            case ReplayMessagesFailure failure:
                End(failure.Cause.Message);
                break;
        }
    }

    // The journal also holds entries that were truncated. Index and term identify the right one (Log Matching).
    private void Collect(EntriesAppended appended)
    {
        foreach (var entry in appended.Entries)
        {
            if (entry.Index == Next && entry.Index <= request.To && entry.Term == request.Log.TermAt(entry.Index))
            {
                _entries.Add(entry);
            }
        }
    }

    private void End(string reasonIfEmpty)
    {
        if (_entries.Count == 0)
        {
            node.Tell(new EntryUnreadable(Next, request.Log.SlotAt(Next).SequenceNr, reasonIfEmpty));
        }

        Context.Parent.Tell(new EntriesRead(request.Reader, _entries.DrainToImmutable()));
        Context.Stop(Self);
    }
}
