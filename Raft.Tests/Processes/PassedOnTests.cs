using System.Diagnostics;
using System.Text.Json;

namespace Raft.Tests.Processes;

/// <summary>Tests writes that a follower forwards to a leader that dies before it responds.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class PassedOnTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Who_passed_a_write_on_to_a_leader_that_died_does_it_again_or_says_that_nobody_knows()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var follower = group.Hosts.First(host => host != leader).Client;
        using var begun = JsonDocument.Parse((await follower.AdministerAsync(HttpMethod.Post, "/sessions")).Text);
        var session = begun.RootElement.GetProperty("session").GetInt64();

        // Warm up: the first write is slowed by JIT compilation, and could otherwise be handled after the follower has
        // detected the leader's death.
        Assert.Equal(Known.Done, (await follower.PutAsync("first", "1")).Outcome);

        // The paused leader receives the writes, but does not process them.
        leader.Send(Signal.Stop);
        var clock = Stopwatch.StartNew();
        var plain = follower.PutAsync("plain", "1");
        var repeatable = follower.PutAsync("repeatable", "1", session: (session, 1));
        await Task.WhenAny(plain, repeatable, Task.Delay(TimeSpan.FromMilliseconds(200)));
        leader.Kill();

        var (unknown, done) = (await plain, await repeatable);
        group.Log($"responses after {clock.Elapsed}: {unknown}, {done}");

        // Check the text too, because an ordinary timeout (host.request-timeout) has the same status but a different message.
        Assert.Equal((504, Known.Unknown), (unknown.Status, unknown.Outcome));
        Assert.Contains($"was forwarded to leader {leader.Id}", unknown.Text, StringComparison.Ordinal);
        Assert.Equal(Known.Done, done.Outcome);
    }
}
