using Akka.Event;
using Raft.Actors.Applying;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Identity;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Resting;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// Leader: appends what clients ask for, has a replicator and a heartbeat for each follower, commits what a majority holds
/// (figure 3.1, leaders), and steps down when a quorum or its own disk no longer follows. It lives for one term.
/// </summary>
internal sealed class LeaderRole
{
    private readonly NodeState _state;
    private readonly Outbox _outbox;
    private readonly ProposalQueue _proposals;
    private readonly HandOver _handOver;
    private readonly MachineState _machine;
    private readonly Leadership _leadership;
    private readonly MemberJournals _journals;
    private readonly CommandVersion _version;
    private readonly LeaderRequests _requests;
    private TimeSpan _lastTick;
    private bool _hasExcusedTick;

    /// <summary>A server was elected: its next entry is the first of its term.</summary>
    public LeaderRole(
        NodeState state, Outbox outbox, ProposalQueue proposals, HandOver handOver, RestoreRequests restores,
        MachineState machine, KeptSnapshots kept, LocalSnapshots snapshots, Compaction compaction, Observing observing,
        DateTimeOffset wallClock)
    {
        (_state, _outbox, _proposals, _handOver, _machine) = (state, outbox, proposals, handOver, machine);
        _leadership = new Leadership(state, wallClock);
        _lastTick = state.Now;
        Followers = new Followers(state, outbox, _leadership, machine.Integrity.IsTrusted);
        Reads = new LeaderReads(state, outbox, _leadership, Followers, handOver, machine);
        _version = new CommandVersion(state, outbox, machine, Followers);
        var types = new CommandTypes(state, machine, Followers);
        Intake = new Intake(state, outbox, machine, _leadership, proposals, types, _version);
        Changes = new ConfigurationChanges(state, outbox, _leadership, Followers, handOver, Intake, types, machine);
        _journals = new MemberJournals(state, outbox, Followers, Changes);
        Succession = new Succession(state, outbox, machine, _leadership, Followers, handOver, proposals);
        var skips = new SkipRequests(state, outbox, machine, _leadership, Followers, Intake);
        Checks = new ConsistencyChecks(state, outbox, machine, _leadership, Followers, handOver, Intake, snapshots);
        _requests = new LeaderRequests(
            state, outbox, machine, _leadership, handOver, Intake, Reads, restores, skips, Changes, Succession, Checks);
        Transfers = new SnapshotTransfers(
            state, outbox, machine, _leadership, Followers, kept, snapshots, compaction, observing);
        Reports = new FollowerReports(state, machine, _leadership, Followers, observing);
        Rest = new LeaderRest(state, outbox, machine, _leadership, Followers, handOver, Changes, Reads, Reports, Checks);
    }

    /// <summary>Its followers.</summary>
    public Followers Followers { get; }

    /// <summary>Its intake.</summary>
    public Intake Intake { get; }

    /// <summary>Its choice of the next leader.</summary>
    public Succession Succession { get; }

    /// <summary>The snapshots that it sends.</summary>
    public SnapshotTransfers Transfers { get; }

    /// <summary>The reads that wait for it to be confirmed.</summary>
    public LeaderReads Reads { get; }

    /// <summary>Its changes of the configuration.</summary>
    public ConfigurationChanges Changes { get; }

    /// <summary>Its comparison of the replicas.</summary>
    public ConsistencyChecks Checks { get; }

    /// <summary>Its reports on the followers.</summary>
    public FollowerReports Reports { get; }

    /// <summary>Its rest while the group is quiet.</summary>
    public LeaderRest Rest { get; }

    /// <summary>The term in which this server is to be a follower after this message; null while it goes on leading.</summary>
    public long? ResignsInto { get; private set; }

    /// <summary>Whether the followers are to get entries, a commit index or a round of heartbeats.</summary>
    public bool HasNews => Followers.HasNews || Reads.IsRoundDue;

    /// <summary>Begins to lead.</summary>
    /// <param name="readsTakenBefore">Reads that this server took in as a follower.</param>
    public void Begin(IReadOnlyList<PendingRead> readsTakenBefore)
    {
        _outbox.Logger.Info("{0} leads term {1} from entry {2} on", _state.Name, _state.Term, _leadership.Commitment.StartIndex);

        // Only an entry of its own term tells the leader what is committed (6.4); clients may be slow to bring one.
        _state.Append(Intake.NewEntry(EntryKind.Noop, EncodedPayload.None));
        WaitForOwnLog(_state.Journal.DurableIndex);
        Followers.Start();
        Reads.TakeOver(readsTakenBefore);
        _leadership.StartTimer(_outbox.Timers);
    }

    /// <summary>The leader's behaviour.</summary>
    /// <returns>False where every role answers the message alike.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case IFollowerReport report when report.Term == _leadership.Term:
                OnReport(report);
                return true;
            case IFollowerReport:
                return true;
            case LaterTermSeen seen:
                OnLaterTermSeen(seen);
                return true;
            case NodeTick.Leadership:
                OnTick();
                return true;
            case CommandDue due:
                return Handle(due.Command);
            case NodeTick.Check:
                Checks.OnDue();
                return true;
            case NodeTick.EnqueueDeadline:
                Intake.OnDeadline();
                return true;
            case ForwardedRequest forwarded:
                return Handle(forwarded.Request);
            case IRaftRequest request:
                return Rest.TryHold(request) || _requests.Handle(request);
            case RestEnded ended:
                return Rest.OnEnded(ended);
            case RequestReadIndex asked:
                Reads.OnRequestReadIndex(asked);
                return true;
            default:
                return false;
        }
    }

    /// <summary>Sends the followers all that has gathered while the mailbox was emptied.</summary>
    public void SendNews()
    {
        Followers.Publish();
        Reads.BeginRoundIfDue();
    }

    /// <summary>Commits the entries that a majority holds (figure 3.1, leaders, last rule).</summary>
    public void CommitIfDue() => _state.CommitUpTo(_leadership.Commitment.CommitIndex);

    /// <summary>A leader without a vote leads until that is committed, without counting itself, and no longer (4.2.2).</summary>
    public void ResignIfRemoved()
    {
        if (_state.Configurations.IsLatestCommitted && !_state.IsVoter)
        {
            _outbox.Logger.Info("{0} steps down: it has no vote any more ({1})", _state.Name, _state.Configuration);
            Succession.TellBest();
            ResignsInto ??= _state.Term;
        }
    }

    /// <summary>The leader counts its own log only as far as it is durable.</summary>
    public void OnLogDurable(long durableIndex)
    {
        WaitForOwnLog(durableIndex);
        _leadership.Commitment.Match(_state.Self, durableIndex);
    }

    /// <summary>The pace of heartbeats has changed.</summary>
    public void OnSettingsChanged()
    {
        Rest.Wake();
        _leadership.StartTimer(_outbox.Timers);
        Followers.SetPace();
    }

    /// <summary>
    /// The end of leadership. An uncommitted command has an open outcome; one that waits to be accepted, and every read, was
    /// certainly not done. The state machine answers committed commands all the same.
    /// </summary>
    public void End()
    {
        var term = _leadership.Term;
        _outbox.Timers.Cancel(NodeTick.Leadership);
        _outbox.Timers.Cancel(NodeTick.EnqueueDeadline);
        _outbox.Timers.Cancel(NodeTick.Check);
        Followers.StopAll();
        Rest.End();
        foreach (var pending in _proposals.TakeUncommitted())
        {
            _outbox.Tell(pending.Client, new LeadershipLost(pending.Index, term));
        }

        Changes.LoseLeadership();
        foreach (var client in _proposals.TakeWaiting())
        {
            _outbox.Tell(client, new NotLeader(default, null));
        }

        Reads.RefuseAll(new LeadershipLost(0, term));
    }

    /// <summary>
    /// A state on disk stays within its server's durable log. Otherwise a group could not be recovered from its last leader.
    /// </summary>
    private void WaitForOwnLog(long durableIndex)
    {
        if (_machine.IsDurable)
        {
            _leadership.Commitment.LimitTo(durableIndex);
        }
    }

    /// <summary>A report of the leader's own actors.</summary>
    private void OnReport(IFollowerReport report)
    {
        switch (report)
        {
            case FollowerProgress progress:
                OnFollowerProgress(progress);
                break;
            case FollowerFinished finished:
                Followers.LetGo(finished.Follower);
                break;
            case HeartbeatAcknowledged acknowledged:
                OnHeartbeatAcknowledged(acknowledged);
                break;
            case FollowerReturned returned:
                Followers.OnReturned(returned);
                break;
            case SnapshotNeeded needed:
                Transfers.OnNeeded(needed);
                break;
            case TransferProgress progress:
                Transfers.OnProgress(progress);
                break;
            case TransferEnded ended:
                Transfers.OnEnded(ended);
                break;
            case SendState send when Checks.WasOutvoted(send.Link.Follower):
                // It may have missed the result, and a difference would leave its diverged rows in place.
                _machine.Tell(send with { Wanted = send.Wanted with { Mark = default } });
                break;
            case SendState:
                _machine.Tell(report);
                break;
            case ServerProbed probed:
                Changes.OnServerProbed(probed);
                break;
        }
    }

    private void OnFollowerProgress(FollowerProgress progress)
    {
        if (Followers.Find(progress.Follower) is { } follower)
        {
            follower.Progress = progress;
            follower.HasLostEntries |= progress.HasLostEntries;
            Transfers.LetGoOfWhatWasHeldFor(follower);
            _leadership.Commitment.Match(progress.Follower, Followers.MatchOf(follower));
        }
    }

    private void OnHeartbeatAcknowledged(HeartbeatAcknowledged acknowledged)
    {
        var header = acknowledged.Header;
        Followers.Find(header.From)?.OnHeartbeatAcknowledged(acknowledged, _state.Now);
        _state.Metrics.Answered(header.From, acknowledged.SentAt);
        if (KnownJournals.Counts(_state, _outbox, header))
        {
            _leadership.Lease.Contact(header.From, acknowledged.SentAt);
            Reads.OnRoundAnswered(header.From, acknowledged.Round);
        }
    }

    private void OnLaterTermSeen(LaterTermSeen seen)
    {
        // A server that was removed deposes no leader any more, whatever term it has come to.
        if (seen.Term > _state.Term && Followers.Find(seen.Follower) is not null)
        {
            _outbox.Logger.Info("{0} steps down: {1} is in term {2}", _state.Name, seen.Follower, seen.Term);
            ResignsInto = seen.Term;
        }
    }

    private void OnTick()
    {
        var now = _state.Now;

        // The answers may lie in the mailbox when the look itself is late, as after a pause: the next one finds them. Only one in
        // a row is excused, or a leader on a machine that is always late would never step down.
        _hasExcusedTick = !_hasExcusedTick && now - _lastTick > 2 * _state.Settings.HeartbeatInterval;
        _lastTick = now;
        if (_state.IsJournalStalled)
        {
            _outbox.Logger.Error(
                "{0} steps down: its journal has not answered for more than {1}; look at the disk or the database",
                _state.Name, _state.Settings.Journal.StallTimeout);
            ResignsInto = _state.Term;
        }
        else if (!_hasExcusedTick && !Rest.IsWaking && _leadership.QuorumSilence > _state.Settings.LeaderLeaseTimeout)
        {
            _outbox.Logger.Warning(
                "{0} steps down from term {1}: no quorum has answered for {2}",
                _state.Name, _state.Term, _state.Settings.LeaderLeaseTimeout);
            ResignsInto = _state.Term;
        }
        else
        {
            Reads.GiveUpLate();
            LookAfterMembers();
            Succession.OnTick();
            Checks.OnTick();
            Reports.OnTick();
            Rest.BeginIfQuiet();
        }
    }

    private void LookAfterMembers()
    {
        if (!_handOver.IsUnderWay && Changes.WhyNotNow is null)
        {
            _journals.OnTick();
        }

        if (!_handOver.IsUnderWay && Changes.WhyNotNow is null && _version.Next() is { } next)
        {
            Changes.Append(next);
        }

        Followers.LetGoOfRemoved();
    }
}
