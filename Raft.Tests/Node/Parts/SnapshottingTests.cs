using Raft.Actors.Node.Identity;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Snapshots;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Node.Parts;

/// <summary>Tests the components that take, install, load and delete snapshots.</summary>
public sealed class SnapshottingTests
{
    private readonly Bench _bench = new("snapshots { trailing-entries = 0, retain = 2 }");
    private readonly Installation _installation;
    private readonly Exports _exports;
    private readonly Sweeping _sweeping;

    public SnapshottingTests()
    {
        _installation = new Installation(
            State, Outbox, _bench.Machine, _bench.Faults(), _bench.Kept, _bench.Snapshots, new OwnMembership(State, Outbox),
            _bench.Observing);
        _exports = new Exports(State, Outbox, _bench.Kept, _bench.Machine);
        _sweeping = new Sweeping(State, Outbox, _bench.Kept, _bench.Snapshots, _exports);
    }

    private NodeState State => _bench.State;

    private ListOutbox Outbox => _bench.Outbox;

    [Fact]
    public void A_snapshot_begins_and_counts_only_after_the_journal_says_so()
    {
        _bench.ApplyUpTo(5);
        _bench.Snapshots.OnTakeSnapshot();
        Assert.Empty(Outbox.Take<TakeView>());
        _bench.Write();
        _bench.Snapshots.Handle(new SnapshotStored(Bench.Snapshot(Outbox.One<TakeView>().Number, 5)));
        Assert.Null(_bench.Kept.Newest);
        _bench.Write();
        Assert.Equal((5, 5), (Outbox.One<SnapshotTaken>().Index, _bench.Kept.NewestIndex));
    }

    [Fact]
    public void A_received_snapshot_replaces_the_log_and_is_confirmed_after_its_write()
    {
        _installation.OnStored(BeginReceiving());
        Assert.Equal((9, 0, 0), (State.Log.BaseIndex, State.CommitIndex, Outbox.Take<InstallSnapshotResponse>().Length));
        _bench.Write();
        Assert.Equal((InstallStatus.Installed, 9), (Outbox.One<InstallSnapshotResponse>().Status, State.CommitIndex));
        Outbox.One<RestoreState>("machine");
    }

    [Fact]
    public void No_entry_below_a_snapshot_is_replaced_while_its_event_is_written()
    {
        _bench.AppendUpTo(9);
        _bench.Machine.Lack();
        _installation.OnStored(BeginReceiving());
        Assert.Equal((0, 0), (State.CommitIndex, State.Log.BaseIndex));
        Assert.Throws<SafetyBrokenException>(() => State.Truncate(9));
    }

    [Fact]
    public void A_new_term_ends_a_reception_and_its_pieces_are_swept()
    {
        var snapshot = BeginReceiving();
        Assert.Equal([1], Sweep()!);
        State.EnterTerm(3, default);
        _installation.AbandonIfLeft();
        Assert.False(_installation.Awaits(snapshot));
        Assert.Empty(Sweep()!);
    }

    [Fact]
    public void A_snapshot_stays_for_as_long_as_it_is_copied()
    {
        _bench.TakeSnapshotAt(2);
        _exports.Read(new ReadSnapshot(0, 0));
        _bench.TakeSnapshotAt(3);
        _bench.TakeSnapshotAt(4);
        Assert.Equal([3, 2, 1], Sweep()!);
        Assert.Null(Sweep());
        _exports.End(new ReadingEnded(1));
        Assert.Equal([3, 2], Sweep()!);
    }

    [Fact]
    public void An_unreadable_snapshot_gives_way_to_an_older_one_and_stays_for_the_next_life()
    {
        var (older, newer) = (_bench.TakeSnapshotAt(2), _bench.TakeSnapshotAt(3));
        var loading = new StateLoading(State, Outbox, _bench.Kept, _bench.Machine);
        loading.LoadTrusted(newer);
        loading.OnLoadFailed(new RestoreFailed(newer, "damaged"));
        Assert.Equal(older, _bench.Machine.Loading);
        Assert.Equal([2, 1], Sweep()!);
    }

    [Fact]
    public void Entries_are_held_for_a_follower_and_go_with_the_leadership()
    {
        _bench.TakeSnapshotAt(3);
        _bench.TakeSnapshotAt(9);
        var follower = new FollowerActors(Bench.Three.Servers[1], ActorRefs.Nobody, ActorRefs.Nobody) { GoesOnFrom = 4 };
        _bench.Compaction.CompactIfDue([follower]);
        Assert.Equal(4, State.Log.BaseIndex);
        _bench.Compaction.CompactIfDue([]);
        Assert.Equal(9, State.Log.BaseIndex);
        Assert.NotEqual(0, Outbox.DeletedTo);
    }

    private StoredSnapshot BeginReceiving()
    {
        var snapshot = Bench.Snapshot(1, 9);
        _installation.OnInstallSnapshot(new InstallSnapshot(_bench.From(Server2), 1, snapshot.Content, 0, new byte[10]));
        _bench.Write();
        Assert.True(_installation.Awaits(snapshot));
        return snapshot;
    }

    /// <summary>
    /// Runs snapshot cleanup, and returns the numbers of the retained snapshots, or null if no cleanup is due.
    /// </summary>
    private long[]? Sweep()
    {
        _sweeping.SweepIfDue([]);
        return Outbox.Take<SweepSnapshots>() is [var sweep] ? [.. sweep.Kept] : null;
    }
}
