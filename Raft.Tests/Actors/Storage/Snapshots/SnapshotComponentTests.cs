using Raft.Actors.Node.Consensus.Follower;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Actors.Node;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Storage.Snapshots;

/// <summary>Tests the components that take, install, load and delete snapshots.</summary>
public sealed class SnapshotComponentTests
{
    private readonly NodeComponentFixture _fixture = new("snapshots { trailing-entries = 0, retain = 2 }");
    private readonly SnapshotInstaller _installer;
    private readonly SnapshotCleaner _cleaner;

    public SnapshotComponentTests()
    {
        _installer = new SnapshotInstaller(
            State, Output, _fixture.Retained, _fixture.Snapshots, _fixture.Services.ReceivedState, _fixture.Observations);
        _cleaner = new SnapshotCleaner(State, Output, _fixture.Retained, _fixture.Snapshots);
    }

    private NodeState State => _fixture.State;

    private RecordingOutput Output => _fixture.Output;

    [Fact]
    public void Snapshot_starts_and_takes_effect_only_after_its_journal_events_are_durable()
    {
        _fixture.ApplyUpTo(5);
        _fixture.Snapshots.OnTakeSnapshot();
        Assert.Empty(Output.Take<TakeView>());
        _fixture.FlushJournal();
        _fixture.Snapshots.OnStored(NodeComponentFixture.Snapshot(Output.TakeSingle<TakeView>().Number, 5));
        Assert.Null(_fixture.Retained.Newest);
        _fixture.FlushJournal();
        Assert.Equal((5, 5), (Output.TakeSingle<SnapshotTaken>().Index, _fixture.Retained.NewestIndex));
    }

    [Fact]
    public void Installed_snapshot_replaces_the_log_and_is_acknowledged_after_the_flush()
    {
        _installer.OnStored(BeginReceiving());
        Assert.Equal((9, 0, 0), (State.Log.BaseIndex, State.CommitIndex, Output.Take<InstallSnapshotResponse>().Length));
        _fixture.FlushJournal();
        Assert.Equal((InstallStatus.Installed, 9), (Output.TakeSingle<InstallSnapshotResponse>().Status, State.CommitIndex));
        Output.TakeSingle<LoadState>("machine");
    }

    [Fact]
    public void Entries_covered_by_a_snapshot_cannot_be_truncated_while_its_journal_event_is_pending()
    {
        _fixture.AppendUpTo(9);
        _fixture.Machine.MarkStateMissing();
        _installer.OnStored(BeginReceiving());
        Assert.Equal((0, 0), (State.CommitIndex, State.Log.BaseIndex));
        Assert.Throws<SafetyBrokenException>(() => State.Truncate(9));
    }

    [Fact]
    public void New_term_aborts_an_incoming_snapshot_and_its_chunks_are_deleted()
    {
        var snapshot = BeginReceiving();
        Assert.Equal([1], RunCleanup()!);
        State.SetTermAndVote(3, default);
        _installer.AbandonIfStale();
        Assert.Null(_fixture.Snapshots.FindOrigin(snapshot));
        Assert.Empty(RunCleanup()!);
    }

    [Fact]
    public void Unreadable_snapshot_falls_back_to_an_older_one_and_is_kept_for_the_next_restart()
    {
        var (older, newer) = (_fixture.TakeSnapshotAt(2), _fixture.TakeSnapshotAt(3));
        var loader = new SnapshotSelector(State, Output, _fixture.Retained, _fixture.Machine);
        loader.LoadTrusted(newer);
        loader.OnLoadFailed(new StateLoadFailed(newer, "damaged"));
        Assert.Equal(older, _fixture.Machine.Loading);
        Assert.Equal([2, 1], RunCleanup()!);
    }

    [Fact]
    public void Compaction_retains_entries_that_a_follower_needs_until_leadership_ends()
    {
        _fixture.TakeSnapshotAt(3);
        _fixture.TakeSnapshotAt(9);
        var follower = new FollowerActors(NodeComponentFixture.ThreeVoters.Servers[1], ActorRefs.Nobody, ActorRefs.Nobody)
        {
            CatchUpFrom = 4,
        };
        _fixture.Compactor.CompactIfDue([follower], archived: null);
        Assert.Equal(4, State.Log.BaseIndex);
        _fixture.Compactor.CompactIfDue([], archived: null);
        Assert.Equal(9, State.Log.BaseIndex);
        Assert.NotEqual(0, Output.DeletedTo);
    }

    [Fact]
    public void Archiver_that_is_behind_holds_only_an_eighth_of_the_log_cache()
    {
        var fixture = new NodeComponentFixture("journal.cache-bytes = 1MiB");
        var eviction = new LogEviction(fixture.State, fixture.Machine, new LogCache());
        fixture.ApplyUpTo(20_000);

        eviction.EvictIfDue([], archived: 1);

        Assert.InRange(fixture.State.Log.CachedBytes, 120 * 1024, 128 * 1024);
    }

    private StoredSnapshot BeginReceiving()
    {
        var snapshot = NodeComponentFixture.Snapshot(1, 9);
        _installer.OnInstallSnapshot(new InstallSnapshot(_fixture.HeaderFrom(Server2), 1, snapshot.Content, 0, new byte[10]));
        _fixture.FlushJournal();
        Assert.Equal(SnapshotOrigin.Received, _fixture.Snapshots.FindOrigin(snapshot));
        return snapshot;
    }

    /// <summary>
    /// Runs snapshot cleanup, and returns the numbers of the retained snapshots, or null if no cleanup is due.
    /// </summary>
    private long[]? RunCleanup()
    {
        _cleaner.SweepIfDue([]);
        return Output.Take<SweepSnapshots>() is [var sweep] ? [.. sweep.Retained] : null;
    }
}
