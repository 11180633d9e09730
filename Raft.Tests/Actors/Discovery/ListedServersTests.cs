using Raft.Actors.Discovery;

namespace Raft.Tests.Actors.Discovery;

/// <summary>Tests which addresses a server probes to find the other members.</summary>
public sealed class ListedServersTests
{
    private static readonly Configuration Listed = ConfigurationWithPorts(1, 2, 3);

    private readonly ListedServers _listed = new(Address(1), Listed);

    [Fact]
    public void No_address_is_probed_while_there_is_a_leader_and_the_settings_match_the_log() =>
        Assert.Empty(ProbedPorts(Listed));

    [Fact]
    public void All_members_are_probed_when_there_is_no_leader() =>
        Assert.Equal([1, 2, 3], ProbedPorts(Listed, hasLeader: false));

    [Fact]
    public void Member_unresponsive_at_its_log_address_is_probed_at_its_configured_address()
    {
        Assert.Equal([1, 3, 13], ProbedPorts(ConfigurationWithPorts(1, 2, 13)));
        Assert.Equal([1, 13], ProbedPorts(ConfigurationWithPorts(1, 2, 13), new ServerId("n3"), 13));
    }

    /// <summary>
    /// If the address in the settings took precedence, the leader would revert an address change that the operator just made.
    /// </summary>
    [Fact]
    public void Address_changed_since_startup_overrides_the_settings()
    {
        ProbedPorts(Listed);
        Assert.Empty(ProbedPorts(ConfigurationWithPorts(1, 2, 13)));
        Assert.Equal([1, 2, 13], ProbedPorts(ConfigurationWithPorts(1, 2, 13), hasLeader: false));
    }

    private static Configuration ConfigurationWithPorts(params int[] ports) => new(
        [.. ports.Select(static (port, index) => new Server(new ServerId($"n{index + 1}"), Address(port), Suffrage.Voter))]);

    private static string Address(int port) => $"akka.tcp://raft@127.0.0.1:{port}";

    private int[] ProbedPorts(Configuration configuration, bool hasLeader = true) => ProbedPorts(configuration, [], hasLeader);

    private int[] ProbedPorts(Configuration configuration, ServerId seen, int port) =>
        ProbedPorts(
            configuration,
            [new DiscoveredServer(seen, Address(port), TimeSpan.Zero, IsEmpty: false, configuration)],
            hasLeader: true);

    private int[] ProbedPorts(Configuration configuration, ImmutableArray<DiscoveredServer> seen, bool hasLeader)
    {
        var leader = hasLeader ? new ServerId("n1") : default;
        var status = new RaftStatus(
            "g", new ServerId("n1"), hasLeader ? RaftRole.Leader : RaftRole.Follower, 2, default, leader, null, 1, 1, 1, 1, 1, 1,
            configuration, 0, null, []);
        return [.. _listed.GetView(status, seen).Members.Select(static member => new Uri(member.Address).Port).Order()];
    }
}
