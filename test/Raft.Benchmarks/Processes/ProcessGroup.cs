using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace Raft.Benchmarks.Processes;

/// <summary>
/// A group of servers on the loopback address, each in its own process. The processes are killed and their files deleted when
/// the group is disposed or this process is terminated.
/// </summary>
internal abstract class ProcessGroup : IDisposable
{
    private static readonly TimeSpan ElectionDeadline = TimeSpan.FromSeconds(60);
    private static readonly HashSet<ProcessGroup> Alive = [];

    private readonly NodeProcess?[] _nodes;

    /// <summary>Creates the group without starting any server.</summary>
    /// <param name="directory">The directory for the servers' files, which is created now and deleted on disposal.</param>
    /// <param name="servers">The number of servers.</param>
    protected ProcessGroup(string directory, int servers)
    {
        Root = Directory.CreateDirectory(directory).FullName;
        _nodes = new NodeProcess?[servers];
        Ports = FreePorts(servers);
        lock (Alive)
        {
            Alive.Add(this);
        }
    }

    /// <summary>The executable of the host that was built with the benchmarks.</summary>
    public static string HostExecutable => ExecutableOf("Raft.Host");

    /// <summary>The benchmarks' own executable. The path of this process may instead be that of <c>dotnet</c>.</summary>
    public static string BenchmarkExecutable => ExecutableOf("Raft.Benchmarks");

    public int Count => _nodes.Length;

    public IEnumerable<NodeProcess> Running => _nodes.OfType<NodeProcess>();

    /// <summary>The total CPU time that the running processes have used so far.</summary>
    public virtual TimeSpan ProcessorTime =>
        Running.Aggregate(TimeSpan.Zero, static (sum, node) => sum + node.ProcessorTime);

    protected string Root { get; }

    /// <summary>The servers' ports, one each.</summary>
    protected int[] Ports { get; }

    public NodeProcess this[int index] =>
        _nodes[index] ?? throw new InvalidOperationException($"server n{index + 1} is not running");

    /// <summary>
    /// Registers signal handlers that dispose all remaining groups when this process receives SIGINT or SIGTERM.
    /// </summary>
    public static IDisposable DisposeAllOnSignal()
    {
        void OnSignal(PosixSignalContext context)
        {
            lock (Alive)
            {
                foreach (var group in Alive.ToArray())
                {
                    group.Dispose();
                }

                Environment.Exit(128 + (context.Signal == PosixSignal.SIGINT ? 2 : 15));
            }
        }

        var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        return new Registrations(interrupt, terminate);
    }

    /// <summary>Runs one of <c>raftctl</c>'s commands, which the host has too, and throws if it fails.</summary>
    public static void RunHostCommand(params string[] arguments) => RunCommand(HostExecutable, arguments);

    /// <summary>Runs a program, and throws if it fails.</summary>
    public static void RunCommand(string executable, string[] arguments, int expectedExitCode = 0)
    {
        using var process = Process.Start(new ProcessStartInfo(executable, arguments) { RedirectStandardOutput = true })!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        if (process.ExitCode != expectedExitCode)
        {
            throw new InvalidOperationException($"'{string.Join(' ', arguments)}' exited with {process.ExitCode}: {output}");
        }
    }

    public string DirectoryOf(int index) => Path.Combine(Root, $"n{index + 1}");

    public NodeProcess Start(int index) => _nodes[index] = new NodeProcess(CommandOf(index));

    public void StartAll()
    {
        for (var i = 0; i < _nodes.Length; i++)
        {
            Start(i);
        }
    }

    /// <summary>Shuts a server down gracefully and keeps its files.</summary>
    public async Task StopAsync(int index)
    {
        await this[index].QuitAsync();
        RemoveProcess(index);
    }

    /// <summary>Kills a server's process abruptly (SIGKILL) if it runs, and keeps its files.</summary>
    public void Kill(int index)
    {
        if (_nodes[index] is not null)
        {
            RemoveProcess(index);
        }
    }

    public int IndexOf(NodeProcess node) => Array.IndexOf(_nodes, node);

    public async Task<NodeProcess> LeaderAsync()
    {
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < ElectionDeadline)
        {
            foreach (var node in Running)
            {
                if ((await node.StatusAsync()).Role == "Leader")
                {
                    return node;
                }
            }

            await Task.Delay(20);
        }

        throw new TimeoutException("no server became the leader within a minute");
    }

    public void Dispose()
    {
        lock (Alive)
        {
            if (!Alive.Remove(this))
            {
                return;
            }

            foreach (var node in Running)
            {
                node.Dispose();
            }

            OnKilled();
            Directory.Delete(Root, recursive: true);
        }
    }

    /// <summary>Returns the executable and the arguments of a server's process.</summary>
    protected abstract string[] CommandOf(int index);

    /// <summary>Stops anything else that uses the group's files, before disposal deletes them.</summary>
    protected virtual void OnKilled()
    {
    }

    public static int[] FreePorts(int count)
    {
        var listeners = Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)).ToArray();
        foreach (var listener in listeners)
        {
            listener.Start();
        }

        int[] ports = [.. listeners.Select(static listener => ((IPEndPoint)listener.LocalEndpoint).Port)];
        foreach (var listener in listeners)
        {
            listener.Dispose();
        }

        return ports;
    }

    private static string ExecutableOf(string name) =>
        Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? $"{name}.exe" : name);

    private void RemoveProcess(int index)
    {
        this[index].Dispose();
        _nodes[index] = null;
    }

    private sealed class Registrations(params IDisposable[] all) : IDisposable
    {
        public void Dispose() => Array.ForEach(all, static registration => registration.Dispose());
    }
}
