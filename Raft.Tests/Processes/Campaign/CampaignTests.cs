using System.Diagnostics;
using System.Globalization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Campaign;

/// <summary>A timed campaign of random faults on real hosts (docs/internals/testing.md, Campaigns).</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class CampaignTests(ITestOutputHelper output)
{
    private const string Settings = """
        raft.reads.lease = on
        raft.snapshots { interval = 2s, threshold-entries = 500 }

        """;

    private static readonly ImmutableArray<string> Faults =
        ["kill", "stop", "pause", "cut", "deaf", "mute", "reset", "transfer", "kill all"];

    [RootFact]
    public async Task Random_faults_leave_a_linearizable_history()
    {
        var seconds = Environment.GetEnvironmentVariable("RAFT_TEST_CAMPAIGN_SECONDS") ?? "0";
        var duration = TimeSpan.FromSeconds(int.Parse(seconds, CultureInfo.InvariantCulture));
        using var network = new NamespaceNetwork();
        using var group = new HostGroup(output, network, Settings);
        await group.StartAsync();
        var load = new CampaignLoad(group.Hosts);
        try
        {
            await InjectFaultsAsync(network, group, load, duration);
        }
        finally
        {
            await load.DisposeAsync();
            if (Environment.GetEnvironmentVariable("RAFT_TEST_CAMPAIGN_HISTORY") is { } path)
            {
                await File.WriteAllLinesAsync(path, load.History.Select(static one => one.ToString()));
            }
        }

        var counts = load.History.CountBy(static one => $"{one.Kind} {one.Outcome}").OrderBy(static count => count.Key);
        group.Log(string.Join(", ", counts.Select(static count => $"{count.Key} {count.Value}")));
        var violations = HistoryJudge.FindViolations(load.History).ToList();
        Assert.True(violations.Count == 0, $"{violations.Count} violations:\n{string.Join('\n', violations.Take(5))}");
    }

    private static async Task InjectFaultsAsync(NamespaceNetwork network, HostGroup group, CampaignLoad load, TimeSpan duration)
    {
        var random = new Random(TestSeed.Value);
        var remaining = new Queue<string>();
        await AwaitAllClientsAsync(group, load);
        var clock = Stopwatch.StartNew();
        for (var injected = 0; injected < Faults.Length || clock.Elapsed < duration; injected++)
        {
            // Each round has every fault once, and even the shortest campaign completes the first, against the leader.
            remaining = remaining.Count > 0 ? remaining : new(Faults.OrderBy(_ => random.Next()));
            var fault = remaining.Dequeue();
            var leader = await group.LeaderAsync();
            var victim = injected < Faults.Length || random.Next(4) > 0 ? leader : CampaignLoad.Pick(random, group.Hosts);
            var call = load.Now;
            await InjectAsync(fault, victim, network, group, TimeSpan.FromMilliseconds(random.Next(300, 3000)));
            load.History.Enqueue(new(EventKind.Fault, "nemesis", victim.Id, call, load.Now) { Value = fault });
            await AwaitAllClientsAsync(group, load);
        }
    }

    private static async Task InjectAsync(
        string fault, HostProcess victim, NamespaceNetwork network, HostGroup group, TimeSpan duration)
    {
        var number = int.Parse(victim.Id[1..], CultureInfo.InvariantCulture);
        var others = Enumerable.Range(1, network.Size).Where(other => other != number).ToList();
        switch (fault)
        {
            case "kill":
                victim.Kill();
                break;
            case "kill all":
                group.Hosts.ToList().ForEach(static host => host.Kill());
                break;
            case "stop":
                Assert.Equal(0, await victim.TerminateAsync());
                break;
            case "pause":
                victim.Send(Signal.Stop);
                break;
            case "cut":
                network.Cut(number);
                break;
            case "deaf":
                others.ForEach(other => network.Cut(other, number));
                break;
            case "mute":
                others.ForEach(other => network.Cut(number, other));
                break;
            case "reset":
                network.Refuse(others, number);
                break;
            case "transfer":
                await victim.Client.AdministerAsync(HttpMethod.Post, "/leader");
                break;
        }

        await Task.Delay(duration);
        network.Heal();
        if (fault == "pause")
        {
            victim.Send(Signal.Continue);
        }

        foreach (var host in group.Hosts.Where(static host => !host.IsRunning))
        {
            Assert.True(fault == "kill all" || (fault is "kill" or "stop" && host == victim), $"{host.Id} exited by itself");
            host.Start();
        }
    }

    /// <summary>Waits until every server has served every kind of request again, and every watcher gets new changes.</summary>
    private static async Task AwaitAllClientsAsync(HostGroup group, CampaignLoad load)
    {
        var since = load.Now;
        var known = load.History.Count;
        List<string> expected =
        [
            .. group.Hosts.Select(static host => $"watcher-{host.Id}"),
            .. group.Hosts.SelectMany(
                static host => CampaignLoad.Consistencies.Keys.Append(EventKind.Write).Select(kind => $"{kind} at {host.Id}")),
        ];
        await group.EventuallyAsync(() =>
        {
            var done = load.History.Skip(known).Where(static one => one.Outcome == KnownOutcome.Done).ToList();
            var firstVersion = done.Find(one => one.Kind == EventKind.Write && one.Call > since)?.Version;
            var served = done.Where(one => one.Kind == EventKind.Change ? one.Version >= firstVersion : one.Call > since)
                .Select(static one => one.Kind == EventKind.Change ? one.Client : $"{one.Kind} at {one.Server}");
            Assert.Empty(expected.Except(served));
            return Task.CompletedTask;
        });
    }
}
