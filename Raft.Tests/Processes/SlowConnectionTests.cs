using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Raft.Fuzz.Inputs;

namespace Raft.Tests.Processes;

/// <summary>Tests that thousands of idle or slow connections to the leader do not affect the group.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class SlowConnectionTests(ITestOutputHelper output)
{
    private const int ClientCount = 10_000;
    private const long MiB = 1024 * 1024;

    /// <summary>The memory limit stated in docs/internals/threat-model.md.</summary>
    private const long MaxMemory = 768 * MiB;

    private static readonly TimeSpan AttackDuration = TimeSpan.FromSeconds(15);

    [Fact]
    public async Task Ten_thousand_slow_connections_cause_no_election_and_use_bounded_memory()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts, writers: 1, listers: 0);
        await load.ProgressAsync(group);
        var leader = await group.LeaderAsync();
        var term = (await leader.Client.StatusAsync())!.Term;
        load.ResetGaps();
        var clients = new List<SlowClient>();
        try
        {
            for (var number = 0; number < ClientCount; number++)
            {
                clients.Add(await SlowClient.ConnectAsync(group.AddressOf(leader).Port!.Value, (SlowClientBehavior)(number % 4)));
            }

            group.Log($"opened {ClientCount} connections");
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < AttackDuration; await Task.Delay(TimeSpan.FromSeconds(1)))
            {
                clients.ForEach(static client => client.Trickle());
            }

            await load.ProgressAsync(group);
            Assert.Same(leader, await group.LeaderAsync());
            Assert.All(
                await Task.WhenAll(group.Hosts.Select(static host => host.Client.StatusAsync())),
                view => Assert.Equal(term, view!.Term));
            using var process = Process.GetProcessById(leader.ProcessId);
            group.Log(
                $"peak memory {process.PeakWorkingSet64 / MiB} MiB, {process.Threads.Count} threads, {leader.Output.Length} "
                + $"characters of log; longest write gap {load.LongestGap().TotalMilliseconds:F0} ms; {load}");
            Assert.InRange(process.PeakWorkingSet64, MiB, MaxMemory);
            Assert.InRange(leader.Output.Length, 1, 64 * 1024);
        }
        finally
        {
            clients.ForEach(static client => client.Dispose());
        }
    }

    private enum SlowClientBehavior
    {
        Silent,
        Trickles,
        SendsFrameHeader,
        SendsFrameHeaderAfterHandshake,
    }

    private sealed class SlowClient(Socket socket, SlowClientBehavior behavior) : IDisposable
    {
        // The header of a 128,000-byte frame, which is within the host's maximum-frame-size, and its first byte.
        private static readonly byte[] FrameStart = [.. BitConverter.GetBytes(128_000), 1];

        public static async Task<SlowClient> ConnectAsync(int port, SlowClientBehavior behavior)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = true };
            await socket.ConnectAsync(IPAddress.Loopback, port);
            var client = new SlowClient(socket, behavior);
            if (behavior == SlowClientBehavior.SendsFrameHeaderAfterHandshake)
            {
                client.Send(AkkaFrame.WithLength(AkkaFrame.Associate("stranger", "127.0.0.1", 1, 7)));
            }

            if (behavior == SlowClientBehavior.SendsFrameHeader)
            {
                client.Send(FrameStart);
            }

            return client;
        }

        public void Trickle()
        {
            if (behavior == SlowClientBehavior.Trickles)
            {
                Send([0]);
            }
            else if (behavior == SlowClientBehavior.SendsFrameHeaderAfterHandshake)
            {
                Send(FrameStart);
            }
        }

        public void Dispose() => socket.Dispose();

        private void Send(byte[] bytes)
        {
            try
            {
                socket.Send(bytes);
            }
            catch (SocketException)
            {
                // The host has closed the connection, which it is allowed to do.
            }
        }
    }
}
