using System.Net;
using System.Net.Sockets;
using Npgsql;
using Raft.Commands.Offline;
using Raft.Sql.Postgres;
using Raft.Tests.Actors.Storage;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Sql.Postgres;

[Collection(PostgresGroup.Name)]
public sealed class PostgresStorageTests(PostgresFixture postgres) : IDisposable
{
    private static readonly ServerId N1 = new("n1");

    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings =>
        new() { Provider = StorageProvider.Postgres, ConnectionString = postgres.ConnectionString, Directory = _directory.Path };

    public void Dispose() => _directory.Dispose();

    [PostgresFact]
    public Task Journal_writes_recovers_and_deletes_events() => JournalContract.WritesRecoversAndDeletes(Settings);

    [PostgresFact]
    public Task Journal_recovers_events_in_order() => JournalContract.RecoversEventsInOrder(Settings);

    [PostgresFact]
    public Task Journal_stores_the_serializer_id_and_manifest() => JournalContract.KeepsSerializerAndManifest(Settings);

    [PostgresFact]
    public Task Recovery_fails_on_a_corrupt_row() => JournalContract.RefusesToRecoverACorruptRow(Settings);

    [PostgresFact]
    public Task Recovery_skips_a_missing_row_without_an_error() => JournalContract.ReplaysOverAMissingRow(Settings);

    [PostgresFact]
    public Task Recovery_fails_on_events_of_interleaved_writers() => JournalContract.RefusesToRecoverInterleavedWriters(Settings);

    [PostgresFact]
    public Task Second_writer_is_fenced() => JournalContract.FencesASecondWriter(Settings);

    [PostgresFact]
    public Task Groups_in_one_actor_system_have_separate_journals() => JournalContract.RunsSeveralGroupsInOneSystem(Settings);

    [PostgresFact]
    public Task Snapshot_store_saves_loads_and_deletes_chunks_by_key() => SnapshotContract.StoresChunksByKey(Settings);

    [PostgresFact]
    public Task Corrupt_snapshot_chunk_is_reported_as_corruption() => SnapshotContract.ReportsCorruptChunk(Settings);

    [PostgresFact]
    [Trait("Category", LongTest.Category)]
    public Task Node_restarts_from_its_snapshot() => SnapshotContract.NodeRestartsFromSnapshot(Settings);

    [PostgresFact]
    public void Storage_setup_preserves_the_applications_data_options() =>
        JournalContract.MergesWithApplicationDataOptions(Settings);

    [PostgresFact]
    public void Table_columns_match_the_Akka_Persistence_Sql_schema()
    {
        var connectionInfo = postgres.CreateDatabase();
        using var storage = RaftStorage.Open(Settings with { ConnectionString = connectionInfo }, N1, "kv");
        var pluginOptions = StorageSchema.AutoInitialized(LinqToDB.ProviderName.PostgreSQL15, connectionInfo);
        var raftOptions = StorageSchema.Options(storage, RaftStorage.JournalPlugin("kv"));
        Assert.Equal(
            StorageSchema.PostgresColumns(pluginOptions, "journal"), StorageSchema.PostgresColumns(raftOptions, "raft_journal"));
        Assert.Equal(
            StorageSchema.PostgresColumns(pluginOptions, "snapshot"),
            StorageSchema.PostgresColumns(raftOptions, "raft_snapshots"));
    }

    [PostgresFact]
    public void Journal_of_commit_8e21cee7_is_refused_with_the_steps()
    {
        var settings = Settings with { ConnectionString = postgres.CreateDatabase() };
        RaftStorage.Open(settings, N1, "kv").Dispose();
        Execute(settings.ConnectionString, File.ReadAllText(Backups.Format3BackupTests.Recorded("postgres.sql")));

        var start = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(settings, N1, "collections"));
        var tool = Assert.Throws<RaftConfigurationException>(() => StoppedServer.Open(settings, N1, "collections"));

        Assert.Matches("has changed nothing: .* in format 8 .*'raftctl backup create'", start.Message);
        Assert.Equal(start.Message, tool.Message);
    }

    [PostgresFact]
    public void Servers_can_open_an_empty_database_concurrently()
    {
        var settings = Settings with { ConnectionString = postgres.CreateDatabase() };
        var storages = new RaftStorage[8];
        Parallel.For(
            0, storages.Length, number => storages[number] = RaftStorage.Open(settings, new ServerId($"n{number}"), "kv"));
        Array.ForEach(storages, storage => storage.Dispose());
    }

    [PostgresFact]
    public void User_without_CREATE_privilege_can_use_existing_tables()
    {
        var connectionInfo = new NpgsqlConnectionStringBuilder(postgres.CreateDatabase());
        RaftStorage.Open(Settings with { ConnectionString = connectionInfo.ConnectionString }, N1, "kv").Dispose();
        var role = "role_" + Guid.NewGuid().ToString("N");
        Execute(
            connectionInfo.ConnectionString,
            $"CREATE ROLE {role} LOGIN PASSWORD 'secret'; GRANT SELECT, INSERT, UPDATE, DELETE ON raft_journal, raft_snapshots, "
                + $"raft_owners TO {role}; "
            + "REVOKE CREATE ON SCHEMA public FROM PUBLIC");
        connectionInfo.Username = role;
        connectionInfo.Password = "secret";
        RaftStorage.Open(Settings with { ConnectionString = connectionInfo.ConnectionString }, N1, "kv").Dispose();
    }

    [PostgresFact]
    [Trait("Category", LongTest.Category)]
    public void Second_process_is_rejected_until_the_first_is_killed()
    {
        var group = JournalContract.NewGroup();
        using var child = ChildProcess.HoldStorage(Settings, group, "n1");
        var refusal = Assert.Throws<JournalInUseException>(() => RaftStorage.Open(Settings, N1, group));
        Assert.StartsWith($"another process (raft pid {child.Id} on ", refusal.Message, StringComparison.Ordinal);
        Assert.Contains($"is running server n1 of group {group} on database ", refusal.Message, StringComparison.Ordinal);
        RaftStorage.Open(Settings, new ServerId("n2"), group).Dispose();
        child.Kill();
        RaftStorage.Open(Settings, N1, group).Dispose();
    }

    [PostgresFact]
    [Trait("Category", LongTest.Category)]
    public void Second_actor_system_in_the_same_process_is_rejected()
    {
        var group = JournalContract.NewGroup();
        using (RaftStorage.Open(Settings, N1, group))
        {
            var refusal = Assert.Throws<JournalInUseException>(() => RaftStorage.Open(Settings, N1, group));
            Assert.Contains($"raft pid {Environment.ProcessId} on ", refusal.Message, StringComparison.Ordinal);
        }

        RaftStorage.Open(Settings, N1, group).Dispose();
    }

    [PostgresFact]
    public void Database_with_synchronous_commit_off_is_rejected()
    {
        var connectionInfo = postgres.CreateDatabase();
        Execute(
            connectionInfo,
            $"ALTER DATABASE {new NpgsqlConnectionStringBuilder(connectionInfo).Database} SET synchronous_commit = off");
        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftStorage.Open(Settings with { ConnectionString = connectionInfo }, N1, "kv"));
        Assert.Contains("runs with synchronous_commit=off", refusal.Message, StringComparison.Ordinal);
    }

    [PostgresFact]
    public void Switch_to_a_local_provider_is_refused_until_the_directory_is_moved_aside()
    {
        RaftStorage.Open(Settings, N1, "kv").Dispose();

        foreach (var provider in new[] { "files", "sqlite" })
        {
            var local = Settings with { Provider = Enum.Parse<StorageProvider>(provider, ignoreCase: true) };
            var refusal = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(local, N1, "kv"));
            Assert.StartsWith($"raft.storage.provider = '{provider}'", refusal.Message, StringComparison.Ordinal);
            Assert.Contains("'postgres', in schema public of database ", refusal.Message, StringComparison.Ordinal);
        }

        RaftStorage.Open(Settings, N1, "kv").Dispose();
        Directory.Move(_directory["kv", "n1"], _directory["aside"]);
        RaftStorage.Open(Settings with { Provider = StorageProvider.Files }, N1, "kv").Dispose();
    }

    [PostgresFact]
    public void Switch_to_another_database_is_refused_until_the_marker_is_deleted()
    {
        var before = new NpgsqlConnectionStringBuilder(postgres.CreateDatabase());
        var after = new NpgsqlConnectionStringBuilder(postgres.CreateDatabase());
        var switched = Settings with { ConnectionString = after.ConnectionString };
        RaftStorage.Open(Settings with { ConnectionString = before.ConnectionString }, N1, "kv").Dispose();

        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(switched, N1, "kv"));
        var offline = Assert.Throws<RaftConfigurationException>(() => StoppedServer.Open(switched, N1, "kv"));

        Assert.Contains(before.Database!, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(after.Database!, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(refusal.Message, offline.Message);
        File.Delete(_directory["kv", "n1", "database"]);
        RaftStorage.Open(switched, N1, "kv").Dispose();
    }

    [PostgresFact]
    public void Search_path_is_refused_only_if_it_leads_to_other_tables()
    {
        var database = postgres.CreateDatabase();
        RaftStorage.Open(Settings with { ConnectionString = database }, N1, "kv").Dispose();
        Execute(database, "CREATE SCHEMA other");

        RaftStorage.Open(Settings with { ConnectionString = $"{database};Search Path=other,public" }, N1, "kv").Dispose();
        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftStorage.Open(Settings with { ConnectionString = $"{database};Search Path=other" }, N1, "kv"));

        Assert.Contains("schema other", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("schema public", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Unreachable_database_is_reported_without_the_password()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var port = ((IPEndPoint)listener.LocalEndpoint).Port;
        listener.Stop();
        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftStorage.Open(
                Unreachable($"Host=127.0.0.1;Port={port};Username=me;Password=secret;Database=raft"), N1, "kv"));
        Assert.StartsWith(
            $"raft.storage.connection-string: database raft at 127.0.0.1:{port}: ", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Hots=x;Password=hunter2")]
    [InlineData("Password=hunter2")]
    [InlineData("Host=x;Port=many;Password=hunter2")]
    public void Malformed_connection_string_is_rejected_without_revealing_the_password(string text)
    {
        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Unreachable(text), N1, "kv"));
        Assert.StartsWith("raft.storage.connection-string", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refusal.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Connection_defaults_apply_only_to_options_that_the_user_has_not_set()
    {
        var completed = PostgresGroupStorage.WithDefaults("Host=x;MaxAutoPrepare=5");
        Assert.Equal((5, 10, 5), (completed.MaxAutoPrepare, completed.CommandTimeout, completed.Timeout));
        completed = PostgresGroupStorage.WithDefaults("Host=x;Command Timeout=3;Timeout=2");
        Assert.Equal((20, 3, 2), (completed.MaxAutoPrepare, completed.CommandTimeout, completed.Timeout));
    }

    [Fact]
    public void Advisory_lock_key_is_a_stable_XXH3_hash()
    {
        Assert.Equal(0x2D06800538D394C2, PostgresLock.KeyOf(string.Empty)); // published XXH3 test vector
        Assert.NotEqual(PostgresLock.KeyOf("raft/kv/n1"), PostgresLock.KeyOf("raft/kv/n2"));
    }

    private RaftStorageSettings Unreachable(string connectionString) => Settings with { ConnectionString = connectionString };

    private static void Execute(string connectionString, string sql)
    {
        using var connection = new NpgsqlConnection(connectionString);
        connection.Open();
        using var command = new NpgsqlCommand(sql, connection);
        command.ExecuteNonQuery();
    }
}
