using System.ComponentModel;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Marks a test that injects real network or disk faults, and so needs root on Linux with iproute2, nftables and util-linux.
/// Without them the test is skipped with the reason. On Linux with CI=true it fails instead, so that a missing tool cannot
/// let a build pass.
/// </summary>
public sealed class RootFactAttribute : FactAttribute
{
    private static readonly string? SkipReason = Examine();

    public RootFactAttribute() => Skip = SkipReason;

    private static string? Examine()
    {
        if (BuildServer.IsDetected && OperatingSystem.IsLinux())
        {
            return null;
        }

        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            return "requires root on Linux";
        }

        try
        {
            Spawner.Run(
                "unshare", "--net", "--mount", "sh", "-c", "ip link show lo && nft list tables && mount -t tmpfs tmpfs /mnt");
            return null;
        }
        catch (Exception failure) when (failure is Win32Exception or InvalidOperationException)
        {
            return "requires ip, nft, unshare and mount (apt-get install iproute2 nftables util-linux): " + failure.Message;
        }
    }
}

/// <summary>
/// An anonymous network namespace. A holder process keeps it alive, and it disappears when the last process in it exits.
/// </summary>
internal sealed class NetworkNamespace : IDisposable
{
    private const int NetworkFlag = 0x40000000;
    private readonly Process _holder;

    public NetworkNamespace()
    {
        var start = new ProcessStartInfo(
            "unshare", ["--net", "sh", "-c", "ip link set lo up && echo ready && exec sleep infinity"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        _holder = Spawner.Start(start);
        if (_holder.StandardOutput.ReadLine() != "ready")
        {
            var error = _holder.StandardError.ReadToEnd();
            Dispose();
            throw new InvalidOperationException("failed to create a network namespace: " + error);
        }
    }

    public int HolderId => _holder.Id;

    /// <summary>The prefix that runs a command in this namespace.</summary>
    public ImmutableArray<string> Wrapper => ["nsenter", $"--net=/proc/{HolderId}/ns/net", "--"];

    public string Run(params string[] command) => Spawner.Run("nsenter", [.. Wrapper.Skip(1), .. command]);

    /// <summary>
    /// Creates a socket in this namespace. A socket stays in the namespace where it was created, whichever thread uses it, so
    /// a short-lived thread enters the namespace and creates it.
    /// </summary>
    public Socket CreateSocket()
    {
        Socket? socket = null;
        Exception? failure = null;
        var thread = new Thread(() =>
        {
            try
            {
                using var handle = File.OpenHandle($"/proc/{HolderId}/ns/net");
                if (setns(handle, NetworkFlag) != 0)
                {
                    throw new Win32Exception(Marshal.GetLastPInvokeError(), "setns");
                }

                socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            }
            catch (Exception exception)
            {
                failure = exception;
            }
        });
        thread.Start();
        thread.Join();
        return socket ?? throw new IOException("failed to create a socket in the network namespace", failure);
    }

    public void Dispose()
    {
        _holder.Kill();
        _holder.WaitForExit();
        _holder.Dispose();
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int setns(SafeFileHandle handle, int kind);
}

/// <summary>
/// A bridged network of hosts 10.77.0.11, .12, …, with each host and the bridge in its own network namespace. Network
/// partitions are real: packets are dropped, and no connection is closed. HTTP uses each host's loopback interface, which
/// network partitions do not affect.
/// </summary>
internal sealed class NamespaceNetwork : IDisposable
{
    private readonly NetworkNamespace _switch = new();
    private readonly List<NetworkNamespace> _hosts = [];
    private readonly List<NetworkNamespace> _refusing = [];

    public NamespaceNetwork(int size = 3)
    {
        _switch.Run("ip", "link", "add", "br0", "type", "bridge");
        _switch.Run("ip", "link", "set", "br0", "up");
        _switch.Run("nft", "add table bridge chaos; add chain bridge chaos forward { type filter hook forward priority 0; }");
        for (var number = 1; number <= size; number++)
        {
            var host = new NetworkNamespace();
            _hosts.Add(host);
            _switch.Run("ip", "link", "add", $"v{number}", "type", "veth", "peer", "name", "eth0", "netns", $"{host.HolderId}");
            _switch.Run("ip", "link", "set", $"v{number}", "master", "br0", "up");
            host.Run("ip", "addr", "add", $"{Address(number)}/24", "dev", "eth0");
            host.Run("ip", "link", "set", "eth0", "up");
        }
    }

    public int Size => _hosts.Count;

    public NetworkNamespace this[int number] => _hosts[number - 1];

    public static string Address(int number) => $"10.77.0.{10 + number}";

    /// <summary>Disconnects a host by taking its link down.</summary>
    public void Cut(int number) => _switch.Run("ip", "link", "set", $"v{number}", "down");

    /// <summary>Drops the packets from one host to another, leaving the reverse direction intact.</summary>
    public void Cut(int from, int to) =>
        _switch.Run("nft", $"add rule bridge chaos forward ip saddr {Address(from)} ip daddr {Address(to)} drop");

    /// <summary>
    /// Resets and refuses the connections of some hosts to another, as if its process had died. That host is told nothing.
    /// </summary>
    public void Refuse(IEnumerable<int> from, int to)
    {
        var rules = "add table ip refusals; add chain ip refusals output { type filter hook output priority 0; }; "
            + $"add rule ip refusals output ip daddr {Address(to)} meta l4proto tcp reject with tcp reset";
        _refusing.AddRange(from.Select(number => this[number]));
        Parallel.ForEach(_refusing, host => host.Run("nft", rules));
    }

    public void Heal()
    {
        _refusing.ForEach(static host => host.Run("nft", "delete table ip refusals"));
        _refusing.Clear();
        _switch.Run("nft", "flush chain bridge chaos forward");
        for (var number = 1; number <= Size; number++)
        {
            _switch.Run("ip", "link", "set", $"v{number}", "up");
        }
    }

    public void Dispose()
    {
        _hosts.ForEach(static host => host.Dispose());
        _switch.Dispose();
    }
}
