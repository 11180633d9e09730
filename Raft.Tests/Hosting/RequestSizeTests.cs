using Microsoft.Extensions.Configuration;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests that a caller meets the same size limits in the server's process and in another.</summary>
public sealed class RequestSizeTests
{
    private const int MiB = 1024 * 1024;

    [Theory]
    [InlineData(null, 7 * MiB, 9 * MiB)]
    [InlineData("1MiB", MiB / 2, 2 * MiB)]
    [Trait("Category", LongTest.Category)]
    public async Task Result_arrives_or_is_refused_by_its_size_in_every_process(string? frame, int fitting, int tooLarge)
    {
        using var directory = new TemporaryDirectory();
        var ports = HostGroup.FreePorts(2);
        await using var server = Start(0);
        await using var other = Start(1);

        foreach (var client in new[] { other.GetClient("pages"), server.GetClient("pages") })
        {
            Assert.Equal(fitting, ((Page)(await client.ReadAsync(fitting)).Result!).Text.Length);
            Assert.Equal(fitting, ((Page)(await client.ApplyAsync(fitting)).Result!).Text.Length);
            foreach (var size in new[] { tooLarge, -tooLarge, 17 * MiB })
            {
                await AssertTooLargeAsync(client.ReadAsync(size), Math.Abs(size), RaftOutcome.NotDone);
                await AssertTooLargeAsync(client.ApplyAsync(size), Math.Abs(size), RaftOutcome.Done);
            }

            foreach (var size in new[] { 100_000, 10 * MiB })
            {
                await AssertTooLargeAsync(client.ReadAsync(new Page(new string('x', size))), size, RaftOutcome.NotDone);
                await AssertTooLargeAsync(client.ReadAsync(new byte[size]), size, RaftOutcome.NotDone);
            }

            var response = await client.Actor.Ask<RaftFailure>(new Apply(new Page(new string('x', 10 * MiB))));
            Assert.Matches(@"has 10485\d{3} bytes", response.Message);
        }

        RaftRuntime Start(int process)
        {
            var settings = new Dictionary<string, string?>
            {
                ["Raft:Servers"] = $"n1@127.0.0.1:{ports[0]}",
                ["Raft:Address"] = $"127.0.0.1:{ports[process]}",
                [process == 0 ? "Raft:ServerId" : "Raft:ClientOnly"] = process == 0 ? "n1" : "true",
                ["Raft:Storage:Directory"] = directory["data"],
                ["Raft:Types:0"] = typeof(Page).AssemblyQualifiedName,
            };
            var hocon = frame is null ? string.Empty : $"akka.remote.dot-netty.tcp.maximum-frame-size = {frame}";

            // A large result is not retained, so a command must not be retried only because the machine is busy.
            var timeout = TimeSpan.FromSeconds(30);
            return RaftRuntime.Start(
                raft => raft.AddHocon($"akka {{ loglevel = OFF, stdout-loglevel = OFF }}\n{hocon}")
                    .ConfigureClients(client => client with { Timeout = timeout, AttemptTimeout = timeout })
                    .AddGroup<Printer>("pages"),
                new ConfigurationBuilder().AddInMemoryCollection(settings).Build());
        }
    }

    private static async Task AssertTooLargeAsync(Task request, int size, RaftOutcome outcome)
    {
        var failure = Assert.IsType<TooLarge>((await Assert.ThrowsAsync<RaftRequestException>(() => request)).Failure);
        Assert.InRange(failure.Size, size, size + 100);
        Assert.Equal(outcome, failure.Outcome);
    }

    public sealed record Page(string Text);

    /// <summary>Responds to a number with an object of that size, or with bytes if it is negative.</summary>
    private sealed class Printer : IStateMachine
    {
        public object? Apply(in Command command) => Query(command.Value!);

        public object? Query(object query) => (int)query < 0 ? new byte[-(int)query] : new Page(new string('x', (int)query));

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(static _ => { });

        public IStateMachineRestore BeginRestore() => throw new NotSupportedException();
    }
}
