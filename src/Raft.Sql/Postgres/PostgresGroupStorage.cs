using System.Buffers.Binary;
using System.Data.Common;
using System.Globalization;
using System.Net.Sockets;
using LinqToDB;
using LinqToDB.DataProvider.PostgreSQL;
using Npgsql;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Sql.Tables;

namespace Raft.Sql.Postgres;

/// <summary>
/// A group's storage in PostgreSQL. All groups and servers that use the same database share its tables, and the persistence
/// ID is part of each key. A table per group would require mapping group names to table names, and would gain nothing,
/// because concurrent writers to one PostgreSQL table do not block each other.
/// </summary>
/// <remarks>
/// <see cref="PostgresLock"/> keeps other processes out. While the database is down, only the lock on the server's directory
/// does, so an offline command on the same volume is refused even then.
/// <para>A connection pooler such as pgbouncer must run in session mode, and all servers must connect to the primary.</para>
/// </remarks>
internal sealed class PostgresGroupStorage : GroupStorage
{
    private readonly PostgresLock _lock;
    private readonly DirectoryLock? _directoryLock;
    private readonly NpgsqlDataSource _pool;
    private readonly DataOptions _database;
    private readonly SqlPlugins _plugins;

    private PostgresGroupStorage(
        string group, ServerId server, string location, PostgresLock held, DirectoryLock? directoryLock, SqlPlugins plugins)
        : base(group, server)
    {
        Location = location;
        Sharers = FindSharers(held, group, server);
        _lock = held;
        _directoryLock = directoryLock;
        _plugins = plugins;
        _pool = held.CreatePool();
        _database = new DataOptions()
            .UseConnectionString(ProviderName.PostgreSQL15, _pool.ConnectionString)
            .UseDataProvider(PostgreSQLTools.GetDataProvider(PostgreSQLVersion.v15))
            .UseConnectionFactory(_ => _pool.CreateConnection());
    }

    public override string Location { get; }

    public static PostgresGroupStorage Open(RaftStorageSettings settings, string group, ServerId server, SqlPlugins plugins) =>
        Open(settings, group, server, plugins, (connection, schema) =>
        {
            var isRecorded = DatabaseMarker.Verify(settings, group, server, schema);
            CreateTables(connection);
            RequireFormat(connection, group, server, schema);
            if (!isRecorded)
            {
                DatabaseMarker.Write(settings, group, server, schema);
            }

            var directory = Path.Combine(settings.Directory, group, server.Value);
            return DirectoryStorage.OpenChecked(settings, group, server, () => DirectoryLock.Acquire(directory, group, server));
        });

    /// <summary>Opens the existing storage of a stopped server, without creating tables.</summary>
    public static PostgresGroupStorage OpenExisting(
        RaftStorageSettings settings, string group, ServerId server, SqlPlugins plugins) =>
        Open(settings, group, server, plugins, (connection, schema) =>
        {
            DatabaseMarker.Verify(settings, group, server, schema);
            if (!HasTables(connection))
            {
                throw new RaftConfigurationException(
                    $"raft.storage.connection-string: server {server} of group {group} has no journal there "
                    + $"(there is no table {JournalTable.Name}, {SnapshotTable.Name} or {JournalOwnerTable.Name})");
            }

            RequireFormat(connection, group, server, schema);

            // The command may run on another machine, which has no such directory.
            return DirectoryLock.AcquireShared(Path.Combine(settings.Directory, group, server.Value), group, server, out _);
        });

    private static PostgresGroupStorage Open(
        RaftStorageSettings settings,
        string group,
        ServerId server,
        SqlPlugins plugins,
        Func<NpgsqlConnection, string, DirectoryLock?> prepare)
    {
        var target = WithDefaults(settings.ConnectionString);
        var location = $"database {target.Database ?? target.Username} at {target.Host}:{target.Port}";
        DirectoryLock? directoryLock = null;
        var held = new PostgresLock(target, group, server, location);
        try
        {
            held.Acquire(connection => directoryLock = prepare(connection, $"schema {FindSchema(connection)} of {location}"));
            return new PostgresGroupStorage(group, server, location, held, directoryLock, plugins);
        }
        catch (Exception error)
        {
            held.Dispose();
            directoryLock?.Dispose();
            if (error is DbException or SocketException or TimeoutException or IOException)
            {
                throw new RaftConfigurationException(
                    $"raft.storage.connection-string: {location}: {error.Message.TrimEnd('.')}; check that the database server "
                    + "is running, that the connection string is correct, and that the user may create tables there",
                    error);
            }

            throw;
        }
    }

    /// <inheritdoc />
    public override void WatchLock(Action<JournalLockLost> onLost) => _lock.Lost += onLost;

    public override void Dispose()
    {
        _pool.Dispose();
        _lock.Dispose();
        _directoryLock?.Dispose();
    }

    /// <inheritdoc />
    public override IEnumerable<JournalRow> ReadJournal()
    {
        using var connection = OpenReader();
        foreach (var row in JournalTable.Read(connection, PersistenceId))
        {
            yield return row;
        }
    }

    /// <inheritdoc />
    protected override string SetUpJournal(string pluginId, bool sharesThreads) =>
        _plugins.RegisterJournal(pluginId, ProviderName.PostgreSQL15, _database);

    /// <inheritdoc />
    protected override string SetUpSnapshots(string pluginId, bool sharesThreads) =>
        _plugins.RegisterSnapshotStore(pluginId, ProviderName.PostgreSQL15, _database);

    /// <summary>Opens a read-only connection.</summary>
    private NpgsqlConnection OpenReader()
    {
        var connection = _lock.OpenSession();
        try
        {
            Execute(connection, "SET default_transaction_read_only = on");
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Adds defaults to a connection string without overriding the user's settings. They keep statements prepared (0.3 ms
    /// instead of 0.5 ms per write), and stop an unresponsive database from blocking a write for longer than the journal's
    /// circuit breaker timeout.
    /// </summary>
    internal static NpgsqlConnectionStringBuilder WithDefaults(string connectionString)
    {
        try
        {
            var builder = new NpgsqlConnectionStringBuilder(connectionString);
            Default("Max Auto Prepare", 20);
            Default("Command Timeout", 10);
            Default("Timeout", 5);
            RaftSettings.Check(
                !string.IsNullOrEmpty(builder.Host), "raft.storage.connection-string", "…", "must specify the Host");
            return builder;

            void Default(string keyword, object value)
            {
                if (!builder.ShouldSerialize(keyword))
                {
                    builder[keyword] = value;
                }
            }
        }
        catch (Exception error)
            when (error is ArgumentException or FormatException or InvalidCastException or KeyNotFoundException)
        {
            // The connection string is omitted from the message because it may contain a password.
            throw new RaftConfigurationException(
                $"raft.storage.connection-string: {error.Message}; use the form "
                + "Host=db;Database=raft;Username=raft;Password=secret",
                error);
        }
    }

    // Runs under an advisory lock, because CREATE TABLE IF NOT EXISTS fails when two sessions run it concurrently. The
    // statement is skipped if the tables exist, because it requires the CREATE privilege even then.
    private static void CreateTables(NpgsqlConnection connection)
    {
        using var transaction = connection.BeginTransaction();
        var key = PostgresLock.KeyOf("raft/schema");
        Execute(connection, string.Create(CultureInfo.InvariantCulture, $"SELECT pg_advisory_xact_lock({key})"));
        if (!HasTables(connection))
        {
            Execute(connection, TableSchema.Postgres);
        }

        transaction.Commit();
    }

    /// <summary>Refuses a journal of another format. The node would fail to recover it, and restart for ever.</summary>
    private static void RequireFormat(NpgsqlConnection connection, string group, ServerId server, string schema)
    {
        using var command = new NpgsqlCommand(
            $"SELECT message FROM {JournalTable.Name} WHERE persistence_id = $1 AND NOT deleted ORDER BY sequence_number LIMIT 1",
            connection);
        command.Parameters.AddWithValue(PersistenceIdOf(group, server));

        // A row that fails its checksum is damaged instead, which the recovery reports.
        if (command.ExecuteScalar() is byte[] { Length: > sizeof(uint) } row && !StoredFormats.JournalEvent.IsReadable(row[0])
            && BinaryPrimitives.ReadUInt32LittleEndian(row.AsSpan(^sizeof(uint))) == Crc32C.Of(row.AsSpan(..^sizeof(uint))))
        {
            throw new RaftConfigurationException(
                $"server {server} of group {group} cannot use its journal in {schema}, and has changed nothing: "
                + StoredFormats.JournalEvent.DescribeRefusal(row[0]));
        }
    }

    // Each server has recorded itself by now, so of two that start together, at least one finds the other.
    private static List<string> FindSharers(PostgresLock held, string group, ServerId server)
    {
        var prefix = PersistenceIdOf(group, server)[..^server.Value.Length];
        using var connection = held.OpenSession();
        using var command = new NpgsqlCommand(
            $"SELECT persistence_id FROM {JournalOwnerTable.Name} WHERE starts_with(persistence_id, $1) AND persistence_id <> $2",
            connection);
        command.Parameters.AddWithValue(prefix);
        command.Parameters.AddWithValue(PersistenceIdOf(group, server));
        using var rows = command.ExecuteReader();
        var sharers = new List<string>();
        while (rows.Read())
        {
            sharers.Add(rows.GetString(0)[prefix.Length..]);
        }

        return sharers;
    }

    // The search path may come from the role or the database, so the connection string does not tell the schema.
    private static string? FindSchema(NpgsqlConnection connection)
    {
        using var command = new NpgsqlCommand(
            $"""
            SELECT coalesce(
                (SELECT nspname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
                 WHERE c.oid = to_regclass('{JournalTable.Name}')),
                current_schema())::text
            """,
            connection);
        return command.ExecuteScalar() as string;
    }

    private static bool HasTables(NpgsqlConnection connection)
    {
        using var command = new NpgsqlCommand(
            $"SELECT to_regclass('{JournalTable.Name}') IS NOT NULL AND to_regclass('{SnapshotTable.Name}') IS NOT NULL "
                + $"AND to_regclass('{JournalOwnerTable.Name}') IS NOT NULL",
            connection);
        return command.ExecuteScalar() is true;
    }

    private static void Execute(NpgsqlConnection connection, string sql)
    {
        using var command = new NpgsqlCommand(sql, connection);
        command.ExecuteNonQuery();
    }
}
