using System.Diagnostics;
using System.Text.Json;

namespace Raft.Tests.Processes;

/// <summary>Tests writes that a follower forwards to a leader that dies before it responds.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ForwardedWriteTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Write_forwarded_to_a_dead_leader_is_retried_in_a_session_and_otherwise_reported_unknown()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var follower = group.Hosts.First(host => host != leader).Client;
        using var opened = JsonDocument.Parse((await follower.AdministerAsync(HttpMethod.Post, "/sessions")).Text);
        var session = opened.RootElement.GetProperty("session").GetInt64();

        // Warm up: the first write is slowed by JIT compilation, and could otherwise be handled after the follower has
        // detected the leader's death.
        Assert.Equal(KnownOutcome.Done, (await follower.PutAsync("first", "1")).Outcome);

        // The paused leader receives the writes, but does not process them.
        leader.Send(Signal.Stop);
        var clock = Stopwatch.StartNew();
        var plain = follower.PutAsync("plain", "1");
        var inSession = follower.PutAsync("repeatable", "1", session: (session, 1));
        await Task.WhenAny(plain, inSession, Task.Delay(TimeSpan.FromMilliseconds(200)));
        leader.Kill();

        var (unknown, done) = (await plain, await inSession);
        group.Log($"responses after {clock.Elapsed}: {unknown}, {done}");

        // Check the text too, because an ordinary timeout (host.request-timeout) has the same status but a different message.
        Assert.Equal((504, KnownOutcome.Unknown), (unknown.Status, unknown.Outcome));
        Assert.Contains($"was forwarded to leader {leader.Id}", unknown.Text, StringComparison.Ordinal);
        Assert.Equal(KnownOutcome.Done, done.Outcome);
    }
}
