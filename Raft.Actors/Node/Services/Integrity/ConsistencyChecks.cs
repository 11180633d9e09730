using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Replication;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Verifying;

namespace Raft.Actors.Node.Services.Integrity;

/// <summary>
/// The leader's side of a replica consistency check (docs/operations/state-faults.md). One log entry makes all replicas
/// hash their states at that entry's index. The hashes arrive with heartbeat responses, and a second entry commits the result
/// of comparing them. Only a committed result takes a diverged replica out of service, so two replicas can never each discard
/// their state in favour of the other's.
/// </summary>
internal sealed class ConsistencyChecks(
    NodeState state, NodeOutput output, StateMachineProxy machine, ReplicaIntegrity integrity, LeaderState leadership,
    Followers followers, LeadershipTransferTracker leadershipTransfer, AdmissionController admission,
    SnapshotCoordinator snapshots)
{
    // The pause after a consistency check is at least this many times the check's duration, whatever the check interval.
    private const int PausePerDuration = 20;

    // After computing its own hash, the leader waits for the followers' hashes for this many election timeouts, or for as
    // long as its own hashing took if that is longer.
    private const int MinWaitInElectionTimeouts = 10;


    // The incarnations of the replicas that were serving when the last consistency check started. A replica that was too slow
    // for that check waits for the next regular one.
    private ulong[] _incarnationsAtStart = [];
    private ulong[] _comparedIncarnations = [];
    private long _startedIndex;
    private long _concludedIndex;
    private long _scannedTo;
    private long _lastCommand;
    private TimeSpan? _dueAt;
    private TimeSpan _notBefore;
    private bool _isProbing;

    /// <summary>Whether a consistency check is waiting for state hashes.</summary>
    private bool IsRunning =>
        _startedIndex > machine.LastApplied
        || integrity.Check?.Index > Math.Max(_concludedIndex, integrity.LastCheck?.Index ?? 0);

    /// <summary>
    /// Whether this leader has applied the consistency check results of earlier terms, and may append an entry.
    /// </summary>
    private bool IsReady =>
        machine.LastApplied >= leadership.Commitment.StartIndex && machine.UnavailableReason is null
        && !leadershipTransfer.IsInProgress && !state.IsLogFull;

    /// <summary>
    /// The latest integrity reports of the responsive replicas that are serving, including this server's own.
    /// </summary>
    private IEnumerable<ReplicaReport> Reports => followers.Members
        .Where(follower => follower.NotServing is null && followers.HasRecentContact(follower.Server.Id))
        .Select(static follower => follower.Report)
        .OfType<ReplicaReport>()
        .Append(integrity.Report);

    /// <summary>
    /// Validates an operator's request for a consistency check, and proposes the entry that starts the check.
    /// </summary>
    public void OnRequest(VerifyReplicas request)
    {
        var refusal = FindRefusal(request);
        if (refusal is not null)
        {
            admission.Refuse(output.Sender, new InvalidRequest(refusal));
            return;
        }

        // The check's entry cannot commit, so the choice must take effect first. Only the leader can pass its state on.
        if (!request.Source.IsNone && IsQuorumWithheld())
        {
            if (request.Source != state.Self)
            {
                admission.Refuse(output.Sender, new InvalidRequest(
                    "the group commits nothing until a differing voter that lags is overwritten with the leader's state; choose "
                    + $"{state.Self} as the source, or recover the group from {request.Source}"));
                return;
            }

            integrity.OnChosenAsSource();
        }

        var start = IntegrityFormat.Encode(new CheckStart(Scrubs: true, request.Source));
        admission.Propose(new Proposal(EntryKind.StartCheck, start, default, output.Sender), null);
    }

    private string? FindRefusal(VerifyReplicas request)
    {
        if (!state.Settings.AreChecksEnabled)
        {
            return "checks need raft.integrity.check-interval and snapshots on the leader";
        }

        if (!request.Source.IsNone && !state.Configuration.IsVoter(request.Source))
        {
            return $"the source {request.Source} is not a voter ({state.Configuration}), so it could not lead the repair";
        }

        if (!request.Source.IsNone && integrity.LastCheck?.Outcome != CheckOutcome.NoMajority)
        {
            return "a source is chosen only after a check that found no majority; verify without a source first";
        }

        return null;
    }

    /// <summary>Proposes the entry at which the replicas witness a copy of the state.</summary>
    public void OnRequest(WitnessState request)
    {
        var witness = IntegrityFormat.Encode(new WitnessEntry(request, state.Configuration));
        admission.Propose(new Proposal(EntryKind.Witness, witness, default, output.Sender), null);
    }

    /// <summary>Concludes the running consistency check, or schedules the next one.</summary>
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
            // A later tick reschedules the check.
            return;
        }

        if (integrity.IsHashable is true)
        {
            Start();
        }
        else if (integrity.IsHashable is null && snapshots.Pending is null)
        {
            _isProbing = true;
            output.TellStateMachine(ProbeHashing.Instance);
        }
        else if (integrity.IsHashable is null)
        {
            // Wait for the pending snapshot: a state machine that has not opted in to hashing may not expect two open
            // snapshots.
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
            _isProbing = false;
            _notBefore = state.Now + state.Settings.Integrity.CheckInterval;
        }
    }

    /// <summary>
    /// Returns whether the last consistency check outvoted a server's state hash, so that its state counts as diverged.
    /// </summary>
    public bool WasOutvoted(ServerId server) =>
        integrity.LastCheck?.Replicas.Any(replica => replica.ServerId == server && replica.Outcome == ReplicaOutcome.Outvoted)
            == true;

    private TimeSpan? NextDueAt()
    {
        var isAlone = state.Configuration.Servers.Length < 2;
        if (integrity.IsHashable is false || (isAlone && !machine.Profile.ReplaysCommands) || LastCommand() == 0)
        {
            return null;
        }

        // A replica whose hash is in the last result stops asking for a check as soon as it has applied that result.
        var waiting = Reports.Where(report => report.NeedsCheck && !_comparedIncarnations.Contains(report.Incarnation)).ToList();
        var settings = state.Settings.Integrity;
        var earliest = Max(state.Now + settings.CheckDelay, _notBefore);
        if (isAlone)
        {
            // A single server has no replica to compare with. It only records hashes for its next replay.
            earliest = Max(earliest, leadership.StartedAt + settings.CheckInterval);
        }

        if (integrity.LastCheckAt is not { } last || waiting.Exists(report => !_incarnationsAtStart.Contains(report.Incarnation)))
        {
            return earliest;
        }

        var regular = last + Max(settings.CheckInterval, PausePerDuration * (integrity.Check?.Duration ?? TimeSpan.Zero));
        return waiting.Count > 0 || _lastCommand > integrity.LastCheck!.Index ? Max(earliest, regular) : null;
    }

    /// <summary>Returns the index of the last entry that may have changed the state; 0 if there is none.</summary>
    private long LastCommand()
    {
        var log = state.Log;
        var index = state.Log.LastIndex;
        while (index > Math.Max(_scannedTo, log.BaseIndex)
            && log.SlotAt(index).Kind is not (EntryKind.Command or EntryKind.Transaction or EntryKind.CompleteRestore))
        {
            index--;
        }

        _lastCommand = index > _scannedTo ? index : _lastCommand;
        _scannedTo = log.LastIndex;
        return _lastCommand;
    }

    private void Schedule(TimeSpan dueAt)
    {
        _dueAt = dueAt;
        output.Timers.StartSingleTimer(NodeTick.Check, NodeTick.Check, dueAt - state.Now);
    }

    private void Start()
    {
        state.Append(leadership.NewEntry(EntryKind.StartCheck, IntegrityFormat.Encode(new CheckStart(Scrubs: false, default))));
        _startedIndex = state.Log.LastIndex;
        _incarnationsAtStart =
        [
            integrity.Report.Incarnation,
            .. followers.Members.Where(static follower => follower.NotServing is null)
                .Select(static follower => follower.Report?.Incarnation ?? 0),
        ];
    }

    private void ConcludeIfComplete()
    {
        if (_startedIndex > machine.LastApplied || integrity.Check is not { EndedAt: { } endedAt } check)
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
            MemberOf(state.Self, state.Identity.Journal, integrity.Report, check.Index),
            .. followers.Members.Select(peer => MemberOf(peer.Server.Id, followers.JournalOf(peer), peer.Report, check.Index)),
        ];
        var result = CheckRules.Decide(
            check.Index,
            [.. members.OrderBy(static member => member.Check.ServerId.Value, StringComparer.Ordinal)],
            state.Configuration.Voters.Length,
            CanLeadRepair(check.Source) ? check.Source : default,
            integrity.Dispute,
            integrity.ConfirmedBuild);
        state.Append(leadership.NewEntry(EntryKind.CheckResult, IntegrityFormat.Encode(result)));
        _startedIndex = state.Log.LastIndex;
        _concludedIndex = check.Index;
        var compared = Reports.Where(report => HasReported(report, check.Index) && report.Hash is not null);
        _comparedIncarnations = [.. compared.Select(static report => report.Incarnation)];
        _dueAt = null;
        output.Timers.Cancel(NodeTick.Check);
    }

    /// <summary>
    /// Returns whether the replica that an operator chose as the repair source can catch up from the log. If it needed a
    /// snapshot, the other replicas could not send one once their states count as diverged.
    /// </summary>
    private bool CanLeadRepair(ServerId source) =>
        source == state.Self || followers.Find(source)?.Progress?.MatchIndex >= state.Log.BaseIndex;

    /// <summary>Returns whether the quorum depends on a voter that is denied the snapshot it needs.</summary>
    private bool IsQuorumWithheld()
    {
        var configuration = state.Configuration;
        var voters = followers.Members
            .Where(follower => configuration.IsVoter(follower.Server.Id) && followers.HasRecentContact(follower.Server.Id))
            .Where(follower => configuration.MatchesJournal(follower.Server.Id, follower.KnownJournal))
            .ToList();
        var withheld = voters.Count(static follower => follower.IsSnapshotWithheld);
        return withheld > 0 && 1 + voters.Count - withheld < configuration.QuorumSize;
    }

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
        // The last check result also records whether a replica's state was copied from another replica, in case that replica
        // failed to store its own marker.
        var previousResult = integrity.LastCheck?.Replicas.FirstOrDefault(replica => replica.ServerId == server);
        var hasReported = HasReported(report, index);
        var outcome = hasReported ? ReplicaOutcome.NotHashable : ReplicaOutcome.NoHash;
        var hash = hasReported ? report!.Hash : null;
        var check = new ReplicaCheck(server, outcome, hash)
        {
            Journal = journal,
            LastAgreedIndex = previousResult?.LastAgreedIndex ?? 0,
            IsCopy = report?.IsCopy == true || previousResult?.IsCopy == true,
        };
        return new CheckedMember(check, state.Configuration.IsVoter(server, journal), report?.IsolatedAt is not null)
        {
            Build = report?.Build?.Build ?? string.Empty,
            IsDamaged = report?.IsDamaged == true,
            IsBehindLog = followers.Find(server) is { IsSnapshotWithheld: true } && !CanLeadRepair(server),
        };
    }

    private static bool HasReported(ReplicaReport? report, long index) =>
        report is { IsHashing: false } && report.CheckIndex == index;

    private static TimeSpan Max(TimeSpan left, TimeSpan right) => left > right ? left : right;
}
