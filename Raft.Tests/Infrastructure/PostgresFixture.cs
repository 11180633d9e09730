using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Npgsql;

namespace Raft.Tests.Infrastructure;

/// <summary>The collection of tests that share one PostgreSQL server.</summary>
[CollectionDefinition(Name)]
public sealed class PostgresGroup : ICollectionFixture<PostgresFixture>
{
    public const string Name = "postgres";
}

/// <summary>
/// A test that needs PostgreSQL. If PostgreSQL is not installed, the test is skipped with the reason; with CI=true it fails
/// instead, so a missing dependency never lets a build pass. RAFT_TEST_SKIP_POSTGRES=1 always skips it.
/// </summary>
public sealed class PostgresFactAttribute : FactAttribute
{
    public PostgresFactAttribute() => Skip = PostgresFixture.ReasonToSkip;
}

/// <summary>
/// Provides a PostgreSQL server: either the one in the connection string RAFT_TEST_POSTGRES, or a temporary cluster created
/// with the locally installed binaries. The temporary cluster has fsync enabled, listens on a free loopback port and is
/// deleted after the tests.
/// </summary>
public sealed class PostgresFixture : IDisposable
{
    // Under root, the script runs as the user postgres, because PostgreSQL refuses to run as root. The server runs until this
    // process closes the script's standard input, which also happens if this process is killed.
    private const string Script = """
        set -eu
        bin=$1 directory=$2 port=$3
        cd "$directory"
        "$bin/initdb" -D data -U postgres -A trust -E UTF8 --no-sync > log 2>&1
        start() {
            "$bin/postgres" -D data -k "$directory" -p "$port" -c listen_addresses=127.0.0.1 >> log 2>&1 &
            server=$!
        }
        stop() {
            kill -INT "$server"
            wait "$server" || true
        }
        start
        while read -r command; do "$command"; echo "$command"; done
        stop
        rm -rf data
        """;

    private readonly TemporaryDirectory? _directory;
    private readonly Process? _process;

    public PostgresFixture()
        : this(allowExternalServer: true)
    {
    }

    /// <summary>Starts a temporary PostgreSQL server, or uses an external one.</summary>
    /// <param name="allowExternalServer">Whether the external server in RAFT_TEST_POSTGRES may be used.</param>
    internal PostgresFixture(bool allowExternalServer)
    {
        if (ReasonToSkip is not null)
        {
            return;
        }

        if (allowExternalServer && Environment.GetEnvironmentVariable("RAFT_TEST_POSTGRES") is { Length: > 0 } external)
        {
            ConnectionString = external;
            return;
        }

        var binaries = Binaries() ?? throw new InvalidOperationException(Missing);
        _directory = new TemporaryDirectory();
        var port = FreePort();
        ConnectionString = $"Host=127.0.0.1;Port={port};Username=postgres;Database=postgres";
        var start = new ProcessStartInfo(Environment.IsPrivilegedProcess ? "runuser" : "bash")
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        if (Environment.IsPrivilegedProcess)
        {
            Run("chown", "postgres", _directory.Path);
            Array.ForEach(["-u", "postgres", "--", "bash"], start.ArgumentList.Add);
        }

        Array.ForEach(["-c", Script, "bash", binaries, _directory.Path, $"{port}"], start.ArgumentList.Add);
        _process = Process.Start(start)!;
        try
        {
            AwaitStart();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>The server's connection string, or an empty string if the tests are skipped.</summary>
    public string ConnectionString { get; } = string.Empty;

    internal static string? ReasonToSkip { get; } =
        Environment.GetEnvironmentVariable("RAFT_TEST_SKIP_POSTGRES") == "1" ? "RAFT_TEST_SKIP_POSTGRES=1"
        : Environment.GetEnvironmentVariable("RAFT_TEST_POSTGRES") is { Length: > 0 } || Binaries() is not null ? null
        : BuildServer.IsDetected ? null
        : Missing;

    private static string Missing =>
        "No PostgreSQL found below /usr/lib/postgresql: apt-get install postgresql, or name a server in RAFT_TEST_POSTGRES (a "
            + "connection string)";

    public void Dispose()
    {
        if (_process is not null)
        {
            NpgsqlConnection.ClearAllPools();
            _process.StandardInput.Close();
            if (!_process.WaitForExit(TimeSpan.FromSeconds(20)))
            {
                _process.Kill(entireProcessTree: true);
            }

            _process.Dispose();
        }

        _directory?.Dispose();
    }

    /// <summary>Creates an empty database, and returns its connection string.</summary>
    internal string CreateDatabase()
    {
        var name = "raft_" + Guid.NewGuid().ToString("N");
        using var connection = new NpgsqlConnection(ConnectionString);
        connection.Open();
        using var command = new NpgsqlCommand($"CREATE DATABASE {name}", connection);
        command.ExecuteNonQuery();
        return new NpgsqlConnectionStringBuilder(ConnectionString) { Database = name }.ConnectionString;
    }

    /// <summary>Stops the server, like <c>pg_ctl stop -m fast</c>. Supported only for the temporary cluster.</summary>
    internal void Stop() => Command("stop");

    /// <summary>Restarts the server on the same data and waits until it accepts connections.</summary>
    internal void Restart()
    {
        Command("start");
        AwaitStart();
    }

    /// <summary>Returns the process id of the temporary server.</summary>
    internal int ServerProcessId() => int.Parse(
        File.ReadLines(_directory!["data", "postmaster.pid"]).First(), System.Globalization.CultureInfo.InvariantCulture);

    private void Command(string command)
    {
        _process!.StandardInput.WriteLine(command);
        _process.StandardInput.Flush();
        Assert.Equal(command, _process.StandardOutput.ReadLine());
    }

    /// <summary>Returns the folder of PostgreSQL's programs, or null if it is not installed.</summary>
    internal static string? Binaries()
    {
        const string Root = "/usr/lib/postgresql";
        return Directory.Exists(Root)
            ? Directory.GetDirectories(Root)
                .Select(version => Path.Combine(version, "bin"))
                .Where(bin => File.Exists(Path.Combine(bin, "initdb")) && File.Exists(Path.Combine(bin, "postgres")))
                .OrderByDescending(bin => bin.Length).ThenByDescending(bin => bin, StringComparer.Ordinal)
                .FirstOrDefault()
            : null;
    }

    private static int FreePort()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private static void Run(string program, params string[] arguments)
    {
        using var process = Process.Start(program, arguments);
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
    }

    private void AwaitStart()
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                using var connection = new NpgsqlConnection(ConnectionString + ";Pooling=false");
                connection.Open();
                return;
            }
            catch (NpgsqlException error)
            {
                if (_process!.HasExited || clock.Elapsed > TimeSpan.FromSeconds(60))
                {
                    var log = _directory!["log"];
                    throw new InvalidOperationException(
                        "PostgreSQL did not start: " + (File.Exists(log) ? File.ReadAllText(log) : "it left no log"), error);
                }
            }

            Thread.Sleep(50);
        }
    }
}
