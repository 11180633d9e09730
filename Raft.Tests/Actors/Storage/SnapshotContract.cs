using System.Collections.Concurrent;
using Akka.Persistence;
using LinqToDB.Data;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage;

/// <summary>Contract tests for the snapshot store and for a node that uses it, shared by all storage providers.</summary>
internal static class SnapshotContract
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static async Task StoresChunksByKey(RaftStorageSettings settings)
    {
        var group = JournalContract.NewGroup();
        await using var harness = StorageHarness.Start(settings, group);
        _ = RaftExtension.Get(harness.System);
        var (store, keys) = StoreOf(harness, group);
        foreach (var chunk in new[] { Chunk(1, 1), Chunk(1, 2), Chunk(3, 1), Chunk(3, 2) })
        {
            Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(keys.Save(chunk), Timeout));
        }

        var snapshot = new StoredSnapshot(new SnapshotDescriptor(9, 1, Configuration.Empty, 0, 8, 0), 3, 2, 4);
        Assert.Equal(Chunk(3, 1).Bytes.ToArray(), ChunkReader.BytesOf(snapshot, 1, await Load(store, keys.Load(3, 1))).ToArray());

        // Loading a missing chunk returns the closest earlier row, and the reader must detect that.
        Assert.Equal(SnapshotKeys.SequenceNr(3, 2), (await Load(store, keys.Load(3, 3))).Snapshot.Metadata.SequenceNr);
        var missing = await Load(store, keys.Load(2, 1));
        Assert.Equal(SnapshotKeys.SequenceNr(1, 2), missing.Snapshot.Metadata.SequenceNr);
        Assert.Throws<Raft.Actors.Protocol.Primitives.MalformedMessageException>(
            () => ChunkReader.BytesOf(snapshot with { Number = 2 }, 1, missing));

        // Deleting a row leaves the earlier rows in place.
        Assert.IsType<DeleteSnapshotSuccess>(await store.Ask<object>(keys.Delete(3, 1), Timeout));
        Assert.Equal(SnapshotKeys.SequenceNr(1, 2), (await Load(store, keys.Load(3, 1))).Snapshot.Metadata.SequenceNr);
        Assert.Equal(SnapshotKeys.SequenceNr(3, 2), (await Load(store, keys.Load(3, 2))).Snapshot.Metadata.SequenceNr);
        Assert.Null((await Load(store, keys.Load(0, 5))).Snapshot);
    }

    public static async Task ReportsCorruptChunk(RaftStorageSettings settings)
    {
        var group = JournalContract.NewGroup();
        await using var harness = StorageHarness.Start(settings, group);
        _ = RaftExtension.Get(harness.System);
        var (store, keys) = StoreOf(harness, group);
        Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(keys.Save(Chunk(1, 1)), Timeout));
        using (var connection = new DataConnection(harness.Options(RaftStorage.SnapshotPlugin(group))))
        {
            // Flip one bit. The row is still valid SQL data, so only the checksum can detect the change.
            var bytes = connection.Execute<byte[]>(
                $"SELECT snapshot FROM raft_snapshots WHERE persistence_id = 'raft/{group}/n1/snapshot'");
            bytes[^6] ^= 1;
            Assert.Equal(1, connection.Execute(
                $"UPDATE raft_snapshots SET snapshot = @damaged WHERE persistence_id = 'raft/{group}/n1/snapshot'",
                new DataParameter("damaged", bytes)));
        }

        var failed = Assert.IsType<LoadSnapshotFailed>(await store.Ask<object>(keys.Load(1, 1), Timeout));

        Assert.True(ChunkReader.IsDamage(failed.Cause), failed.Cause.ToString());
    }

    /// <summary>
    /// A single-server group takes a snapshot, compacts its journal, restarts, and recovers its whole state.
    /// </summary>
    public static async Task NodeRestartsFromSnapshot(RaftStorageSettings settings)
    {
        var group = JournalContract.NewGroup();
        var rows = $"SELECT COUNT(*) FROM raft_journal WHERE persistence_id = 'raft/{group}/n1' AND sequence_number <= 40";
        await using (var first = StorageHarness.Start(settings, group))
        {
            var raft = StartNode(first, group, []);
            for (var i = 0; i < 50; i++)
            {
                await Apply(raft, $"command {i}");
            }

            var taken = Assert.IsType<SnapshotTaken>(await raft.Ask<object>(new TakeSnapshot(), Timeout));
            Assert.InRange(taken.Index, 50, 60);
            if (settings.Provider != StorageProvider.Files)
            {
                await Poll.UntilAsync(() => first.Query<int>(RaftStorage.JournalPlugin(group), rows) <= 1);
            }

            await Apply(raft, "after");

            // A shutdown would take another snapshot, and leave no entry to replay.
            await raft.GracefulStop(Timeout);
        }

        var applied = new ConcurrentQueue<string>();
        await using var second = StorageHarness.Start(settings, group);
        var again = StartNode(second, group, applied);
        await Apply(again, "later");
        var state = (ReadResult)await again.Ask<object>(new Read(ReadOnlyMemory<byte>.Empty, ReadConsistency.Stale), Timeout);
        Assert.Equal(
            string.Join(
                ',', Enumerable.Range(0, 50).Select(static number => $"command {number}").Append("after").Append("later")),
            System.Text.Encoding.UTF8.GetString((byte[])state.Result!));
        Assert.Equal(2, applied.Count);
    }

    private static IActorRef StartNode(
        StorageHarness harness, string group, ConcurrentQueue<string> applied) => RaftExtension.Get(harness.System).Start(
        new RaftSettings
        {
            Group = group,
            ServerId = new ServerId("n1"),
            InitialConfiguration = new Configuration([new Server(new ServerId("n1"), "akka.tcp://raft@n1:1")]),
            Snapshots = new SnapshotSettings { TrailingEntries = 5, ChunkBytes = 100, MaxEventsPerDelete = 7 },
            Admission = new AdmissionSettings { EnqueueTimeout = TimeSpan.FromSeconds(10) },
        },
        () => new RecordingStateMachine(applied));

    private static async Task Apply(IActorRef raft, string command)
    {
        object? response = null;
        await Poll.UntilAsync(async () =>
        {
            response = await raft.Ask<object>(new Apply(GroupTest.Bytes(command)), Timeout);
            return response is not RaftFailure { Outcome: RaftOutcome.NotDone };
        });
        Assert.IsType<Applied>(response);
    }

    private static SnapshotChunk Chunk(long number, int chunk) =>
        new(number, chunk, new byte[] { (byte)number, (byte)chunk, 3, 4 });

    private static (IActorRef Store, SnapshotKeys Keys) StoreOf(StorageHarness harness, string group) => (
        Akka.Persistence.Persistence.Instance.Apply(harness.System).SnapshotStoreFor(RaftStorage.SnapshotPlugin(group)),
        new SnapshotKeys(SnapshotKeys.PersistenceIdOf($"raft/{group}/n1")));

    private static async Task<LoadSnapshotResult> Load(IActorRef store, LoadSnapshot load) =>
        Assert.IsType<LoadSnapshotResult>(await store.Ask<object>(load, Timeout));
}
