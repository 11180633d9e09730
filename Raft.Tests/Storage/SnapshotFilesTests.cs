using Akka.Persistence;
using Raft.Actors;
using Raft.Actors.Settings;
using Raft.Actors.Snapshots;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Chunks;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Storage;

/// <summary>Tests the file-based snapshot store, which needs only the core package.</summary>
public sealed class SnapshotFilesTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings => new() { Directory = _directory["data"] };

    private string Folder => _directory["data", "kv", "n1", "snapshots"];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public Task Keeps_chunks_of_snapshots_by_their_keys() => SnapshotContract.KeepsChunksByTheirKeys(Settings);

    [Fact]
    public Task A_node_starts_from_its_snapshot() => SnapshotContract.ANodeStartsFromItsSnapshot(Settings);

    [Fact]
    public async Task Says_that_a_damaged_chunk_is_damaged_and_stores_on_in_a_folder_that_was_removed()
    {
        await using var world = StorageWorld.Start(Settings, "kv");
        _ = RaftExtension.Get(world.System);
        var store = Akka.Persistence.Persistence.Instance.Apply(world.System).SnapshotStoreFor(RaftStorage.SnapshotPlugin("kv"));
        var keys = new SnapshotKeys(SnapshotKeys.PersistenceIdOf("raft/kv/n1"));
        var save = keys.Save(new SnapshotChunk(1, 1, new byte[] { 1, 2, 3 }));
        Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(save, Patience));
        var file = Assert.Single(Directory.GetFiles(Folder));
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[^2] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);

        var failed = Assert.IsType<LoadSnapshotFailed>(await store.Ask<object>(keys.Load(1, 1), Patience));
        Directory.Delete(Folder, recursive: true);

        Assert.True(ChunkReader.IsDamage(failed.Cause), failed.Cause.ToString());
        Assert.Null(Assert.IsType<LoadSnapshotResult>(await store.Ask<object>(keys.Load(1, 1), Patience)).Snapshot);
        Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(save, Patience));
        Assert.NotNull(Assert.IsType<LoadSnapshotResult>(await store.Ask<object>(keys.Load(1, 1), Patience)).Snapshot);
    }

    [Theory]
    [InlineData(StorageProvider.Sqlite, JournalKind.Auto)]
    [InlineData(StorageProvider.Files, JournalKind.Sql)]
    public void A_server_that_has_snapshots_in_SQLite_goes_on_with_them(StorageProvider provider, JournalKind journal)
    {
        var n1 = new ServerId("n1");
        RaftStorage.Open(Settings with { Provider = provider, Journal = journal }, n1, "kv").Dispose();

        using var storage = RaftStorage.Open(Settings, n1, "kv");

        Assert.Contains("SqlSnapshotStore", StoreOf(storage), StringComparison.Ordinal);
        Assert.False(Directory.Exists(Folder));
    }

    [Fact]
    public async Task Snapshots_stay_in_their_files_when_the_settings_or_the_journal_change_to_SQLite()
    {
        var n1 = new ServerId("n1");
        await using (var world = StorageWorld.Start(Settings, "kv"))
        {
            await StorageWorld.Write(world.Probe("kv"), "an event");
        }

        AssertInFiles(Settings with { Provider = StorageProvider.Sqlite });

        using (RaftStorage.OpenExisting(Settings, n1, "kv", isReadOnly: false, out var stopped))
        {
            Assert.True(stopped.ConvertTo(JournalKind.Sql));
        }

        AssertInFiles(Settings);

        void AssertInFiles(RaftStorageSettings settings)
        {
            using var storage = RaftStorage.Open(settings, n1, "kv");
            Assert.Contains(nameof(ChunkStore), StoreOf(storage), StringComparison.Ordinal);
        }
    }

    [UnixFact(SkipReason.SymbolicLinks)]
    public void A_link_in_the_folders_place_is_refused()
    {
        Directory.CreateDirectory(_directory["elsewhere"]);
        Directory.CreateDirectory(_directory["data", "kv", "n1"]);
        Directory.CreateSymbolicLink(Folder, _directory["elsewhere"]);

        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Settings, new ServerId("n1"), "kv"));

        Assert.Contains("symbolic link", refusal.Message, StringComparison.Ordinal);
    }

    private static string StoreOf(RaftStorage storage) => storage.Config.GetString(RaftStorage.SnapshotPlugin("kv") + ".class");
}
