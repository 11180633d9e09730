using Raft.Actors.Node;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica;
using Raft.TestKit.Journal;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>One server's data of one Raft group, with the faults that it keeps across restarts.</summary>
internal sealed class Replica
{
    private readonly SeededRandom _random;

    public Replica(ReplicaGroup group, SimulatedServer server)
    {
        Group = group;
        Server = server;
        Disk = server.Disk;
        Files = new CheckedQuarantine(this);
        _random = SeededRandom.Stream((ulong)Cluster.NewId(), "damage");
    }

    public ReplicaGroup Group { get; }

    public SimulatedServer Server { get; }

    public SimulatedDisk Disk { get; }

    public CheckedQuarantine Files { get; }

    public SimulatedCluster Cluster => Group.Service.Cluster;

    public ServerId Id => Server.Id;

    public NodeObservation? Node => Server.Disk == Disk ? Server.Observe() : null;

    /// <summary>When the state on disk was damaged; null while it is intact.</summary>
    public TimeSpan? DamagedAt { get; set; }

    /// <summary>Whether the damage is a missing bookmark, which the state machine does not notice.</summary>
    public bool LacksBookmark { get; set; }

    /// <summary>Whether the callbacks of its snapshots and restores sometimes throw.</summary>
    public bool HasFailingCallbacks { get; set; }

    /// <summary>How many of those callbacks have thrown.</summary>
    public int CallbackFailures { get; private set; }

    /// <summary>How often taking a view of the state has thrown.</summary>
    public int FailedViews { get; private set; }

    /// <summary>How often reading a view for a snapshot has thrown.</summary>
    public int FailedReads { get; private set; }

    /// <summary>Whether the next view of the state throws, whatever <see cref="HasFailingCallbacks"/> says.</summary>
    public bool FailsNextView { get; set; }

    /// <summary>Whether a row of a typed state in memory may have a flipped bit.</summary>
    public bool HasDamagedRow { get; set; }

    /// <summary>The fault that each command now writes into the state; null while the replica is deterministic.</summary>
    public Divergence? Divergence { get; set; }

    /// <summary>When the library last took a view of a diverged state of this replica.</summary>
    public TimeSpan DivergedViewAt { get; set; } = TimeSpan.MinValue;

    /// <summary>
    /// The entry before which the running build treats commands differently; null for a correct build. Commands are
    /// compared with it by timestamp, and by term, because a later leader's clock may be behind.
    /// </summary>
    public (LogEntry? Before, JournalIdentity Journal)? Rewrite { get; set; }

    /// <summary>Whether that build also gives the states that it has rewritten another format.</summary>
    public bool RewritesFormat { get; set; }

    /// <summary>Whether the operator has turned <c>raft.integrity.check-replay</c> off.</summary>
    public bool AcceptsReplay { get; set; }

    public bool HasReplayMismatch =>
        Node?.Integrity.Problem is { } problem && (problem.Contains("replay of the log differs", StringComparison.Ordinal)
            || problem.Contains("replay of the log cannot be checked", StringComparison.Ordinal));

    public TimeSpan? IsolatedSince { get; set; }

    /// <summary>Whether the state was marked as a copy when the process started, and the node does not know that yet.</summary>
    public bool HasUnreadCopyMark { get; set; }

    /// <summary>Whether the replica has known a leader since its process started.</summary>
    public bool HasKnownLeader { get; set; }

    /// <summary>One bit for each of the <see cref="Product.RareStates"/> that the replica is in.</summary>
    public int RareStates { get; set; }

    /// <summary>Whether its disk has entries that the last forced recovery has abandoned.</summary>
    public bool IsAbandoned { get; set; }

    /// <summary>Whether the replica has a state, and would have one after a restart.</summary>
    public bool IsIntact => Node is { HasState: true, StoppedAt: 0, Integrity.IsIsolated: false, LastApplied: > 0 }
        && DamagedAt is null && !HasDamagedRow && !Disk.Snapshots.WasDamaged;

    public void MayHitDamage(double rate)
    {
        if (DamagedAt is not null && !LacksBookmark && _random.Chance(rate))
        {
            throw new StateDamagedException("a simulated checksum mismatch");
        }
    }

    public void MayFailView()
    {
        var isCertain = FailsNextView;
        FailsNextView = false;
        MayFailCallback(() => FailedViews++, isCertain);
    }

    public void MayFailRead() => MayFailCallback(() => FailedReads++);

    public void MayFailCallback(Action? count = null, bool isCertain = false)
    {
        if (isCertain || (HasFailingCallbacks && _random.Chance(0.3)))
        {
            count?.Invoke();
            CallbackFailures++;
            Cluster.Coverage.Add("snapshot callback failed");
            throw new SimulatedFaultException("a simulated failure of a snapshot's callback");
        }
    }

    public StateCommit? Open()
    {
        MayHitDamage(0.3);
        return Disk.State.Open();
    }

    public void Commit(ReadOnlyMemory<byte> bookmark, object content)
    {
        MayHitDamage(0.02);
        if (LacksBookmark)
        {
            Cluster.Report($"a state without a bookmark was taken for an empty one; {Group.Name} {Id}");
        }

        Cluster.Library.CheckFormat(this, StoredFormats.Bookmark, bookmark.Span[0], Bookmark.Read(bookmark, out _).Level);

        // The first commit of a new state has only its bookmark.
        Files.HasNewState |= !Files.IsCreatingState();
        Disk.State.Commit(new StateCommit(bookmark, content));
    }

    public void Sync()
    {
        MayHitDamage(0.1);
        Disk.State.Sync();
    }

    public IEnumerable<long> Scrub()
    {
        yield return 1 << 18;
        MayHitDamage(1);
    }

    public override string ToString() => Node is { } node
        ? $"{Id} {node.Role} t{node.Term} log {node.Log.BaseIndex}-{node.Log.LastIndex} applied {node.LastApplied} "
            + $"voters {string.Join(',', node.Configuration.Voters)} "
            + $"{(node.HasState ? null : "no state")} {node.Integrity.Problem}"
        : $"{Id} down";

    public void DeleteState()
    {
        Cluster.Coverage.Count("state quarantined");
        Disk.State.Delete();
        DamagedAt = null;
        LacksBookmark = false;
    }
}

/// <summary>One fault that made a replica's state differ from the others'. Copies of that state carry its ID.</summary>
internal sealed class Divergence(long id, ReplicaGroup origin)
{
    public long Id => id;

    public ReplicaGroup Origin => origin;

    /// <summary>The servers on which the state has been.</summary>
    public HashSet<ServerId> Holders { get; } = [];

    /// <summary>Whether the state counts as right: it reached all voters before a check, or the operator chose it.</summary>
    public bool IsAccepted { get; set; }
}
