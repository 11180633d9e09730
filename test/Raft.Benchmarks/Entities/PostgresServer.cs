using System.Diagnostics;
using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// A temporary PostgreSQL server with default settings, including fsync. It stops when this process exits. Linux only.
/// </summary>
internal sealed class PostgresServer : IDisposable
{
    private const string Versions = "/usr/lib/postgresql";

    // Only the connection limit is raised, because Npgsql's pool alone may open 100 connections.
    private const string Script = """
        set -eu
        cd "$2"
        trap '"$1/pg_ctl" -D data -m immediate stop > /dev/null; rm -rf data log' EXIT
        if [ -z "$5" ]; then
            "$1/initdb" -D data -U postgres -A trust -E UTF8 > log
        else
            "$1/pg_basebackup" -D data -U postgres -h 127.0.0.1 -p "$5" --write-recovery-conf --checkpoint fast > log
        fi
        "$1/pg_ctl" -D data -l log -w -o "-k '' -p $3 -h 127.0.0.1 -N 200 $4" start > /dev/null
        head -1 data/postmaster.pid
        cat > /dev/null
        """;

    private readonly string _directory;
    private readonly Process _shell;
    private readonly string _serverId;
    private readonly int _port = ProcessGroup.FreePorts(1)[0];

    /// <summary>Creates a database, and starts its server.</summary>
    /// <param name="directory">The directory for its files, which is deleted on disposal.</param>
    /// <param name="settings">Additional options for <c>postgres</c>.</param>
    /// <param name="primary">The server to follow as a standby, or null.</param>
    public PostgresServer(string directory, string settings = "", PostgresServer? primary = null)
    {
        var version = (Directory.Exists(Versions) ? Directory.GetDirectories(Versions).Max() : null)
            ?? throw new UsageException($"PostgreSQL was not found in {Versions}: apt-get install postgresql");
        _directory = Directory.CreateDirectory(directory).FullName;
        string[] command =
            ["bash", "-c", Script, "bash", Path.Combine(version, "bin"), _directory, $"{_port}", settings, $"{primary?._port}"];
        if (Environment.IsPrivilegedProcess)
        {
            // PostgreSQL refuses to run as root.
            using var owner = Process.Start("chown", ["postgres", _directory]);
            owner.WaitForExit();
            command = ["runuser", "-u", "postgres", "--", .. command];
        }

        _shell = Process.Start(
            new ProcessStartInfo(command[0], command[1..]) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        _serverId = _shell.StandardOutput.ReadLine() ?? throw new IOException($"PostgreSQL did not start in {_directory}");
        ConnectionString = $"Host=127.0.0.1;Port={_port};Username=postgres;Database=postgres";
    }

    public string ConnectionString { get; }

    /// <summary>The CPU time of the server and all of its child processes, including those that have exited.</summary>
    public TimeSpan ProcessorTime => TimeSpan.FromMilliseconds(10 * Directory.GetDirectories("/proc").Sum(TicksOf));

    public void Dispose()
    {
        _shell.StandardInput.Close();
        _shell.WaitForExit();
        _shell.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private long TicksOf(string process)
    {
        try
        {
            // See proc(5): in /proc/PID/stat, the process name is followed by the state and the parent PID. The 12th to 15th
            // fields after the name are utime, stime, cutime and cstime.
            var id = Path.GetFileName(process);
            var fields = id.All(char.IsAsciiDigit) ? File.ReadAllText($"{process}/stat").Split(") ")[^1].Split(' ') : [];
            return fields is [_, var parent, ..] && (id == _serverId || parent == _serverId)
                ? fields[11..15].Sum(static ticks => long.Parse(ticks, CultureInfo.InvariantCulture))
                : 0;
        }
        catch (IOException)
        {
            // The process has just exited, and its time is now included in its parent's.
            return 0;
        }
    }
}
