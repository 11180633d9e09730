using System.Globalization;
using System.Net;
using System.Text.Json;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.Membership;
using Raft.Benchmarks.Failover;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Peers;

/// <summary>
/// A process that runs one DotNext.Net.Cluster server over TCP. It accepts the same commands as <see cref="BenchmarkNode"/>.
/// </summary>
internal sealed class DotNextNode
{
    private static readonly TimeSpan CommitTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PauseWithoutLeader = TimeSpan.FromMilliseconds(20);

    private readonly RaftCluster _cluster;
    private readonly DotNextCounter _counter;
    private readonly CommitProbe _probe;

    private DotNextNode(RaftCluster cluster, DotNextCounter counter)
    {
        _cluster = cluster;
        _counter = counter;
        _probe = new CommitProbe(TryCommitAsync);
    }

    private bool IsLeader => !_cluster.LeadershipToken.IsCancellationRequested;

    /// <summary>
    /// Runs the server. The arguments are the directory, the server's index, the bounds of the election timeout, and the
    /// ports of all servers.
    /// </summary>
    public static async Task<int> RunAsync(string[] options, bool sendsRecords)
    {
        var numbers = options[1..].Select(static text => int.Parse(text, CultureInfo.InvariantCulture)).ToArray();
        var servers = numbers[3..].Select(static port => new IPEndPoint(IPAddress.Loopback, port)).ToArray();
        var configuration = new RaftCluster.TcpConfiguration(servers[numbers[0]])
        {
            ColdStart = false,
            ConfigurationStorage = null!,
            LowerElectionTimeout = numbers[1],
            UpperElectionTimeout = numbers[2],
        };
        var members = ((InMemoryClusterConfigurationStorage<EndPoint>)configuration.ConfigurationStorage)
            .CreateInitialConfigurationBuilder();
        Array.ForEach(servers, server => members.Add(server));
        members.Build();

        var counter = new DotNextCounter(sendsRecords);
        await using var log = new DotNextLog(options[0], counter);
        await using var cluster = new RaftCluster(configuration) { AuditTrail = log };
        await cluster.StartAsync(CancellationToken.None);
        var node = new DotNextNode(cluster, counter);
        while (await Console.In.ReadLineAsync() is { } commandLine && commandLine != "quit")
        {
            Console.WriteLine(await node.HandleCommandAsync(commandLine.Split(' ')));
        }

        await cluster.StopAsync(CancellationToken.None);
        return 0;
    }

    private async Task<string> HandleCommandAsync(string[] command) => command switch
    {
        ["status"] => new NodeStatus(IsLeader ? "Leader" : "Follower", _cluster.Term, 0, _counter.Count, 0, 0).Encode(),
        ["mixed", var clients, var bytes, var reads, var warmUp, var seconds] =>
            (await AwaitingClients.RunAsync(
                Parse(clients),
                Parse(bytes),
                Parse(reads),
                Parse(warmUp),
                Parse(seconds),
                () => TryAsync(ReadAsync()),
                write => TryAsync(WriteAsync(write)))).Encode(),
        ["probe"] => _probe.Start(),
        ["probed"] => await _probe.FirstAsync(),
        [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
        _ => $"unknown command {command[0]}",
    };

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private async Task<bool> ReadAsync()
    {
        await _cluster.ApplyReadBarrierAsync(ReadBarrierType.Strong);
        _ = _counter.Count;
        return true;
    }

    private async Task<bool> WriteAsync(byte[] command)
    {
        await _cluster.ReplicateAsync(_counter.ReadsRecords ? JsonSerializer.SerializeToUtf8Bytes(Booking.Sample) : command);
        return true;
    }

    private async Task<bool> TryAsync(Task<bool> request)
    {
        try
        {
            return await request;
        }
        catch (Exception failure)
            when (failure is InvalidOperationException or OperationCanceledException or TimeoutException
                or QuorumUnreachableException)
        {
            if (!IsLeader)
            {
                await Task.Delay(PauseWithoutLeader);
            }

            return false;
        }
    }

    private async Task<bool> TryCommitAsync(byte[] command)
    {
        if (!IsLeader)
        {
            return false;
        }

        try
        {
            using var timeout = new CancellationTokenSource(CommitTimeout);
            await _cluster.ReplicateAsync(command, token: timeout.Token);
            return true;
        }
        catch (Exception failure)
            when (failure is InvalidOperationException or OperationCanceledException or TimeoutException
                or QuorumUnreachableException)
        {
            return false;
        }
    }
}
