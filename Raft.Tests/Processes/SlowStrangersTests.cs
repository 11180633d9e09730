using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Raft.Fuzz.Inputs;

namespace Raft.Tests.Processes;

/// <summary>Tests that thousands of idle or slow connections to the leader do not affect the group.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class SlowStrangersTests(ITestOutputHelper output)
{
    private const int Strangers = 10_000;
    private const long MiB = 1024 * 1024;

    /// <summary>The memory limit stated in docs/threat-model.md.</summary>
    private const long MaxMemory = 768 * MiB;

    private static readonly TimeSpan Siege = TimeSpan.FromSeconds(15);

    [Fact]
    public async Task Ten_thousand_slow_connections_cost_neither_an_election_nor_memory()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts, writers: 1, listers: 0);
        await load.ProgressAsync(group);
        var leader = await group.LeaderAsync();
        var term = (await leader.Client.StatusAsync())!.Term;
        load.ForgetGaps();
        var strangers = new List<Stranger>();
        try
        {
            for (var number = 0; number < Strangers; number++)
            {
                strangers.Add(await Stranger.ConnectAsync(group.AddressOf(leader).Port!.Value, (Manner)(number % 4)));
            }

            group.Log($"opened {Strangers} connections");
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < Siege; await Task.Delay(TimeSpan.FromSeconds(1)))
            {
                strangers.ForEach(static stranger => stranger.Trickle());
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
            strangers.ForEach(static stranger => stranger.Dispose());
        }
    }

    private enum Manner
    {
        Silent,
        Trickles,
        Announces,
        AnnouncesAfterTheHandshake,
    }

    private sealed class Stranger(Socket socket, Manner manner) : IDisposable
    {
        // The header of a 128,000-byte frame, which is within the host's maximum-frame-size, and its first byte.
        private static readonly byte[] Announcement = [.. BitConverter.GetBytes(128_000), 1];

        public static async Task<Stranger> ConnectAsync(int port, Manner manner)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = true };
            await socket.ConnectAsync(IPAddress.Loopback, port);
            var stranger = new Stranger(socket, manner);
            if (manner == Manner.AnnouncesAfterTheHandshake)
            {
                stranger.Say(AkkaFrame.WithLength(AkkaFrame.Associate("stranger", "127.0.0.1", 1, 7)));
            }

            if (manner == Manner.Announces)
            {
                stranger.Say(Announcement);
            }

            return stranger;
        }

        public void Trickle()
        {
            if (manner == Manner.Trickles)
            {
                Say([0]);
            }
            else if (manner == Manner.AnnouncesAfterTheHandshake)
            {
                Say(Announcement);
            }
        }

        public void Dispose() => socket.Dispose();

        private void Say(byte[] bytes)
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
