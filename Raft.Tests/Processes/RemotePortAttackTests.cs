using System.Diagnostics;
using Raft.Actors.Protocol.Wire;
using Raft.Fuzz.Inputs;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests hosts, with and without TLS, against an attacker who knows all group, server and actor names. The attacker
/// cannot exhaust memory or flood the log.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class RemotePortAttackTests(ITestOutputHelper output)
{
    private const int MiB = 1024 * 1024;

    /// <summary>
    /// Akka.Remote's own timers fire within a second or two, and their messages must not be reported as an attack.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Healthy_group_logs_no_warnings_or_errors(bool tls)
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority, tls, size: 3);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < TimeSpan.FromSeconds(4);)
        {
            Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync("key", "value")).Outcome);
        }

        // Hosts start at different times, so their first connection attempts may fail, and the bootstrap may have to wait.
        foreach (var host in group.Hosts)
        {
            Assert.DoesNotContain(
                host.Output.Split('\n'),
                static line => line.Contains(" WARN ", StringComparison.Ordinal)
                    && !line.Contains(" Akka.Remote[", StringComparison.Ordinal)
                    && !line.Contains("cannot bootstrap the group yet", StringComparison.Ordinal));
            Assert.DoesNotContain(" ERROR ", host.Output, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Huge_sequence_numbers_large_frames_and_floods_fill_neither_memory_nor_the_log(bool tls)
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var group = NewGroup(directory, authority, tls, size: 1);
        await group.StartAsync();
        var host = await group.LeaderAsync();
        var port = group.AddressOf(host).Port!.Value;
        var path = group.Addresses[0] + "/user/raft-kv";
        await using (var connection = await RawConnection.OpenAsync(port, tls ? authority : null))
        {
            var status = AkkaFrame.Payload(RaftMessageSerializer.FixedIdentifier, "q.s", [1]);
            var large = new byte[7 * MiB];
            large.AsSpan().Fill((byte)'\u001b');
            for (var time = 0; time < 20; time++)
            {
                await connection.SendAsync(AkkaFrame.Message(path, path, status, sequence: 8_000_000_000 + (ulong)time));
                await connection.SendAsync(AkkaFrame.Field(1, AkkaFrame.Field(1, AkkaFrame.Fixed64(1, 8_000_000_000))));
                await connection.SendAsync(
                    AkkaFrame.Message(path, path, AkkaFrame.Payload(RaftMessageSerializer.FixedIdentifier, "q.a", large)));
            }

            foreach (var manifest in new[] { "p.ae", "p.hb", "q.a", "r.a", "f.nl", "p.unknown", "q.unknown" })
            {
                for (var time = 0; time < 3000; time++)
                {
                    var malformed = AkkaFrame.Payload(
                        RaftMessageSerializer.FixedIdentifier, manifest, [(byte)time, (byte)(time >> 8), 0xFF]);
                    await connection.SendAsync(AkkaFrame.Message(path, path, malformed));
                }
            }
        }

        await group.EventuallyAsync(
            async () => Assert.Equal(KnownOutcome.Done, (await host.Client.PutAsync("after", "it")).Outcome));
        using var process = Process.GetProcessById(host.ProcessId);
        output.WriteLine($"peak memory {process.PeakWorkingSet64 / MiB} MiB, {host.Output.Length} characters of log");
        Assert.InRange(process.PeakWorkingSet64, MiB, 768L * MiB);
        Assert.InRange(host.Output.Length, 1, 64 * 1024);
        Assert.DoesNotContain('\u001b', host.Output);
    }

    private HostGroup NewGroup(TemporaryDirectory directory, Certificates authority, bool tls, int size) =>
        tls ? HostGroup.WithTls(output, directory, authority, size) : new HostGroup(output, size: size);
}
