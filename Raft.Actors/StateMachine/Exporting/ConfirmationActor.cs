using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.StateMachine.Exporting;

/// <summary>Collects the replicas' hashes of a <see cref="EntryKind.Witness"/> entry, sends the result, and stops.</summary>
/// <param name="entry">The entry.</param>
/// <param name="exporter">A server whose hash is needed even after a majority has reported; may be none.</param>
/// <param name="resolve">Returns the group's server at an address.</param>
/// <param name="replyTo">Receives exactly one <see cref="Confirmation"/>.</param>
internal sealed class ConfirmationActor(
    StateWitnessed entry, ServerId exporter, Func<string, IActorRef> resolve, IActorRef replyTo) : UntypedActor, IWithTimers
{
    private const int ElapsedTimePerPollInterval = 10;

    private static readonly TimeSpan MinPollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan MaxPollInterval = TimeSpan.FromMilliseconds(250);

    // How long a replica may be silent or behind. Taking the view of a large state blocks it for seconds.
    private static readonly TimeSpan ProgressTimeout = TimeSpan.FromSeconds(10);

    // A replica whose disk hangs would report forever that it is hashing.
    private static readonly TimeSpan HashTimeout = TimeSpan.FromMinutes(10);

    private readonly List<Poll> _polls = [];
    private readonly TimeSpan _startedAt = Now;
    private Confirmation _confirmation = new(entry);

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    protected override void PreStart()
    {
        var path = ResponseRef.GetClientPath(Self, "confirmation");
        foreach (var server in entry.Configuration.Servers.Where(
            member => member.Suffrage == Suffrage.Voter || member.Id == exporter))
        {
            _polls.Add(new Poll(server, new ResponseRef(Self, server, path)) { ProgressAt = Now });
        }

        Self.Tell(Tick.Poll);
    }

    protected override void OnReceive(object message)
    {
        if (message is Tick.Poll)
        {
            PollAll();
        }
        else if (message is ReplyReceived reply && _polls.Find(candidate => candidate.Server.Equals(reply.Request)) is { } poll)
        {
            OnResponse(poll, reply.Response);
        }

        if (_polls.Count == 0 || (_confirmation.IsDecided && (exporter.IsNone || _confirmation.HasResponseOf(exporter))))
        {
            Context.Stop(Self);
        }
    }

    // Responding here also releases the caller when the actor system terminates.
    protected override void PostStop()
    {
        _polls.ForEach(static poll => poll.ReplyTo.Close());
        replyTo.Tell(_confirmation);
    }

    private void PollAll()
    {
        var elapsed = Now - _startedAt;
        foreach (var poll in _polls.ToList())
        {
            if (Now - poll.ProgressAt > ProgressTimeout || elapsed > HashTimeout)
            {
                Complete(poll, poll.LastFailure ?? new SnapshotNotFound("it did not report a hash in time"));
            }
            else
            {
                resolve(poll.Server.Address).Tell(new ReadWitness(entry.Index), poll.ReplyTo);
            }
        }

        var interval = Math.Clamp(elapsed.Ticks / ElapsedTimePerPollInterval, MinPollInterval.Ticks, MaxPollInterval.Ticks);
        Timers.StartSingleTimer(Tick.Poll, Tick.Poll, new TimeSpan(interval));
    }

    private void OnResponse(Poll poll, object response)
    {
        switch (response)
        {
            case WitnessReport { IsHashing: true }:
                poll.ProgressAt = Now;
                poll.LastFailure = null;
                break;
            case WitnessReport or SnapshotNotFound:
                Complete(poll, (IRaftReply)response);
                break;
            case RaftFailure failure:
                poll.LastFailure = failure;
                break;
        }
    }

    private void Complete(Poll poll, IRaftReply response)
    {
        poll.ReplyTo.Close();
        _polls.Remove(poll);
        _confirmation = _confirmation with { Responses = _confirmation.Responses.Add((poll.Server.Id, response)) };
    }

    private sealed class Poll(Server server, ResponseRef replyTo)
    {
        public Server Server => server;

        public ResponseRef ReplyTo => replyTo;

        public TimeSpan ProgressAt { get; set; }

        public RaftFailure? LastFailure { get; set; }
    }

    private enum Tick
    {
        Poll,
    }
}
