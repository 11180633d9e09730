using Raft.Actors.Node;
using Raft.Actors.Protocol.Stored;
using Raft.TestKit.Journal;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Product;

/// <summary>
/// The replicas of one Raft group, and the rules for isolating and repairing them. Unlike the library, it knows which have
/// diverged.
/// </summary>
internal sealed class ReplicaGroup(Service service, SimulatedHosts hosts)
{
    // Stopping takes only a few messages, but a paused process handles none of them.
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<SimulatedDisk, Replica> _replicas = [];
    private readonly LogRules _logRules = new();
    private readonly Dictionary<long, TimeSpan> _checkStarts = [];
    private readonly Dictionary<long, (long Term, long Index)> _keptByRecovery = [];
    private GroupIdentity _identity;
    private long _inspectedTo;
    private long _recoveries;
    private bool _isDisputed;
    private ConsistencyCheck? _lastResult;

    public Service Service => service;

    public string Name => service.Name;

    public int Elections => _logRules.Elections;

    public IEnumerable<Replica> Replicas => hosts.Servers.Select(ReplicaOn);

    public Replica? Leader => hosts.Leader is { } leader ? ReplicaOn(leader) : null;

    /// <summary>The voters that still have the journal that the leader knows; empty without a leader.</summary>
    public List<Replica> Voters => Leader?.Node is { } leader
        ? [.. Replicas.Where(one => !one.Disk.IsJournalDamaged && leader.Configuration.IsVoter(one.Id, one.Disk.Durable.Journal))]
        : [];

    /// <summary>
    /// Whether the leader still counts a voter that has lost its journal. Removing another now would lose the majority, and no
    /// leader could know; this is <see cref="CanLose"/> in the other order.
    /// </summary>
    public bool HasUnnoticedLoss => Voters.Count < Leader?.Node?.Configuration.Voters.Length;

    /// <summary>The configuration of the last leader.</summary>
    public Configuration KnownConfiguration { get; private set; } = Configuration.Empty;

    /// <summary>When the operator last ran <c>offline recover</c>; null if never.</summary>
    public TimeSpan? RecoveredOfflineAt { get; private set; }

    private SimulatedCluster Cluster => service.Cluster;

    public Replica this[ServerId server] => ReplicaOn(hosts.ServerOf(server));

    /// <summary>Returns whether the group needs no operator if a server loses its data now.</summary>
    /// <remarks>
    /// A voter that the operator is taking away does not count. No leader can know of a loss at once, and the two voters that the
    /// operator wants would not survive it a moment later either.
    /// </remarks>
    public bool CanLose(ServerId server) => !service.IsRecovering && Leader?.Node is { } leader
        && leader.Configuration.Voters.Count(id => id == server || (id != service.Demoted && id != service.Removed)) >= 3
        && leader.Configuration.Voters.All(id => id == server || (this[id].IsIntact && Voters.Contains(this[id])))
        && Voters.TrueForAll(one => one.Id == server || one.Node!.Value.Configuration.Equals(leader.Configuration));

    /// <summary>Records that the operator has chosen a server's state, right or wrong.</summary>
    public void Accept(ServerId source)
    {
        foreach (var divergence in service.Divergences.Where(one => one.Origin == this && one.Holders.Contains(source)))
        {
            divergence.IsAccepted = true;
        }
    }

    /// <summary>Records the last entry of the log that a forced recovery keeps.</summary>
    public void OnRecovered(long lastTerm, long lastIndex)
    {
        _keptByRecovery[lastTerm >> TermLimits.ElectionBits] = (lastTerm, lastIndex);
        RecoveredOfflineAt = Cluster.Now;
    }

    public void OnServed(Replica replica, string what)
    {
        if (Cluster.Now - replica.IsolatedSince > StopTime)
        {
            Cluster.Report($"an isolated replica served {what}; {Name} {replica}");
        }
    }

    public void OnStepped(SimulatedServer server)
    {
        if (server.Observe() is not { } node)
        {
            return;
        }

        var replica = ReplicaOn(server);
        replica.IsolatedSince = node.Integrity.IsIsolated ? replica.IsolatedSince ?? Cluster.Now : null;
        replica.HasKnownLeader |= !node.LeaderId.IsNone;
        replica.HasUnreadCopyMark &= !node.IsCopy;
        if (node is { Integrity.IsIsolated: true, IsSendingSnapshot: true })
        {
            Cluster.Report($"an isolated leader sends its snapshot; {Name} {replica}");
        }

        if (_logRules.FindViolation(replica, node) is { } violation)
        {
            Cluster.Report($"{violation}; {Name} {replica}");
        }

        service.Archiving?.Rules.Observe(node);
        Cluster.Library.Observe(replica, node);
        CheckIntegrity(replica, node);
        RareStates.Observe(replica, node);
        CheckHistory(replica, node);
        if (node.BrokenSafety is { } broken && !IsAhead(node))
        {
            Cluster.Report($"safety is broken; {Name} {server.Id}: {broken}");
        }

        InspectLog(node);
        foreach (var divergence in service.Divergences)
        {
            divergence.IsAccepted |= divergence.Origin == this && node.Role == RaftRole.Leader && !_isDisputed
                && divergence.Holders.IsSupersetOf(node.Configuration.Voters);
        }
    }

    public override string ToString() => $"{Name}: {string.Join("; ", Replicas.Where(static one => one.Server.IsUp))}";

    private Replica ReplicaOn(SimulatedServer server) =>
        _replicas.TryGetValue(server.Disk, out var replica) ? replica : _replicas[server.Disk] = new Replica(this, server);

    private void CheckIntegrity(Replica replica, in NodeObservation node)
    {
        if (node.StoppedAt > 0 && replica is { Rewrite: null, HasReplayMismatch: true } && service.Divergences is [])
        {
            Cluster.Report($"false alarm: a correct replay was refused; {Name} {replica}");
        }

        if (node is { HasState: true, Integrity: { IsIsolated: false, Repairs: > 0 } })
        {
            replica.Files.OnServing();
        }

        var isOutvoted = node.Integrity is { IsIsolated: true, LastCheck: { } check }
            && check.Find(replica.Id, replica.Disk.Durable.Journal) is { Outcome: ReplicaOutcome.Outvoted };

        // A state machine that throws instead of taking a snapshot leaves nothing to save.
        var mustSave = service is LedgerService { IsDurable: false } && replica.CallbackFailures == 0;
        if (isOutvoted && mustSave && !replica.Files.HasBegunBackup)
        {
            Cluster.Report($"an outvoted state was not quarantined; {Name} {replica}");
        }
    }

    private bool IsAhead(in NodeObservation node) =>
        _keptByRecovery.TryGetValue(node.Log.LastTerm >> TermLimits.ElectionBits, out var kept)
        && (node.Log.LastTerm, node.Log.LastIndex).CompareTo(kept) > 0;

    /// <summary>A recovery that has adopted a state on disk keeps more than its log had: its log now begins there.</summary>
    private void NoteAdoption(in NodeObservation node)
    {
        var log = node.Log;
        if (!_keptByRecovery.TryGetValue(log.BaseTerm >> TermLimits.ElectionBits, out var kept)
            || (log.BaseTerm, log.BaseIndex).CompareTo(kept) <= 0 || node.Term != node.Configuration.Recoveries.Term
            || log.LastTerm != node.Term)
        {
            return;
        }

        _keptByRecovery[log.BaseTerm >> TermLimits.ElectionBits] = (log.BaseTerm, log.BaseIndex);
        foreach (var replica in Replicas)
        {
            replica.IsAbandoned = false;
        }
    }

    /// <summary>Checks that there is one group, and that only the operator destroys what a recovery has abandoned.</summary>
    private void CheckHistory(Replica replica, in NodeObservation node)
    {
        var identity = node.Configuration.Identity;
        _identity = _identity.IsNone ? identity : _identity;
        if (!identity.IsNone && identity != _identity)
        {
            Cluster.Report($"a second group was bootstrapped; {this}");
        }

        if (node.Role == RaftRole.Leader)
        {
            KnownConfiguration = node.Configuration;
        }

        NoteAdoption(node);
        var isAhead = IsAhead(node);
        if (replica.IsAbandoned && !isAhead && node.Log.LastIndex > 0)
        {
            Cluster.Report($"entries that a recovery has abandoned were overwritten; {Name} {replica}");
        }

        replica.IsAbandoned = isAhead && (replica.IsAbandoned || node.DurableIndex == node.Log.LastIndex);
    }

    private void InspectLog(in NodeObservation node)
    {
        var recoveries = node.Log.LastTerm >> TermLimits.ElectionBits;
        if (recoveries > _recoveries)
        {
            _recoveries = recoveries;
            _inspectedTo = node.Log.LastIndex;
            _isDisputed = false;
            _lastResult = null;
        }

        while (recoveries == _recoveries && Math.Max(_inspectedTo, node.Log.BaseIndex) < node.CommitIndex)
        {
            // An entry that is skipped here may have been a result.
            var isSkipped = _inspectedTo < node.Log.BaseIndex || node.Log.SlotAt(_inspectedTo + 1).Entry is null;
            _lastResult = isSkipped ? null : _lastResult;
            _inspectedTo = Math.Max(_inspectedTo, node.Log.BaseIndex) + 1;
            if (node.Log.SlotAt(_inspectedTo).Entry is not { } entry)
            {
                continue;
            }

            if (entry.Kind == EntryKind.StartCheck)
            {
                _checkStarts[entry.Index] = Cluster.Now;
            }
            else if (entry.Kind == EntryKind.CheckResult)
            {
                Inspect((ConsistencyCheck)IntegrityFormat.Decode(entry));
            }
        }
    }

    private void Inspect(ConsistencyCheck check)
    {
        Cluster.Coverage.Count($"check {check.Outcome}", $"{Name} {check.Summary}");
        Accept(check.Source);
        if (FindViolation(check) is { } violation)
        {
            Cluster.Report($"{violation}; {Name}: {check.Summary}");
        }

        _isDisputed = check.Outcome == CheckOutcome.NoMajority;
        _lastResult = check;
    }

    private string? FindViolation(ConsistencyCheck check)
    {
        var hashes = check.Replicas.Select(static one => one.Hash).OfType<StateHash>().Distinct().ToList();
        var differ = hashes.DistinctBy(static hash => hash.Format).Count() < hashes.Count;
        if (differ && !check.Replicas.Any(HasDiverged))
        {
            return "false alarm: all states were correct";
        }

        if (differ && check.Outcome is not (CheckOutcome.Outvoted or CheckOutcome.NoMajority))
        {
            return "the hashes differed without an alarm";
        }

        if (_isDisputed && check.Source.IsNone && check.Outcome == CheckOutcome.Inconclusive && Voters.Count > 1)
        {
            return "the no-majority alarm ended without a decision";
        }

        if (_isDisputed && check.Outcome == CheckOutcome.NoMajority && check.Replicas.Any(HasLostItsSide))
        {
            return "a replica has lost its side of a dispute by being absent";
        }

        var isCorrectOutvoted = check.Replicas.Any(one => one.Outcome == ReplicaOutcome.Outvoted && !HasDiverged(one));
        return isCorrectOutvoted && !service.Divergences.Exists(static one => one.IsAccepted)
            ? "a correct state was outvoted"
            : null;

        bool HasLostItsSide(ReplicaCheck listed) => listed is { Hash: null, Outcome: not ReplicaOutcome.Differs }
            && _lastResult?.Find(listed.ServerId, listed.Journal) is { Outcome: ReplicaOutcome.Differs };

        bool HasDiverged(ReplicaCheck listed) => _replicas.Values.Any(
            one => one.Id == listed.ServerId && one.DivergedViewAt >= _checkStarts.GetValueOrDefault(check.Index));
    }
}
