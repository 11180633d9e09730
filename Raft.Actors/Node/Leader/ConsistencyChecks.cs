using Raft.Actors.Integrity;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Node.StateMachine;
using Raft.Actors.Replication;
using Raft.Actors.Serialization;

namespace Raft.Actors.Node.Leader;

/// <summary>
/// The leader's side of a consistency check (docs/operations/troubleshooting.md). One entry makes all replicas hash their
/// states at its index. The hashes arrive with heartbeat responses, and a second entry commits the result. Only a committed
/// result isolates a replica, so two replicas can never each discard their state in favour of the other's.
/// </summary>
internal sealed class ConsistencyChecks(
    NodeState state, Outbox outbox, StateMachineProxy machine, LeaderState leadership, Followers followers,
    LeadershipTransferTracker leadershipTransfer, AdmissionController admission, SnapshotCoordinator snapshots)
{
    // The pause after a check is at least this many times its duration, whatever the interval.
    private const int PausePerDuration = 20;

    // A follower may be this many election timeouts slower than the leader, or twice as slow.
    private const int MinWaitInElectionTimeouts = 10;

    private readonly ReplicaIntegrity _local = machine.Integrity;

    // The incarnations that existed at the last check. One that was too slow for it waits for the next regular check.
    private ulong[] _invited = [];
    private ulong[] _compared = [];
    private long _startedIndex;
    private long _concludedIndex;
    private long _scannedTo;
    private long _lastCommand;
    private TimeSpan? _dueAt;
    private TimeSpan _notBefore;
    private bool _isProbing;

    /// <summary>Whether a check waits for hashes. The group must not quiesce then, because they come with heartbeats.</summary>
    public bool IsRunning =>
        _startedIndex > machine.LastApplied || _local.Check?.Index > Math.Max(_concludedIndex, _local.LastCheck?.Index ?? 0);

    /// <summary>Whether this leader has applied the results of earlier terms, and may append an entry.</summary>
    private bool IsReady =>
        machine.LastApplied >= leadership.Commitment.StartIndex && machine.UnavailableReason is null
        && !leadershipTransfer.IsInProgress && !state.IsLogFull;

    /// <summary>The reports of the replicas that serve, this one included.</summary>
    private IEnumerable<ReplicaReport> Reports => followers.Members
        .Where(follower => follower.NotServing is null && followers.HasRecentContact(follower.Server.Id))
        .Select(static follower => follower.Report)
        .OfType<ReplicaReport>()
        .Append(_local.Report);

    /// <summary>Starts a check for an operator.</summary>
    public void OnRequest(VerifyReplicas request)
    {
        var refusal = !state.Settings.AreChecksEnabled ? "checks need raft.integrity.check-interval and snapshots on the leader"
            : !request.Source.IsNone && !state.Configuration.IsVoter(request.Source)
                ? $"the source {request.Source} is not a voter ({state.Configuration}), so it could not lead the repair"
            : !request.Source.IsNone && _local.LastCheck?.Outcome != CheckOutcome.NoMajority
                ? "a source is chosen only after a check that found no majority; verify without a source first"
            : null;
        if (refusal is not null)
        {
            admission.Refuse(outbox.Sender, new InvalidRequest(refusal));
            return;
        }

        admission.Propose(new Proposal(EntryKind.Barrier, IntegrityFormat.Encode(request), default, outbox.Sender), null);
    }

    /// <summary>Concludes the running check, or schedules the next one. The timer also runs in a quiescent group.</summary>
    public void OnTick()
    {
        if (!state.Settings.AreChecksEnabled || !IsReady)
        {
            return;
        }

        if (IsRunning)
        {
            ConcludeIfComplete();
        }
        else if (!_isProbing && NextDueAt() is { } dueAt && !(_dueAt <= dueAt))
        {
            Schedule(dueAt);
        }
    }

    public void OnDue()
    {
        _dueAt = null;
        if (_isProbing || IsRunning || !IsReady)
        {
            // In these cases the leader is not quiescent, so a later tick reschedules the check.
            return;
        }

        if (_local.IsHashable is true)
        {
            Start();
        }
        else if (_local.IsHashable is null && snapshots.Pending is null)
        {
            _isProbing = true;
            machine.Tell(ProbeHashing.Instance);
        }
        else if (_local.IsHashable is null)
        {
            // A state machine that has not opted in may not expect two open snapshots.
            Schedule(state.Now + state.Settings.Integrity.CheckDelay);
        }
    }

    public void OnProbed(HashingProbed probed)
    {
        if (_isProbing && probed.IsHashable is not null)
        {
            _isProbing = false;
            OnDue();
        }
        else if (_isProbing)
        {
            (_isProbing, _notBefore) = (false, state.Now + state.Settings.Integrity.CheckInterval);
        }
    }

    /// <summary>Returns whether the last check has outvoted a server.</summary>
    public bool WasOutvoted(ServerId server) =>
        _local.LastCheck?.Replicas.Any(replica => replica.ServerId == server && replica.Outcome == ReplicaOutcome.Outvoted)
            == true;

    private TimeSpan? NextDueAt()
    {
        if (_local.IsHashable is false || state.Configuration.Servers.Length < 2 || LastCommand() == 0)
        {
            return null;
        }

        // A replica whose hash is in the last result stops asking for a check as soon as it has applied that result.
        var waiting = Reports.Where(report => report.NeedsCheck && !_compared.Contains(report.Incarnation)).ToList();
        var settings = state.Settings.Integrity;
        var earliest = Max(state.Now + settings.CheckDelay, _notBefore);
        if (_local.LastCheckAt is not { } last || waiting.Exists(report => !_invited.Contains(report.Incarnation)))
        {
            return earliest;
        }

        var regular = last + Max(settings.CheckInterval, PausePerDuration * (_local.Check?.Duration ?? TimeSpan.Zero));
        return waiting.Count > 0 || _lastCommand > _local.LastCheck!.Index ? Max(earliest, regular) : null;
    }

    /// <summary>Returns the index of the last entry that may have changed the state; 0 if there is none.</summary>
    private long LastCommand()
    {
        var (log, index) = (state.Log, state.Log.LastIndex);
        while (index > Math.Max(_scannedTo, log.BaseIndex)
            && log[index].Kind is not (EntryKind.Command or EntryKind.CompleteRestore))
        {
            index--;
        }

        (_lastCommand, _scannedTo) = (index > _scannedTo ? index : _lastCommand, log.LastIndex);
        return _lastCommand;
    }

    private void Schedule(TimeSpan dueAt)
    {
        _dueAt = dueAt;
        outbox.Timers.StartSingleTimer(NodeTick.Check, NodeTick.Check, dueAt - state.Now);
    }

    private void Start()
    {
        state.Append(admission.NewEntry(EntryKind.Barrier, IntegrityFormat.Encode(new VerifyReplicas())));
        _startedIndex = state.Log.LastIndex;
        _invited =
        [
            _local.Report.Incarnation,
            .. followers.Members.Where(static follower => follower.NotServing is null)
                .Select(static follower => follower.Report?.Incarnation ?? 0),
        ];
    }

    private void ConcludeIfComplete()
    {
        if (_startedIndex > machine.LastApplied || _local.Check is not { EndedAt: { } endedAt } check)
        {
            return;
        }

        var timeout = Max(MinWaitInElectionTimeouts * state.Settings.ElectionTimeout, check.Duration);
        if (state.Now - Max(endedAt, leadership.StartedAt) < timeout
            && followers.Members.Any(follower => IsAwaited(follower, check)))
        {
            return;
        }

        CheckedMember[] members =
        [
            MemberOf(state.Self, state.Identity.Journal, _local.Report, check.Index),
            .. followers.Members.Select(follower => MemberOf(follower.Server.Id, follower.Journal, follower.Report, check.Index)),
        ];
        var result = CheckRules.Decide(
            check.Index,
            [.. members.OrderBy(static member => member.Check.ServerId.Value, StringComparer.Ordinal)],
            state.Configuration.Voters.Length,
            CanLeadRepair(check.Source) ? check.Source : default);
        state.Append(admission.NewEntry(EntryKind.Barrier, IntegrityFormat.Encode(result)));
        (_startedIndex, _concludedIndex) = (state.Log.LastIndex, check.Index);
        _compared = [.. Reports.Where(report => HasReported(report, check.Index)).Select(static report => report.Incarnation)];
        _dueAt = null;
        outbox.Timers.Cancel(NodeTick.Check);
    }

    /// <summary>
    /// Returns whether a source can catch up from the log. If it needed a snapshot, the replicas that it outvotes could not
    /// send one.
    /// </summary>
    private bool CanLeadRepair(ServerId source) =>
        source == state.Self || followers.Find(source)?.Progress?.MatchIndex >= state.Log.BaseIndex;

    /// <summary>Returns whether a follower may still report its hash.</summary>
    private bool IsAwaited(FollowerActors follower, LocalCheck check)
    {
        var since = Max(check.StartedAt, leadership.StartedAt);
        if (!(follower.AcknowledgedSentAt >= since))
        {
            return state.Now - since <= state.Settings.HeartbeatTimeout;
        }

        return followers.HasRecentContact(follower.Server.Id) && follower is { NotServing: null, Report: { } report }
            && (report.CheckIndex == check.Index ? report.IsHashing : follower.State?.LastApplied < check.Index);
    }

    private CheckedMember MemberOf(ServerId server, JournalIdentity journal, ReplicaReport? report, long index)
    {
        // The last result also records that a state is a copy, in case its server failed to store the marker.
        var before = _local.LastCheck?.Replicas.FirstOrDefault(replica => replica.ServerId == server);
        var hasReported = HasReported(report, index);
        var check = new ReplicaCheck(
            server, hasReported ? ReplicaOutcome.NotHashable : ReplicaOutcome.NoHash, hasReported ? report!.Hash : null)
        {
            Journal = journal,
            LastAgreedIndex = before?.LastAgreedIndex ?? 0,
            IsCopy = report?.IsCopy == true || before?.IsCopy == true,
        };
        return new CheckedMember(check, state.Configuration.IsVoter(server, journal), report?.IsolatedAt is not null);
    }

    private static bool HasReported(ReplicaReport? report, long index) =>
        report is { IsHashing: false } && report.CheckIndex == index;

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
