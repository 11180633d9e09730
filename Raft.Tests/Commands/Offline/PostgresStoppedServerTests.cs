using Npgsql;
using Raft.Commands.Offline;
using Raft.Tests.Actors.Storage;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Commands.Offline.StoppedServerContract;

namespace Raft.Tests.Commands.Offline;

[Collection(PostgresGroup.Name)]
public sealed class PostgresStoppedServerTests(PostgresFixture postgres) : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings =>
        new() { Provider = StorageProvider.Postgres, ConnectionString = postgres.ConnectionString, Directory = _directory.Path };

    public void Dispose() => _directory.Dispose();

    [PostgresFact]
    public Task Journal_of_a_stopped_server_is_readable() => AssertJournalIsReadableAsync(Settings, JournalContract.NewGroup());

    [PostgresFact]
    [Trait("Category", LongTest.Category)]
    public Task Maintenance_and_a_running_server_exclude_each_other() =>
        AssertAccessIsExclusiveAsync(Settings, JournalContract.NewGroup());

    [PostgresFact]
    [Trait("Category", LongTest.Category)]
    public Task Recovery_appends_a_new_configuration() =>
        AssertRecoveryAppendsConfigurationAsync(Settings, JournalContract.NewGroup());

    [PostgresFact]
    public async Task Inspect_prints_the_journal()
    {
        var group = JournalContract.NewGroup();
        await SeedAsync(Settings, group);

        var (code, text, error) = await RunAsync(Settings, group, "offline", "inspect");

        Assert.Equal((0, string.Empty), (code, error));
        Assert.Contains("journal         database ", text, StringComparison.Ordinal);
        Assert.DoesNotContain("assword", text, StringComparison.Ordinal);
        Assert.Contains("log             1 to 3, last term 2", text, StringComparison.Ordinal);
    }

    [PostgresFact]
    public async Task Recovery_of_all_groups_finds_them_by_their_directories()
    {
        var (first, second) = (JournalContract.NewGroup(), JournalContract.NewGroup());
        await SeedAsync(Settings, first);
        await SeedAsync(Settings, second);

        var (code, text, error) = await RunAsync(
            Settings, first, "offline", "recover", "--all-groups", "--servers", "n1@127.0.0.1:4053", "--yes");

        Assert.Equal((0, string.Empty), (code, error));
        Assert.Contains(first, text, StringComparison.Ordinal);
        Assert.Contains(second, text, StringComparison.Ordinal);
    }

    [PostgresFact]
    public void Missing_tables_are_not_created()
    {
        var name = "db" + Guid.NewGuid().ToString("N")[..12];
        using var connection = new NpgsqlConnection(postgres.ConnectionString);
        connection.Open();
        using var command = new NpgsqlCommand($"CREATE DATABASE {name}", connection);
        command.ExecuteNonQuery();
        var empty = new NpgsqlConnectionStringBuilder(postgres.ConnectionString)
        {
            Database = name,
            Pooling = false,
        }.ConnectionString;

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => StoppedServer.Open(Settings with { ConnectionString = empty }, new ServerId("n1"), "kv"));

        Assert.Contains("has no journal there", refusal.Message, StringComparison.Ordinal);
        using var check = new NpgsqlConnection(empty);
        check.Open();
        using var tables = new NpgsqlCommand("SELECT to_regclass('raft_journal') IS NULL", check);
        Assert.True((bool)tables.ExecuteScalar()!);
    }
}
