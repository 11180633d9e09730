using Raft.Actors.Membership.Discovery;

namespace Raft.Tests.Membership.Discovery;

/// <summary>Tests which addresses a server probes to find the other members.</summary>
public sealed class ListedServersTests
{
    private static readonly Configuration Listed = At(1, 2, 3);

    private readonly ListedServers _listed = new(Address(1), Listed);

    [Fact]
    public void Nobody_is_asked_while_there_is_a_leader_and_the_settings_agree_with_the_log() =>
        Assert.Empty(Look(Listed));

    [Fact]
    public void Without_a_leader_all_members_are_asked() =>
        Assert.Equal([1, 2, 3], Look(Listed, hasLeader: false));

    [Fact]
    public void A_member_that_does_not_answer_at_the_address_of_the_log_is_asked_at_that_of_the_settings()
    {
        Assert.Equal([1, 3, 13], Look(At(1, 2, 13)));
        Assert.Equal([1, 13], Look(At(1, 2, 13), new ServerId("n3"), 13));
    }

    /// <summary>Otherwise the leader would revert an address change that the operator just made.</summary>
    [Fact]
    public void An_address_that_a_member_was_given_since_the_start_is_newer_than_the_settings()
    {
        Look(Listed);
        Assert.Empty(Look(At(1, 2, 13)));
        Assert.Equal([1, 2, 13], Look(At(1, 2, 13), hasLeader: false));
    }

    private static Configuration At(params int[] ports) => new(
        [.. ports.Select(static (port, index) => new Server(new ServerId($"n{index + 1}"), Address(port), Suffrage.Voter))]);

    private static string Address(int port) => $"akka.tcp://raft@127.0.0.1:{port}";

    private int[] Look(Configuration known, bool hasLeader = true) => Look(known, [], hasLeader);

    private int[] Look(Configuration known, ServerId seen, int port) =>
        Look(known, [new SeenServer(seen, Address(port), TimeSpan.Zero, IsEmpty: false, known)], hasLeader: true);

    private int[] Look(Configuration known, ImmutableArray<SeenServer> seen, bool hasLeader)
    {
        var leader = hasLeader ? new ServerId("n1") : default;
        var status = new RaftStatus(
            "g", new ServerId("n1"), hasLeader ? RaftRole.Leader : RaftRole.Follower, 2, default, leader, null, 1, 1, 1, 1, 1, 1,
            known, 0, null, []);
        return [.. _listed.Look(status, seen).Members.Select(static member => new Uri(member.Address).Port).Order()];
    }
}
