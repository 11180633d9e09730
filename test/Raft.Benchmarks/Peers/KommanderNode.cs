using System.Globalization;
using System.Net;
using Kommander;
using Kommander.Communication.Grpc;
using Kommander.Discovery;
using Kommander.Time;
using Kommander.WAL;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Peers;

/// <summary>
/// A process that runs one Kommander server over gRPC. It accepts the <see cref="BenchmarkNode"/> commands that a comparison
/// needs.
/// </summary>
internal sealed class KommanderNode
{
    // The ID of the only Raft group. Kommander keeps its own configuration in group 0.
    private const int GroupId = 1;

    // This limit is higher than any workload needs. With its default limits (2048 and 4096), Kommander would reject commands.
    private const int MaxOutstanding = 16 * 1024;

    private static readonly TimeSpan PauseWithoutLeader = TimeSpan.FromMilliseconds(20);

    private readonly RaftManager _raft;
    private long _count;

    private KommanderNode(RaftManager raft)
    {
        _raft = raft;
        raft.OnReplicationReceived += (_, _) =>
        {
            Volatile.Write(ref _count, _count + 1);
            return Task.FromResult(true);
        };
    }

    /// <summary>Runs the server. The arguments are the directory, the server's index, and the ports of all servers.</summary>
    public static async Task<int> RunAsync(string[] options)
    {
        var ports = options[2..].Select(Parse).ToArray();
        var port = ports[Parse(options[1])];
        var logger = NullLogger<IRaft>.Instance;
        using var raft = new RaftManager(
            Settings(port),
            new StaticDiscovery([.. ports.Where(other => other != port).Select(AddressOf)]),
            new RocksDbWAL(options[0], "log", logger, syncWrites: true),
            new GrpcCommunication(),
            new HybridLogicalClock(),
            logger);
        var node = new KommanderNode(raft);
        await using var listener = CreateWebHost(raft, port);
        await listener.StartAsync();
        await raft.JoinCluster();
        while (await Console.In.ReadLineAsync() is { } line && line != "quit")
        {
            Console.WriteLine(await node.HandleCommandAsync(line.Split(' ')));
        }

        return 0;
    }

    /// <summary>
    /// Returns Kommander's defaults, except that TLS is off and the limits allow many outstanding commands. By default, a
    /// server fsyncs entries before they count as replicated, and does not fsync again for the commit marker.
    /// </summary>
    private static RaftConfiguration Settings(int port) => new()
    {
        NodeId = port,
        Host = IPAddress.Loopback.ToString(),
        Port = port,
        InitialPartitions = 1,
        GrpcScheme = "http://",
        TransportSecurity = new RaftTransportSecurityOptions { RequireTls = false },
        MaxQueuedClientProposalsPerPartition = MaxOutstanding,
        MaxWalQueueDepthPerPartition = MaxOutstanding,

        // With the default of 10, Kommander treats followers as lagging as soon as more commands are outstanding, and resends
        // entries that they already have. 1024 outstanding commands took ten times as long.
        BackfillThreshold = MaxOutstanding,
    };

    private static RaftNode AddressOf(int port) =>
        new(string.Create(CultureInfo.InvariantCulture, $"{IPAddress.Loopback}:{port}"));

    private static WebApplication CreateWebHost(RaftManager raft, int port)
    {
        var builder = WebApplication.CreateSlimBuilder();

        // Standard output is reserved for command responses.
        builder.Logging.ClearProviders();
        builder.Services.AddSingleton<IRaft>(raft).AddKommanderGrpc();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(
            IPAddress.Loopback, port, static options => options.Protocols = HttpProtocols.Http2));
        var listener = builder.Build();
        listener.MapGrpcRaftRoutes();
        return listener;
    }

    private async Task<string> HandleCommandAsync(string[] command) => command switch
    {
        ["status"] => (await StatusAsync()).Encode(),
        ["mixed", var clients, var bytes, var reads, var warmUp, var seconds] =>
            (await AwaitingClients.RunAsync(
                Parse(clients),
                Parse(bytes),
                Parse(reads),
                Parse(warmUp),
                Parse(seconds),
                () => TryAsync(ReadAsync()),
                write => TryAsync(WriteAsync(write)))).Encode(),
        [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
        _ => $"unknown command {command[0]}",
    };

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private async Task<NodeStatus> StatusAsync() => new(
        await _raft.AmILeaderQuick(GroupId) ? "Leader" : "Follower",
        _raft.GetPartitionTerm(GroupId),
        _raft.GetCommitIndex(GroupId),
        Volatile.Read(ref _count),
        0,
        0);

    private static async Task<bool> TryAsync(Task<bool> request)
    {
        var succeeded = await request;
        if (!succeeded)
        {
            await Task.Delay(PauseWithoutLeader);
        }

        return succeeded;
    }

    private async Task<bool> ReadAsync()
    {
        // A leader that has just been acknowledged by a majority responds synchronously. Without yielding, the readers would
        // occupy all threads.
        await Task.Yield();
        var isConfirmed = await _raft.ConfirmLeadershipAsync(GroupId);
        _ = Volatile.Read(ref _count);
        return isConfirmed;
    }

    private async Task<bool> WriteAsync(byte[] command) =>
        (await _raft.ReplicateLogs(GroupId, "benchmark", command)).Success;
}
