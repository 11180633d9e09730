using Akka.Persistence;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Chunks;

/// <summary>Tests the file-based snapshot store, which needs only the core package.</summary>
public sealed class SnapshotFilesTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings => new() { Directory = _directory["data"] };

    private string Folder => _directory["data", "kv", "n1", "snapshots"];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public Task Snapshot_store_saves_loads_and_deletes_chunks_by_key() => SnapshotContract.StoresChunksByKey(Settings);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public Task Node_restarts_from_its_snapshot() => SnapshotContract.NodeRestartsFromSnapshot(Settings);

    [Fact]
    public async Task Store_reports_a_corrupt_chunk_and_recreates_a_deleted_directory()
    {
        await using var harness = StorageHarness.Start(Settings, "kv");
        _ = RaftExtension.Get(harness.System);
        var store = Akka.Persistence.Persistence.Instance.Apply(harness.System)
            .SnapshotStoreFor(RaftStorage.SnapshotPlugin("kv"));
        var keys = new SnapshotKeys(SnapshotKeys.PersistenceIdOf("raft/kv/n1"));
        var save = keys.Save(new SnapshotChunk(1, 1, new byte[] { 1, 2, 3 }));
        Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(save, Timeout));
        var file = Assert.Single(Directory.GetFiles(Folder));
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[^2] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);

        var failed = Assert.IsType<LoadSnapshotFailed>(await store.Ask<object>(keys.Load(1, 1), Timeout));
        Directory.Delete(Folder, recursive: true);

        Assert.True(ChunkReader.IsDamage(failed.Cause), failed.Cause.ToString());
        Assert.Null(Assert.IsType<LoadSnapshotResult>(await store.Ask<object>(keys.Load(1, 1), Timeout)).Snapshot);
        Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(save, Timeout));
        Assert.NotNull(Assert.IsType<LoadSnapshotResult>(await store.Ask<object>(keys.Load(1, 1), Timeout)).Snapshot);
    }

    [UnixFact(SkipReason.SymbolicLinks)]
    public void Symbolic_link_at_the_snapshot_directory_is_rejected()
    {
        Directory.CreateDirectory(_directory["elsewhere"]);
        Directory.CreateDirectory(_directory["data", "kv", "n1"]);
        Directory.CreateSymbolicLink(Folder, _directory["elsewhere"]);

        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Settings, new ServerId("n1"), "kv"));

        Assert.Contains("symbolic link", refusal.Message, StringComparison.Ordinal);
    }
}
