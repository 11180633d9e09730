using Raft.Actors.Discovery;
using Raft.Actors.Transport.Peers;

namespace Raft.Tests.Actors.Discovery;

public sealed class BootstrapPlanTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static string Address(int number) => $"akka.tcp://raft@10.0.0.{number}:4053";

    private static DiscoveredServer Discovered(int number, int expect = 3) =>
        new(new ServerId($"n{number}"), Address(number), Second, IsEmpty: true, Configuration.Empty) { BootstrapExpect = expect };

    private static ClusterView View(params int[] members) =>
        new(Address(members[0]), [.. members.Select(static number => new ClusterMember(Address(number), true))]);

    [Fact]
    public void Expected_number_of_empty_servers_bootstraps_with_the_first_as_coordinator()
    {
        var plan = BootstrapPlan.Create(3, View(2, 3, 1), [Discovered(3), Discovered(1), Discovered(2)]);
        Assert.Equal(
            new Configuration(
                [.. new[] { 1, 2, 3 }.Select(static number => new Server(new ServerId($"n{number}"), Address(number)))]),
            plan.Configuration);
        Assert.Equal(new ServerId("n1"), plan.Coordinator);

        // A server without bootstrap-expect waits to be added, and does not block the bootstrap.
        Assert.Equal(
            plan.Configuration,
            BootstrapPlan.Create(3, View(1, 2, 3, 4), [Discovered(1), Discovered(2), Discovered(3), Discovered(4, expect: 0)])
                .Configuration);
    }

    [Fact]
    public void Bootstrap_waits_and_reports_the_reason_for_any_unsuitable_cluster_view()
    {
        AssertWaits("exactly 3", View(1, 2), Discovered(1), Discovered(2));
        AssertWaits("exactly 3", View(1, 2, 3, 4), Discovered(1), Discovered(2), Discovered(3), Discovered(4));
        AssertWaits("to identify itself", View(1, 2, 3, 4), Discovered(1), Discovered(2), Discovered(3));
        AssertWaits("has state", View(1, 2, 3), Discovered(1), Discovered(2), Discovered(3) with { IsEmpty = false });
        AssertWaits(
            "has state", View(1, 2, 3, 4), Discovered(1), Discovered(2), Discovered(3),
            Discovered(4, 0) with { IsEmpty = false });
        AssertWaits("agreement on the group's size", View(1, 2, 3), Discovered(1), Discovered(2), Discovered(3, expect: 5));
        AssertWaits(
            "duplicate server id", View(1, 2, 3), Discovered(1), Discovered(2), Discovered(3) with { Id = new ServerId("n1") });

        var view = View(1, 2, 3, 4);
        AssertWaits(
            "to identify itself",
            view with { Members = view.Members.SetItem(3, new ClusterMember(Address(4), IsReachable: false)) },
            Discovered(1),
            Discovered(2),
            Discovered(3),
            Discovered(4, 0));
    }

    [Fact]
    public void Server_stays_discovered_only_while_it_is_reachable_and_responding()
    {
        var discovered = new DiscoveredServers(3 * Second);
        var view = View(1, 2);
        var description = new ServerDescription(new ServerId("n2"), Address(2), 3, true, Configuration.Empty);
        discovered.Add(description, view, 10 * Second);
        discovered.Add(description with { Address = Address(9) }, view, 10 * Second);
        discovered.Add(description with { IsEmpty = false }, view, 12 * Second);
        discovered.Update(view, 13 * Second);
        var seen = Assert.Single(discovered.GetVisible(13 * Second));
        Assert.Equal((3 * Second, false), (seen.SeenFor, seen.IsEmpty));

        // A different server at the same address resets SeenFor, and a silent or unreachable server is dropped.
        discovered.Add(description with { ServerId = new ServerId("n5") }, view, 14 * Second);
        Assert.Equal(TimeSpan.Zero, Assert.Single(discovered.GetVisible(14 * Second)).SeenFor);
        discovered.Update(view, 18 * Second);
        Assert.Empty(discovered.GetVisible(18 * Second));
        discovered.Add(description, view, 19 * Second);
        discovered.Update(view with { Members = [new ClusterMember(Address(2), false)] }, 19 * Second);
        Assert.Empty(discovered.GetVisible(19 * Second));
    }

    [Fact]
    public void Unreachable_member_is_superseded_only_if_its_server_appears_at_another_address()
    {
        var discovered = new DiscoveredServers(3 * Second);
        var description = new ServerDescription(new ServerId("n2"), Address(2), 3, true, Configuration.Empty);
        discovered.Add(description, View(1, 2, 3), Second);
        ImmutableArray<ClusterMember> members = [new(Address(1), true), new(Address(2), false), new(Address(3), true)];
        var cutOff = View(1) with { Members = members };
        discovered.Update(cutOff, Second);
        Assert.Empty(discovered.FindSuperseded(cutOff));
        discovered.Add(description with { Address = Address(3) }, cutOff, Second);
        Assert.Equal(Address(2), Assert.Single(discovered.FindSuperseded(cutOff)));
        Assert.Empty(discovered.FindSuperseded(View(1, 2, 3)));
    }

    private static void AssertWaits(string reason, ClusterView view, params DiscoveredServer[] seen)
    {
        var plan = BootstrapPlan.Create(3, view, [.. seen]);
        Assert.Null(plan.Configuration);
        Assert.Contains(reason, plan.WaitingFor, StringComparison.Ordinal);
    }
}
