using System.Data.Common;
using System.Globalization;
using System.IO.Hashing;
using System.Net.Sockets;
using System.Text;
using LinqToDB;
using Npgsql;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Settings;
using Raft.Sql.Tables;

namespace Raft.Sql.Postgres;

/// <summary>
/// A group's storage in PostgreSQL. All groups and servers that use the same database share two tables, and the persistence
/// ID is part of each key. A table per group would require mapping group names to table names, and would gain nothing,
/// because concurrent writers to one PostgreSQL table do not block each other.
/// </summary>
/// <remarks>
/// Exclusive access is enforced by an advisory lock on a dedicated session. If that session drops (PostgreSQL restarts, or a
/// network failure outlasts the keepalives), the lock is lost and is not reacquired, while the node keeps running. A second
/// process could then start as the same server. The unique index on persistence ID and sequence number still applies: the
/// process that writes second fails, stops, and recovers the other's writes before it sends any message. No vote or entry is
/// therefore acknowledged twice, but the two processes keep making each other fail until one is stopped.
/// <para>A connection pooler such as pgbouncer must run in session mode, and all servers must connect to the primary.</para>
/// </remarks>
internal sealed class PostgresGroupStorage : GroupStorage
{
    private readonly NpgsqlConnection _lock;
    private readonly DataOptions _database;
    private readonly SqlPlugins _plugins;

    private PostgresGroupStorage(
        string group,
        ServerId server,
        NpgsqlConnectionStringBuilder target,
        string location,
        NpgsqlConnection lockConnection,
        SqlPlugins plugins)
        : base(group, server)
    {
        Location = location;
        _lock = lockConnection;
        _plugins = plugins;
        _database = new DataOptions().UseConnectionString(ProviderName.PostgreSQL15, target.ConnectionString);
    }

    public override string Location { get; }

    public static PostgresGroupStorage Open(RaftStorageSettings settings, string group, ServerId server, SqlPlugins plugins) =>
        Open(settings, group, server, plugins, (connection, schema) =>
        {
            var isRecorded = DatabaseMarker.Verify(settings, group, server, schema);
            CreateTables(connection);
            if (!isRecorded)
            {
                DatabaseMarker.Write(settings, group, server, schema);
            }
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
                    + $"(there is no table {JournalTable.Name})");
            }
        });

    private static PostgresGroupStorage Open(
        RaftStorageSettings settings, string group, ServerId server, SqlPlugins plugins, Action<NpgsqlConnection, string> prepare)
    {
        var target = WithDefaults(settings.ConnectionString);
        var location = $"database {target.Database ?? target.Username} at {target.Host}:{target.Port}";
        var connection = new NpgsqlConnection(LockConnectionString(target));
        try
        {
            connection.Open();
            RequireDurability(connection, location);
            AcquireLock(connection, group, server, location);
            prepare(connection, $"schema {FindSchema(connection)} of {location}");
            return new PostgresGroupStorage(group, server, target, location, connection, plugins);
        }
        catch (Exception error)
        {
            connection.Dispose();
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

    public override void Dispose() => _lock.Dispose();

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
        var connection = new NpgsqlConnection(
            new NpgsqlConnectionStringBuilder(_database.ConnectionOptions.ConnectionString)
            {
                Pooling = false,
                NoResetOnClose = false,
            }.ConnectionString);
        try
        {
            connection.Open();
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
            Default("No Reset On Close", true);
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

    /// <summary>Computes the advisory lock key with 64-bit XXH3, which is stable across processes and versions.</summary>
    internal static long LockKey(string persistenceId) =>
        unchecked((long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(persistenceId)));

    // The lock lasts as long as its session, so this connection is kept open and unpooled. Both sides send keepalives;
    // otherwise PostgreSQL would take two hours to detect a dead host, and would hold its lock until then.
    private static string LockConnectionString(NpgsqlConnectionStringBuilder target)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"raft pid {Environment.ProcessId} on {Environment.MachineName}");
        return new NpgsqlConnectionStringBuilder(target.ConnectionString)
        {
            Pooling = false,
            Multiplexing = false,
            MaxAutoPrepare = 0,
            NoResetOnClose = false,
            KeepAlive = 10,
            ApplicationName = name.Length > 63 ? name[..63] : name,
        }.ConnectionString;
    }

    private static void RequireDurability(NpgsqlConnection connection, string location)
    {
        using var command = new NpgsqlCommand(
            "SELECT current_setting('fsync'), current_setting('synchronous_commit'), pg_is_in_recovery()", connection);
        using var reader = command.ExecuteReader();
        reader.Read();
        Require("fsync", reader.GetString(0) != "off");
        Require("synchronous_commit", reader.GetString(1) != "off");
        if (reader.GetBoolean(2))
        {
            throw new RaftConfigurationException(
                $"raft.storage.connection-string: {location} is a read-only standby; connect to the primary");
        }

        void Require(string setting, bool isEnabled)
        {
            if (!isEnabled)
            {
                throw new RaftConfigurationException(
                    $"raft.storage.connection-string: {location} runs with {setting}=off, and could lose an acknowledged write; "
                    + $"set {setting}=on there");
            }
        }
    }

    private static void AcquireLock(NpgsqlConnection connection, string group, ServerId server, string location)
    {
        var key = LockKey(PersistenceIdOf(group, server));
        Execute(
            connection,
            "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3; "
            + "SET lock_timeout = '2s'");
        try
        {
            // Waits briefly (lock_timeout), because the session of a process that was just killed may still be open.
            using var command = new NpgsqlCommand("SELECT pg_advisory_lock(@key)", connection);
            command.Parameters.AddWithValue("key", key);
            command.ExecuteNonQuery();
        }
        catch (PostgresException held) when (held.SqlState == PostgresErrorCodes.LockNotAvailable)
        {
            throw new JournalInUseException(
                $"{DescribeLockHolder(connection, key)} is running server {server} of group {group} on {location}; "
                    + "stop it first, "
                + "or give this server an id or a database of its own (raft.server-id, raft.storage.connection-string)",
                held);
        }

        Execute(connection, "SET lock_timeout = 0");
    }

    private static string DescribeLockHolder(NpgsqlConnection connection, long key)
    {
        using var command = new NpgsqlCommand(
            """
            SELECT a.application_name, a.client_addr::text, a.backend_start
            FROM pg_locks l JOIN pg_stat_activity a ON a.pid = l.pid
            WHERE l.locktype = 'advisory' AND l.granted AND l.objsubid = 1 AND l.database = a.datid
              AND a.datname = current_database() AND l.classid::bigint = @high AND l.objid::bigint = @low
            """,
            connection);
        command.Parameters.AddWithValue("high", (key >> 32) & 0xFFFFFFFFL);
        command.Parameters.AddWithValue("low", key & 0xFFFFFFFFL);
        using var reader = command.ExecuteReader();
        if (!reader.Read())
        {
            return "another process";
        }

        // These columns are null for a user who is not allowed to see the lock holder's session.
        var name = reader.IsDBNull(0) ? "of another user" : reader.GetString(0);
        var address = reader.IsDBNull(1) ? "a local socket" : reader.GetString(1);
        var since = reader.IsDBNull(2)
            ? "an unknown time"
            : reader.GetDateTime(2).ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        return $"another process ({name}, connected from {address} since {since})";
    }

    // Runs under an advisory lock, because CREATE TABLE IF NOT EXISTS fails when two sessions run it concurrently. The
    // statement is skipped if the tables exist, because it requires the CREATE privilege even then.
    private static void CreateTables(NpgsqlConnection connection)
    {
        using var transaction = connection.BeginTransaction();
        Execute(
            connection,
            string.Create(CultureInfo.InvariantCulture, $"SELECT pg_advisory_xact_lock({LockKey("raft/schema")})"));
        if (!HasTables(connection))
        {
            Execute(connection, TableSchema.Postgres);
        }

        transaction.Commit();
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
            $"SELECT to_regclass('{JournalTable.Name}') IS NOT NULL AND to_regclass('{SnapshotTable.Name}') IS NOT NULL",
            connection);
        return command.ExecuteScalar() is true;
    }

    private static void Execute(NpgsqlConnection connection, string sql)
    {
        using var command = new NpgsqlCommand(sql, connection);
        command.ExecuteNonQuery();
    }
}
