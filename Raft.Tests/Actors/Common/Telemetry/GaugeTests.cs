using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Common.Telemetry;

/// <summary>Tests the gauges, which report the state of running servers without sending them messages.</summary>
public sealed class GaugeTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private const string Group = "gauges";

    [Fact]
    public async Task Leader_reports_follower_lag_and_a_stopped_server_reports_no_gauges()
    {
        using var recorder = new MetricsRecorder(static measured => measured.Tags["group"] == Group);
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "one");
        await AwaitAllApplied("one");
        var stopped = Servers.First(server => server != leader);
        await StopAsync(stopped);
        await Apply(leader, "two");

        await Eventually(() =>
        {
            Assert.Equal(1, Read("raft.is_leader", leader.Id.Value));
            Assert.Equal(1, Read("raft.follower.lag", leader.Id.Value, stopped.Id.Value));
            Assert.True(Read("raft.follower.last_contact", leader.Id.Value, stopped.Id.Value) > 0);
            Assert.Equal(3, Read("raft.voters.configured", leader.Id.Value));
            Assert.Equal(2, Read("raft.voters.reachable", leader.Id.Value));
            Assert.True(Read("raft.log.cache.size", leader.Id.Value) > 0);
            return Task.CompletedTask;
        });
        Assert.DoesNotContain(recorder.ReadGauges(), measured => measured.Tags["server"] == stopped.Id.Value);
        Assert.All(Servers, server => Assert.Equal(1, Read("raft.has_leader", server.Id.Value)));

        double? Read(string name, string server, string? peer = null) => recorder.ReadGauges().SingleOrDefault(measured =>
            measured.Name == name && measured.Tags["server"] == server && measured.Tags.GetValueOrDefault("peer") == peer)?.Value;
    }

    private protected override RaftSettings SettingsOf(int number, int size) =>
        base.SettingsOf(number, size) with { Group = Group };
}
