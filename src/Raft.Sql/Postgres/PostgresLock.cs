using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Npgsql;
using Raft.Actors.Storage;
using Raft.Sql.Tables;

namespace Raft.Sql.Postgres;

/// <summary>Gives one process exclusive use of a server's journal and snapshots in PostgreSQL. Thread-safe.</summary>
/// <remarks>
/// An advisory lock ends with its session, as in a restart or a failover of the database. Another process can then open the
/// journal before this one has reconnected, and may even be gone again. So the lock alone is not enough:
/// <list type="number">
/// <item>A process that opens the journal takes the lock exclusively, and stores a random token as the journal's owner.</item>
/// <item>Each of its sessions first takes the lock in shared mode, and then verifies that the token is still its own.</item>
/// </list>
/// No process can therefore open the journal while a session of another one exists, and no session is used after another
/// process has opened the journal. One idle session holds the lock between writes, and reports when it has ended.
/// </remarks>
internal sealed class PostgresLock : IDisposable
{
    // Without keepalives, PostgreSQL would take two hours to detect a dead host, and would hold its lock until then.
    private const string Keepalives =
        "SET tcp_keepalives_idle = 10; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3";

    private const int MaxApplicationNameLength = 63;

    // With the command timeout of 10 s, this process notices a dead connection before PostgreSQL does, which takes 25 s.
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly string _connectionString;
    private readonly string _persistenceId;
    private readonly string _server;
    private readonly string _location;
    private readonly long _key;
    private readonly Guid _token = Guid.NewGuid();
    private readonly CancellationTokenSource _released = new();
    private Task _holding = Task.CompletedTask;
    private int _isDisposed;

    public PostgresLock(NpgsqlConnectionStringBuilder target, string group, ServerId server, string location)
    {
        _persistenceId = GroupStorage.PersistenceIdOf(group, server);
        _server = $"server {server} of group {group}";
        _location = location;
        _key = KeyOf(_persistenceId);

        // Resetting a pooled session would release its lock.
        _connectionString = new NpgsqlConnectionStringBuilder(target.ConnectionString)
        {
            Multiplexing = false,
            NoResetOnClose = true,
            ApplicationName = ProcessName[..Math.Min(ProcessName.Length, MaxApplicationNameLength)],
        }.ConnectionString;
    }

    /// <summary>Raised when the idle session has ended, and after each failed attempt to replace it.</summary>
    public event Action<JournalLockLost>? Lost;

    private static string ProcessName { get; } =
        string.Create(CultureInfo.InvariantCulture, $"raft pid {Environment.ProcessId} on {Environment.MachineName}");

    /// <summary>Computes an advisory lock's key with 64-bit XXH3, which is stable across processes and versions.</summary>
    public static long KeyOf(string name) => unchecked((long)XxHash3.HashToUInt64(Encoding.UTF8.GetBytes(name)));

    /// <summary>Makes this process the journal's owner.</summary>
    /// <param name="prepare">Runs under the exclusive lock. If it throws, the journal keeps its previous owner.</param>
    /// <exception cref="JournalInUseException">Another process has a session.</exception>
    public void Acquire(Action<NpgsqlConnection> prepare)
    {
        var session = CreateUnpooled();
        try
        {
            session.Open();
            RequireDurability(session, _location);
            Execute(session, Keepalives);
            LockExclusively(session);
            prepare(session);
            Execute(
                session,
                $"INSERT INTO {JournalOwnerTable.Name} (persistence_id, token, process) VALUES (@id, @token, @process) "
                    + "ON CONFLICT (persistence_id) DO UPDATE SET token = @token, process = @process");
            Execute(session, "SELECT pg_advisory_lock_shared(@key)");
            Execute(session, "SELECT pg_advisory_unlock(@key)");
        }
        catch
        {
            session.Dispose();
            throw;
        }

        _holding = Task.Run(() => HoldAsync(session));
    }

    /// <summary>Creates the pool for the persistence plugins. Each of its sessions holds the lock.</summary>
    public NpgsqlDataSource CreatePool() => new NpgsqlDataSourceBuilder(_connectionString)
        .UsePhysicalConnectionInitializer(Join, session =>
        {
            Join(session);
            return Task.CompletedTask;
        })
        .Build();

    /// <summary>Opens an unpooled session that holds the lock.</summary>
    /// <exception cref="JournalInUseException">Another process has opened the journal since this one did.</exception>
    public NpgsqlConnection OpenSession()
    {
        var session = CreateUnpooled();
        try
        {
            session.Open();
            Join(session);
            return session;
        }
        catch
        {
            session.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _released.Cancel();
            _holding.GetAwaiter().GetResult();
            _released.Dispose();
        }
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

    private NpgsqlConnection CreateUnpooled() => new(
        new NpgsqlConnectionStringBuilder(_connectionString) { Pooling = false, MaxAutoPrepare = 0, NoResetOnClose = false }
            .ConnectionString);

    private void LockExclusively(NpgsqlConnection session)
    {
        // Wait briefly, because the sessions of a process that was just killed may still be open.
        Execute(session, "SET lock_timeout = '2s'");
        try
        {
            Execute(session, "SELECT pg_advisory_lock(@key)");
        }
        catch (PostgresException held) when (held.SqlState == PostgresErrorCodes.LockNotAvailable)
        {
            throw new JournalInUseException(
                $"{DescribeLockHolder(session, _key)} is running {_server} on {_location}; stop it first, "
                    + "or give this server an id or a database of its own (raft.server-id, raft.storage.connection-string)",
                held);
        }

        Execute(session, "SET lock_timeout = 0");
    }

    // The token is read by a command of its own, whose snapshot is younger than the lock at any isolation level.
    private void Join(NpgsqlConnection session)
    {
        RequireDurability(session, _location);
        Execute(session, $"{Keepalives}; SELECT pg_advisory_lock_shared(@key)");
        using var command = CreateCommand(
            session, $"SELECT token, process FROM {JournalOwnerTable.Name} WHERE persistence_id = @id");
        using var owner = command.ExecuteReader();
        var isRecorded = owner.Read();
        if (!isRecorded || owner.GetGuid(0) != _token)
        {
            throw new JournalInUseException(
                $"the journal of {_server} on {_location} now belongs to {(isRecorded ? owner.GetString(1) : "no process")}: "
                    + "while this process was disconnected, another one opened it, or the database was replaced by an older "
                    + "copy. Find out which (docs/operations/deployment.md, Choose the storage), and restart this process");
        }
    }

    private async Task HoldAsync(NpgsqlConnection? session)
    {
        while (!_released.IsCancellationRequested)
        {
            try
            {
                using var current = session ?? OpenSession();
                session = null;
                await ProbeAsync(current).ConfigureAwait(false);
            }
            catch (JournalInUseException taken)
            {
                // The owner never changes back. The report is repeated for a node that has not started yet.
                Lost?.Invoke(new JournalLockLost(taken.Message, IsPermanent: true));
                await PauseAsync(ProbeInterval).ConfigureAwait(false);
            }
            catch (Exception error) when (!_released.IsCancellationRequested)
            {
                Lost?.Invoke(new JournalLockLost($"it lost the lock of its journal on {_location}: {error.Message}", false));
                await PauseAsync(RetryDelay).ConfigureAwait(false);
            }
            catch (Exception) when (_released.IsCancellationRequested)
            {
                // The release has interrupted the probe, and closed the session.
            }
        }

        session?.Dispose();
    }

    /// <summary>Throws as soon as the database ends the session, or does not respond within the command timeout.</summary>
    private async Task ProbeAsync(NpgsqlConnection session)
    {
        using var probe = new NpgsqlCommand("SELECT 1", session);
        while (true)
        {
            await session.WaitAsync(ProbeInterval, _released.Token).ConfigureAwait(false);
            await probe.ExecuteNonQueryAsync(_released.Token).ConfigureAwait(false);
        }
    }

    private async Task PauseAsync(TimeSpan duration) =>
        await Task.Delay(duration, _released.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void Execute(NpgsqlConnection session, string sql)
    {
        using var command = CreateCommand(session, sql);
        command.ExecuteNonQuery();
    }

    private NpgsqlCommand CreateCommand(NpgsqlConnection session, string sql) => new(sql, session)
    {
        Parameters = { new("key", _key), new("id", _persistenceId), new("token", _token), new("process", ProcessName) },
    };
}
