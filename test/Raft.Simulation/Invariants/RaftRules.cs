using Raft.Actors.Node;
using Raft.Actors.Storage.Log;
using Raft.TestKit.Journal;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The invariants that must hold after every step: figure 3.2 of the dissertation, and the library's additional guarantees.
/// Each violation message states the two conflicting facts. This file checks nodes; the other files of this partial class
/// check disks, messages and clients.
/// </summary>
internal sealed partial class RaftRules(SimulatedWorld world, List<SimulatedServer> servers, RaftSettings settings)
{
    // After one violation, every later step tends to violate an invariant too, so only the first few are useful.
    private const int MaxViolations = 5;

    private readonly Dictionary<long, (ServerId Server, RaftNode Node)> _leaders = [];
    private readonly Dictionary<(long Index, long Term), (EntryIdentity Entry, long PreviousTerm, ServerId Server)> _entries = [];
    private readonly Dictionary<ServerId, LastObservation> _lastObservations = [];
    private readonly CommittedLog _committed = new();
    private readonly HashSet<long> _checks = [];

    public List<string> Violations { get; } = [];

    /// <summary>The invariants for clients' locks.</summary>
    public LockRules Locks => field ??= new LockRules(Report);

    /// <summary>The invariants for clients' entities.</summary>
    public EntityRules Entities => field ??= new EntityRules(Report);

    /// <summary>The invariants for linearizable reads.</summary>
    public ReadRules Reads => field ??= new ReadRules(world, this, servers, settings);

    /// <summary>The number of elected leaders.</summary>
    public int Elections => _leaders.Count;

    /// <summary>The number of consistency checks that found the replicas consistent.</summary>
    public int Checks => _checks.Count;

    public long Committed => _committed.LastIndex;

    /// <summary>Returns the committed entries that a snapshot at an index covers.</summary>
    public IEnumerable<EntryIdentity> CommittedUpTo(long index) => _committed.UpTo(index);

    public void Report(string violation)
    {
        if (Violations.Count < MaxViolations)
        {
            Violations.Add($"at {world.Elapsed.TotalSeconds:F6} s: {violation}");
            world.Trace.Mix(Digest.Of(violation));
            if (world.Trace.KeepsText)
            {
                world.Trace.Line(world.Now, "RULES", violation);
            }
        }
    }

    /// <summary>Checks a node after it has handled a message.</summary>
    public void CheckStep(SimulatedServer server, Incarnation incarnation, RaftNode node)
    {
        var now = node.Observe();
        if (now.Role == RaftRole.Recovering)
        {
            return;
        }

        if (server.Disk.IsForeign)
        {
            CheckForeign(server, now);
            return;
        }

        if (now.BrokenSafety is { } violation)
        {
            Report($"{server.Id} detected a safety violation: {violation}");
            return;
        }

        if (now.Integrity.Problem is { } problem && !IsInjected(problem, server))
        {
            Report($"false alarm on {server.Id}: {problem}");
            return;
        }

        if (now.Integrity.LastCheck is { Outcome: CheckOutcome.Consistent } check)
        {
            _checks.Add(check.Index);
        }

        var isSameNode = _lastObservations.TryGetValue(server.Id, out var seen) && ReferenceEquals(seen.Node, node);
        var before = isSameNode ? seen.State : (NodeObservation?)null;
        if (before is null && !server.Disk.HasUnreplayedWrite)
        {
            CheckRecovered(server, now);
        }

        if (now.Log.LastIndex > 0 && now.Configuration.IsEmpty)
        {
            Report($"{server.Id} has a log up to {now.Log.LastIndex} but no configuration");
        }

        CheckMonotonic(server.Id, before, now);
        CheckNewEntries(server.Id, before?.Log, now.Log);
        CheckConfiguration(server.Id, before, now);
        if (!server.Disk.HasUnreplayedWrite)
        {
            CheckDurable(server, now);
        }

        Reads.OnStepped(server.Id, now);
        CheckQueues(server.Id, now);
        CheckTimestamps(server.Id, incarnation, before, now);
        if (now.Role == RaftRole.Leader)
        {
            CheckLeader(server.Id, node, before, now);
            CheckDiskReserve(server.Id, incarnation, before, now);
        }

        if (now.CommitIndex > (before?.CommitIndex ?? 0))
        {
            CheckCommit(server.Id, before, now);
        }

        if (world.Trace.KeepsText
            && (before is not { } old || old.Role != now.Role || old.Term != now.Term
                || old.CommitIndex != now.CommitIndex || old.Log.LastIndex != now.Log.LastIndex))
        {
            world.Trace.Line(
                world.Now,
                server.Id.Value,
                $"{now.Role} t{now.Term} vote {now.VotedFor} leader {now.LeaderId} last {now.Log.LastIndex}/{now.Log.LastTerm} "
                    + $"durable {now.DurableIndex} commit {now.CommitIndex} applied {now.LastApplied}");
        }

        _lastObservations[server.Id] = new LastObservation(node, now);
    }

    // A failing disk refuses the reads of a scrub, and a scrub that could not run has not passed.
    private static bool IsInjected(string problem, SimulatedServer server) =>
        problem.EndsWith("the disk cannot be read", StringComparison.Ordinal)
        || problem.EndsWith("the snapshot store cannot be read", StringComparison.Ordinal)
        || (server.Disk.Snapshots.WasDamaged && problem.StartsWith("the snapshot of entry", StringComparison.Ordinal));

    /// <summary>
    /// Checks that a server with another group's data takes no part in this group: it is never elected, follows no leader and
    /// commits nothing.
    /// </summary>
    private void CheckForeign(SimulatedServer server, in NodeObservation now)
    {
        if (now.Role == RaftRole.Leader)
        {
            Report($"{server.Id} has another group's data and leads term {now.Term}");
        }

        if (now.CommitIndex > 0 || !now.LeaderId.IsNone)
        {
            Report($"{server.Id} has another group's data, but follows {now.LeaderId} and has commit index {now.CommitIndex}");
        }
    }

    /// <summary>Checks that a node has recovered everything in its journal.</summary>
    private void CheckRecovered(SimulatedServer server, in NodeObservation now)
    {
        var durable = server.Disk.Durable;
        if (now.Term < durable.Term)
        {
            Report($"{server.Id} recovered in term {now.Term}, but its journal holds term {durable.Term}");
        }

        if (durable.LastIndex > 0 && now.Log.TermAt(durable.LastIndex) != durable.TermAt(durable.LastIndex))
        {
            Report(
                $"{server.Id} recovered with {DescribeEntry(now.Log, durable.LastIndex)}, but its journal holds "
                    + $"{durable.LastIndex}/{durable.TermAt(durable.LastIndex)}");
        }
    }

    /// <summary>
    /// Checks that the term, commit index and applied index never decrease within an incarnation. The journal invariants
    /// cover restarts.
    /// </summary>
    private void CheckMonotonic(ServerId server, in NodeObservation? before, in NodeObservation now)
    {
        if (before is not { } old)
        {
            return;
        }

        if (now.Term < old.Term)
        {
            Report($"{server} went back from term {old.Term} to term {now.Term}");
        }

        if (now.Term == old.Term && !old.VotedFor.IsNone && now.VotedFor != old.VotedFor)
        {
            Report($"{server} voted for {old.VotedFor} in term {now.Term} and now for {now.VotedFor}");
        }

        if (now.CommitIndex < old.CommitIndex || now.LastApplied < old.LastApplied)
        {
            Report(
                $"{server} had commit index {old.CommitIndex} and applied index {old.LastApplied}, but now has "
                    + $"{now.CommitIndex} and {now.LastApplied}");
        }

        if (now.LastApplied > now.CommitIndex || now.CommitIndex > now.Log.LastIndex)
        {
            Report($"{server} has applied index {now.LastApplied}, commit index {now.CommitIndex} and last log index "
                + $"{now.Log.LastIndex}");
        }
    }

    /// <summary>
    /// Checks the Log Matching property: entries with the same index and term are identical and follow an entry of the same
    /// term, so by induction the preceding logs are identical.
    /// </summary>
    private void CheckNewEntries(ServerId server, LogView? before, LogView now)
    {
        if (ReferenceEquals(before, now))
        {
            return;
        }

        // A compacted entry was already checked when it was appended.
        var lowest = Math.Max(now.BaseIndex, before?.BaseIndex ?? 0);
        var index = before is null ? lowest : Math.Max(lowest, Math.Min(before.LastIndex, now.LastIndex));
        while (before is not null && index > lowest && WasReplaced(before.SlotAt(index), now.SlotAt(index)))
        {
            index--;
        }

        index = Math.Min(index, now.LastIndex);
        while (++index <= now.LastIndex)
        {
            var entry = EntryOf(server, now, index);
            var found = (EntryIdentity.Of(entry), now.TermAt(index - 1)!.Value, server);
            if (!_entries.TryAdd((index, entry.Term), found))
            {
                var first = _entries[(index, entry.Term)];
                if (first.Entry != found.Item1 || first.PreviousTerm != found.Item2)
                {
                    Report(
                        $"log matching: {server} holds {entry} after term {found.Item2}, but {first.Server} held a different "
                            + $"entry, after term {first.PreviousTerm}");
                }
            }
        }
    }

    /// <summary>Checks that the term and entries that a node considers durable are on its disk.</summary>
    private void CheckDurable(SimulatedServer server, in NodeObservation now)
    {
        var durable = server.Disk.Durable;
        if (now.DurableTerm > durable.Term)
        {
            Report($"{server.Id} considers term {now.DurableTerm} durable, but its journal holds term {durable.Term}");
        }

        // After a snapshot replaces the log, and until its event is in the journal, the durable index still refers to the
        // previously committed entries.
        if (now.DurableIndex < now.Log.BaseIndex)
        {
            return;
        }

        if (durable.TermAt(now.DurableIndex) is not { } term || term != now.Log.TermAt(now.DurableIndex))
        {
            Report(
                $"{server.Id} considers {DescribeEntry(now.Log, now.DurableIndex)} durable, but its journal holds term "
                    + $"{durable.TermAt(now.DurableIndex)} there and ends at {durable.LastIndex}");
        }
    }

    /// <summary>Checks the Election Safety, Leader Completeness and Leader Append-Only properties.</summary>
    private void CheckLeader(ServerId server, RaftNode node, in NodeObservation? before, in NodeObservation now)
    {
        if (!_leaders.TryGetValue(now.Term, out var leader))
        {
            _leaders[now.Term] = (server, node);
            world.Trace.Mix((ulong)now.Term);
            var committed = _committed.LastIndexCommittedBefore(now.Term);
            if (committed > now.Log.BaseIndex && now.Log.TermAt(committed) != _committed[committed].Term)
            {
                Report(
                    $"leader completeness: {server} leads term {now.Term} with {DescribeEntry(now.Log, committed)}, but "
                        + $"{committed}/{_committed[committed].Term} was committed before");
            }
        }
        else if (!ReferenceEquals(leader.Node, node))
        {
            Report(
                $"election safety: {server} leads term {now.Term}, which {leader.Server} "
                    + $"{(leader.Server == server ? "led in an earlier incarnation" : "leads")}");
        }

        if (before is { Role: RaftRole.Leader } old
            && old.Term == now.Term
            && now.Log.TermAt(old.Log.LastIndex) != old.Log.LastTerm)
        {
            Report(
                $"leader append-only: {server} leads term {now.Term} and held {old.Log.LastIndex}/{old.Log.LastTerm}, and now "
                    + $"holds {DescribeEntry(now.Log, old.Log.LastIndex)}");
        }
    }

    /// <summary>
    /// Checks that only a leader commits a new entry, in its own term and once it is durable on a majority, and that a
    /// committed entry never changes.
    /// </summary>
    private void CheckCommit(ServerId server, in NodeObservation? before, in NodeObservation now)
    {
        if (now.CommitIndex > _committed.LastIndex)
        {
            // A leader that is no longer a voter commits that change and steps down in the same step.
            if (now.Role != RaftRole.Leader && before?.Role != RaftRole.Leader)
            {
                Report(
                    $"{server}, {now.Role} of term {now.Term}, has commit index {now.CommitIndex}, but leaders have committed "
                        + $"only up to {_committed.LastIndex}");
                return;
            }

            if (now.Log.TermAt(now.CommitIndex) != now.Term)
            {
                Report(
                    $"{server} leads term {now.Term} and committed {DescribeEntry(now.Log, now.CommitIndex)}, "
                        + "an entry of another term, by counting replicas");
            }

            // If a leader promotes a server in the same step in which it commits that server's addition, it has counted the
            // quorum of the previous configuration.
            _commitConfiguration = before is { Role: RaftRole.Leader } earlier
                && CountHolders(
                    now.CommitIndex, now.Log.SlotAt(now.CommitIndex).Term,
                    earlier.Configuration) >= earlier.Configuration.QuorumSize
                ? earlier.Configuration
                : now.Configuration;
            CheckMajorityHolds(
                now.CommitIndex, now.Log.SlotAt(now.CommitIndex).Term, $"{server} committed it in term {now.Term}");
        }

        if (now.Log.BaseIndex > 0
            && now.Log.BaseIndex <= now.CommitIndex
            && _committed[now.Log.BaseIndex].Term != now.Log.BaseTerm)
        {
            Report(
                $"{server} has a log that starts after {now.Log.BaseIndex}/{now.Log.BaseTerm}, but "
                    + $"{now.Log.BaseIndex}/{_committed[now.Log.BaseIndex].Term} is committed there");
            return;
        }

        for (var index = Math.Max(before?.CommitIndex ?? 0, now.Log.BaseIndex) + 1; index <= now.CommitIndex; index++)
        {
            var stored = EntryOf(server, now.Log, index);
            var entry = EntryIdentity.Of(stored);
            if (index > _committed.LastIndex)
            {
                _committed.Add(entry, now.Term, world.Now);
                RecordConfiguration(stored);
            }
            else if (_committed[index] != entry)
            {
                Report(
                    $"state machine safety: {server} considers {stored} committed, but "
                        + $"{index}/{_committed[index].Term} was committed there before");
                return;
            }
        }
    }

    /// <summary>Checks that the last committed entry is still durable on a majority after an event such as a crash.</summary>
    public void CheckCommittedIsHeld(string after)
    {
        if (_committed.LastIndex > 0)
        {
            CheckMajorityHolds(_committed.LastIndex, _committed[_committed.LastIndex].Term, $"it was committed before {after}");
        }
    }

    private void CheckMajorityHolds(long index, long term, string reason)
    {
        var holders = CountHolders(index, term, _commitConfiguration);
        if (holders < _commitConfiguration.QuorumSize)
        {
            Report(
                $"entry {index}/{term} is durable on only {holders} of {_commitConfiguration.Voters.Length} voters "
                    + $"({_commitConfiguration}), but {reason}");
        }
    }

    /// <summary>
    /// Counts the voters of a configuration that have an entry on disk, optionally excluding one server. A voter is
    /// identified by its journal, so a lost disk still counts and its replacement does not.
    /// </summary>
    private int CountHolders(long index, long term, Configuration configuration, SimulatedServer? excluded = null) =>
        servers.Count(server => server != excluded && DiskOf(server, configuration)?.Durable.TermAt(index) == term);

    private static SimulatedDisk? DiskOf(SimulatedServer server, Configuration configuration) =>
        configuration.Find(server.Id) is { Suffrage: Suffrage.Voter } voter ? server.DiskOf(voter.Journal) : null;

    private static string DescribeEntry(LogView log, long index) =>
        log.TermAt(index) is { } term ? $"{index}/{term}" : $"nothing at {index}";

    private readonly record struct LastObservation(RaftNode Node, NodeObservation State);

    private static bool WasReplaced(in LogSlot before, in LogSlot now) =>
        before.Term != now.Term || (now.Entry is not null && !ReferenceEquals(before.Entry, now.Entry));

    private LogEntry EntryOf(ServerId id, LogView log, long index) => servers.Find(one => one.Id == id)!.ReadEntry(log, index);
}
