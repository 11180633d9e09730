using Akka.Persistence;
using Npgsql;
using Raft.Commands.Offline;
using Raft.Tests.Actors.Storage;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Sql.Postgres;

/// <summary>
/// Tests a journal whose process loses its sessions. That process has a role of its own, so that it can be kept from
/// reconnecting while another one opens the journal.
/// </summary>
[Collection(PostgresGroup.Name)]
public sealed class PostgresLockTests : IDisposable
{
    private static readonly ServerId N1 = new("n1");
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TemporaryDirectory _directory = new();
    private readonly string _group = JournalContract.NewGroup();
    private readonly string _role = $"role_{Guid.NewGuid():N}";
    private readonly string _administrator;

    public PostgresLockTests(PostgresFixture postgres)
    {
        _administrator = postgres.ConnectionString;
        Execute($"CREATE ROLE {_role} LOGIN SUPERUSER PASSWORD 'secret'");
    }

    // A reset of pooled sessions must not release their locks, whatever the user asks for.
    private RaftStorageSettings Own => new()
    {
        Provider = StorageProvider.Postgres,
        ConnectionString = $"{_administrator};Username={_role};Password=secret;No Reset On Close=false",
        Directory = _directory["own"],
    };

    private RaftStorageSettings OtherMachine => Own with { ConnectionString = _administrator, Directory = _directory["other"] };

    public void Dispose() => _directory.Dispose();

    [PostgresFact]
    public async Task Idle_storage_takes_its_lock_again_after_its_sessions_have_ended()
    {
        using var storage = RaftStorage.Open(Own, N1, _group);
        Disconnect();

        AllowConnections();

        await Poll.UntilAsync(() => CountLocks() > 0, Timeout);
        Assert.Throws<JournalInUseException>(() => StoppedServer.Open(OtherMachine, N1, _group));
    }

    [PostgresFact]
    public void Storage_names_the_other_servers_of_its_group_in_the_same_database()
    {
        using var first = RaftStorage.Open(Own, N1, _group);
        using var unrelated = RaftStorage.Open(Own, new ServerId("n3"), $"{_group}x");
        using var second = RaftStorage.Open(OtherMachine, new ServerId("n2"), _group);

        Assert.Empty(RaftStorage.SharersOf(first.Config, _group));
        Assert.Equal<string>(["n1"], RaftStorage.SharersOf(second.Config, _group));
    }

    [PostgresFact]
    public async Task Session_of_a_plugin_holds_the_lock_by_itself()
    {
        await using var first = StorageHarness.Start(Own, _group);
        var idle = Execute($"SELECT pid FROM pg_stat_activity WHERE usename = '{_role}'");
        var probe = first.Probe(_group);
        await StorageHarness.Write(probe, "a");
        await StorageHarness.Write(probe, "b");

        Execute($"ALTER ROLE {_role} NOLOGIN");
        Execute($"SELECT pg_terminate_backend({idle}, 30000)");

        Assert.Throws<JournalInUseException>(() => RaftStorage.Open(OtherMachine, N1, _group));
    }

    [PostgresFact]
    public async Task Disconnected_server_refuses_other_processes_on_its_own_volume_and_then_resumes()
    {
        await using var first = StorageHarness.Start(Own, _group);
        var sameVolume = OtherMachine with { Directory = Own.Directory };
        Disconnect();

        Assert.Throws<JournalInUseException>(() => StoppedServer.Open(sameVolume, N1, _group));
        Assert.Throws<JournalInUseException>(() => RaftStorage.Open(sameVolume, N1, _group));

        AllowConnections();
        Assert.Equal(1, await StorageHarness.Write(first.Probe(_group), "a"));
    }

    [PostgresFact]
    public async Task Plugins_neither_read_nor_change_a_journal_that_another_process_has_opened_in_between()
    {
        await using var first = StorageHarness.Start(Own, _group);
        var probe = first.Probe(_group);
        await StorageHarness.Write(probe, "a", "b");
        await StorageHarness.Snapshot(probe, "state");
        Disconnect();
        RaftStorage.Open(OtherMachine, N1, _group).Dispose();
        AllowConnections();

        // The first attempts may still meet the pool's dead sessions.
        var snapshots = Akka.Persistence.Persistence.Instance.Apply(first.System)
            .SnapshotStoreFor(RaftStorage.SnapshotPlugin(_group));
        var id = $"raft/{_group}/n1";
        probe.Tell(new JournalProbe.Write("c"), ActorRefs.NoSender);
        await first.Failure();
        await Poll.ReadUntilAsync(RecoverAsync, static error => error.Contains("now belongs to raft pid"), Timeout);
        var saved = await snapshots.Ask(new SaveSnapshot(new SnapshotMetadata(id, 9, DateTime.UtcNow), "later"), Timeout);
        var deleted = await snapshots.Ask(new DeleteSnapshots(id, SnapshotSelectionCriteria.Latest), Timeout);

        Assert.IsType<SaveSnapshotFailure>(saved);
        Assert.IsType<DeleteSnapshotsFailure>(deleted);
        Assert.Equal(2L, Execute($"SELECT count(*) FROM raft_journal WHERE persistence_id = '{id}'"));

        async Task<string> RecoverAsync()
        {
            first.Probe(_group);
            return (await first.Failure()).ToString();
        }
    }

    [PostgresFact]
    public async Task Idle_server_stops_without_its_lock_and_resumes_only_if_no_other_process_has_had_the_journal()
    {
        using var system = RaftSystem.Create("raft", $$"""
            raft { group = {{_group}}, server-id = n1, servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:0" }] }
            raft.storage { provider = postgres, directory = {{HoconText.Quote(Own.Directory)}} }
            raft.storage.connection-string = {{HoconText.Quote(Own.ConnectionString)}}
            akka { loglevel = OFF, remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }
            """);
        var server = system.StartRaft(static () => new BinaryCounter());
        await AwaitResponseAsync(new Apply(BitConverter.GetBytes(1)), static response => response is Applied);

        Disconnect();
        await AwaitResponseAsync(new GetStatus(), static response => response is Unavailable { OnlyRestartHelps: false });
        AllowConnections();
        await AwaitResponseAsync(new Apply(BitConverter.GetBytes(0)), static response => response is Applied { Result: 1L });

        Disconnect();
        StoppedServer.Open(OtherMachine, N1, _group).Dispose();
        AllowConnections();
        var refusal = await AwaitResponseAsync(
            new GetStatus(), static response => response is Unavailable { OnlyRestartHelps: true });
        Assert.Contains("now belongs to raft pid", ((Unavailable)refusal).Message, StringComparison.Ordinal);

        Task<object> AwaitResponseAsync(object request, Func<object, bool> condition) =>
            Poll.ReadUntilAsync(() => server.Ask(request, Timeout), condition, Timeout);
    }

    private void Disconnect()
    {
        Execute($"ALTER ROLE {_role} NOLOGIN");
        Execute($"SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity WHERE usename = '{_role}'");
    }

    private void AllowConnections() => Execute($"ALTER ROLE {_role} LOGIN");

    private long CountLocks() => (long)Execute(
        $"SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory' AND usename = '{_role}'")!;

    private object? Execute(string sql)
    {
        using var connection = new NpgsqlConnection(_administrator);
        connection.Open();
        using var command = new NpgsqlCommand(sql, connection);
        return command.ExecuteScalar();
    }
}
