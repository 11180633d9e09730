using Akka.Configuration;
using Akka.Persistence;
using LinqToDB.Data;
using Microsoft.Data.Sqlite;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Snapshots;
using Raft.Sql.Sqlite;
using Raft.Tests.Actors.Storage;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Sql.Sqlite;

public sealed class SqliteStorageTests : IDisposable
{
    private static readonly ServerId N1 = new("n1");

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings => new() { Directory = _directory["data"], Provider = StorageProvider.Sqlite };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public Task Journal_writes_recovers_and_deletes_events() => JournalContract.WritesRecoversAndDeletes(Settings);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public Task Journal_recovers_events_in_order() => JournalContract.RecoversEventsInOrder(Settings);

    [Fact]
    public Task Journal_stores_the_serializer_id_and_manifest() => JournalContract.KeepsSerializerAndManifest(Settings);

    [Fact]
    public Task Recovery_fails_on_a_corrupt_row() => JournalContract.RefusesToRecoverACorruptRow(Settings);

    [Fact]
    public Task Recovery_skips_a_missing_row_without_an_error() => JournalContract.ReplaysOverAMissingRow(Settings);

    [Fact]
    public Task Recovery_fails_on_events_of_interleaved_writers() => JournalContract.RefusesToRecoverInterleavedWriters(Settings);

    [Fact]
    public Task Second_writer_is_fenced() => JournalContract.FencesASecondWriter(Settings);

    [Fact]
    public Task Groups_in_one_actor_system_have_separate_journals() => JournalContract.RunsSeveralGroupsInOneSystem(Settings);

    [Fact]
    public Task Snapshot_store_saves_loads_and_deletes_chunks_by_key() => SnapshotContract.StoresChunksByKey(Settings);

    [Fact]
    public Task Corrupt_snapshot_chunk_is_reported_as_corruption() => SnapshotContract.ReportsCorruptChunk(Settings);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public Task Node_restarts_from_its_snapshot() => SnapshotContract.NodeRestartsFromSnapshot(Settings);

    [Fact]
    public void Storage_setup_preserves_the_applications_data_options() =>
        JournalContract.MergesWithApplicationDataOptions(Settings);

    [Fact]
    public async Task Every_connection_uses_WAL_and_synchronous_FULL_under_load()
    {
        await using var harness = StorageHarness.Start(Settings, "kv");
        var probe = harness.Probe("kv");
        var load = Enumerable.Range(0, 400).Select(number => StorageHarness.Write(probe, new byte[number])).ToList();
        await StorageHarness.Snapshot(probe, new byte[100_000]);
        foreach (var plugin in new[] { RaftStorage.JournalPlugin("kv"), RaftStorage.SnapshotPlugin("kv") })
        {
            // Open ten connections at once, so that some are pooled and some are new. Repeat, so that all of them have been
            // pooled.
            for (var round = 0; round < 2; round++)
            {
                var connections = Enumerable.Range(0, 10).Select(_ => new DataConnection(harness.Options(plugin))).ToList();
                foreach (var connection in connections)
                {
                    Assert.Equal("wal", connection.Execute<string>("PRAGMA journal_mode"));
                    Assert.Equal(2, connection.Execute<int>("PRAGMA synchronous"));
                    Assert.Equal(1, connection.Execute<int>("PRAGMA fullfsync"));
                    Assert.Equal(1, connection.Execute<int>("PRAGMA checkpoint_fullfsync"));
                    Assert.Equal(5000, connection.Execute<int>("PRAGMA busy_timeout"));
                }

                connections.ForEach(connection => connection.Dispose());
            }
        }

        Assert.Equal(400, (await Task.WhenAll(load)).Distinct().Count());
        Assert.True(File.Exists(_directory["data", "kv", "n1", "journal.db-wal"]));
        Assert.True(File.Exists(_directory["data", "kv", "n1", "snapshots.db-wal"]));
    }

    [UnixFact(SkipReason.DeletesOpenDatabase)]
    public async Task Snapshot_database_deleted_while_open_is_detected_and_recreated()
    {
        await using var harness = StorageHarness.Start(Settings, "kv");
        _ = RaftExtension.Get(harness.System);
        var store = Akka.Persistence.Persistence.Instance.Apply(harness.System)
            .SnapshotStoreFor(RaftStorage.SnapshotPlugin("kv"));
        var keys = new SnapshotKeys("raft/kv/n1/snapshot");
        Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(keys.Save(new SnapshotChunk(1, 1, new byte[9])), Timeout));

        DeleteDatabase("snapshots.db");
        var failed = Assert.IsType<SaveSnapshotFailure>(
            await store.Ask<object>(keys.Save(new SnapshotChunk(2, 1, new byte[9])), Timeout));
        Assert.Contains("was deleted, moved or replaced", failed.Cause.GetBaseException().Message, StringComparison.Ordinal);

        Assert.IsType<SaveSnapshotSuccess>(await store.Ask<object>(keys.Save(new SnapshotChunk(3, 1, new byte[9])), Timeout));
        var file = _directory["data", "kv", "n1", "snapshots.db"];
        using var elsewhere = new SqliteConnection($"Data Source={file};Mode=ReadOnly;Pooling=False");
        elsewhere.Open();
        using var count = elsewhere.CreateCommand();
        count.CommandText = "SELECT count(*) FROM raft_snapshots";
        Assert.Equal(1L, count.ExecuteScalar());
    }

    [UnixFact(SkipReason.DeletesOpenDatabase)]
    public async Task Journal_database_deleted_while_open_fails_all_later_writes()
    {
        await using var harness = StorageHarness.Start(Settings, "kv");
        await StorageHarness.Write(harness.Probe("kv"), new byte[1]);

        DeleteDatabase("journal.db");
        for (var incarnation = 1; incarnation <= 2; incarnation++)
        {
            // Each iteration starts a new persistent actor, as a restart of the node would.
            _ = StorageHarness.Write(harness.Probe("kv"), new byte[1]);
            var failure = await harness.Failure();
            Assert.Contains("was deleted, moved or replaced", failure.GetBaseException().Message, StringComparison.Ordinal);
        }

        Assert.False(File.Exists(_directory["data", "kv", "n1", "journal.db"]));
    }

    private void DeleteDatabase(string name)
    {
        foreach (var file in Directory.EnumerateFiles(_directory["data", "kv", "n1"], $"{name}*"))
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void Database_without_a_write_ahead_log_is_rejected()
    {
        using var connection = new SqliteConnection("Data Source=:memory:");
        connection.Open();
        var refusal = Assert.Throws<RaftConfigurationException>(() => WriteAheadLogInterceptor.Prepare(connection));
        Assert.Contains("journal_mode=memory", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Table_columns_match_the_Akka_Persistence_Sql_schema()
    {
        using var storage = RaftStorage.Open(Settings, N1, "kv");
        var pluginOptions = StorageSchema.AutoInitialized(
            LinqToDB.ProviderName.SQLiteMS, $"Data Source={_directory["theirs.db"]};Pooling=false");
        var journal = StorageSchema.Options(storage, RaftStorage.JournalPlugin("kv"));
        var snapshots = StorageSchema.Options(storage, RaftStorage.SnapshotPlugin("kv"));
        Assert.Equal(StorageSchema.SqliteColumns(pluginOptions, "journal"), StorageSchema.SqliteColumns(journal, "raft_journal"));
        Assert.Equal(
            StorageSchema.SqliteColumns(pluginOptions, "snapshot"), StorageSchema.SqliteColumns(snapshots, "raft_snapshots"));
    }

    [Fact]
    public void Second_actor_system_is_rejected_until_the_first_releases_the_storage()
    {
        using (RaftStorage.Open(Settings, N1, "kv"))
        {
            var refusal = Assert.Throws<JournalInUseException>(() => RaftStorage.Open(Settings, N1, "other", "kv"));
            Assert.StartsWith(
                $"another actor system of this process (pid {Environment.ProcessId}, started ",
                refusal.Message,
                StringComparison.Ordinal);
            Assert.Contains("is running server n1 of group kv in", refusal.Message, StringComparison.Ordinal);
            RaftStorage.Open(Settings, N1, "other").Dispose(); // the rejected Open released the lock of group "other"
            RaftStorage.Open(Settings, new ServerId("n2"), "kv").Dispose();
        }

        RaftStorage.Open(Settings, N1, "kv").Dispose();
    }

    [Fact]
    public async Task Storage_is_released_before_termination_completes()
    {
        var storage = RaftStorage.Open(Settings, N1, "kv");
        var system = Akka.Actor.ActorSystem.Create("released", storage.Apply(Akka.Actor.BootstrapSetup.Create()));
        var reopening = new Task(() => RaftStorage.Open(Settings, N1, "kv").Dispose());

        // Termination callbacks run in reverse order, so this one runs after the callback that releases the storage.
        system.RegisterOnTermination(reopening.RunSynchronously);
        storage.ReleaseWith(system);
        await system.Terminate();

        await reopening;
        RaftStorage.Open(Settings, N1, "kv").ReleaseWith(system);
        RaftStorage.Open(Settings, N1, "kv").Dispose();
    }

    [Fact]
    public async Task Every_storage_is_released_before_a_termination_callback_that_was_registered_later()
    {
        var system = Akka.Actor.ActorSystem.Create("released");
        RaftStorage.Open(Settings, N1, "kv").ReleaseWith(system);
        RaftStorage.Open(Settings, N1, "other").ReleaseWith(system);
        var reopening = new Task(() => RaftStorage.Open(Settings, N1, "kv", "other").Dispose());

        // WhenTerminated completes with the callback that was registered last.
        system.RegisterOnTermination(reopening.RunSynchronously);
        await system.Terminate();

        await reopening;
    }

    [Fact]
    public void Second_process_is_rejected_until_the_first_is_killed()
    {
        using var child = ChildProcess.HoldStorage(Settings, "kv", "n1");
        var refusal = Assert.Throws<JournalInUseException>(() => RaftStorage.Open(Settings, N1, "kv"));
        Assert.StartsWith($"another process (pid {child.Id}, started ", refusal.Message, StringComparison.Ordinal);
        child.Kill();
        RaftStorage.Open(Settings, N1, "kv").Dispose();
    }

    [Fact]
    public void Directory_that_cannot_be_created_is_a_configuration_error()
    {
        File.WriteAllText(_directory["data"], "a file");
        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Settings, N1, "kv"));
        Assert.StartsWith($"raft.storage.directory = '{_directory["data"]}': ", refusal.Message, StringComparison.Ordinal);
        Assert.EndsWith("set it to a directory that this process can write to", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("journal.db")]
    [InlineData("snapshots.db")]
    public void File_that_is_not_a_database_is_rejected_and_the_lock_is_released(string name)
    {
        Directory.CreateDirectory(_directory["data", "kv", "n1"]);
        FormatMarker.Write(_directory["data", "kv", "n1"]);
        var file = _directory["data", "kv", "n1", name];
        File.WriteAllText(file, new string('x', 8192));
        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Settings, N1, "kv"));
        Assert.StartsWith($"{file} cannot be used (", refusal.Message, StringComparison.Ordinal);
        File.Delete(file);
        RaftStorage.Open(Settings, N1, "kv").Dispose();
    }

    [Theory]
    [InlineData("provider = mysql", "raft.storage.provider = 'mysql': use files, sqlite or postgres")]
    [InlineData("directory = \"\"", "raft.storage.directory = '': specify a directory")]
    [InlineData("provider = postgres", "raft.storage.connection-string = '': the postgres provider requires a connection string")]
    public void Invalid_setting_is_named_in_the_error(string setting, string message)
    {
        var config = ConfigurationFactory.ParseString($"raft {{ server-id = n1, storage {{ {setting} }} }}");
        Assert.StartsWith(
            message, Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(config)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("..", "n1", "raft.group = '..'")]
    [InlineData("kv", "..", "raft.server-id = '..'")]
    [InlineData("a/b", "n1", "raft.group = 'a/b'")]
    public void Group_or_server_name_with_path_traversal_is_rejected(string group, string server, string message) =>
        Assert.StartsWith(
            message,
            Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Settings, new ServerId(server), group)).Message,
            StringComparison.Ordinal);

    [Fact]
    public void Open_with_a_Config_uses_the_configured_group_and_server()
    {
        var directory = HoconText.Quote(_directory["data"]);
        var config = ConfigurationFactory.ParseString(
            $"raft {{ group = kv, server-id = n7, storage {{ directory = {directory}, provider = sqlite }} }}");
        using var storage = RaftStorage.Open(config);
        Assert.True(File.Exists(_directory["data", "kv", "n7", "journal.db"]));
        Assert.Equal("raft-storage.kv.journal", RaftStorage.JournalPlugin("kv"));
        Assert.Equal("raft-storage.k~v.snapshots", RaftStorage.SnapshotPlugin("k.v"));
        Assert.Equal("fail", storage.Config.GetString("raft-storage.kv.journal.replay-filter.mode"));
    }
}
