using Raft.Actors.Discovery;

namespace Raft.Tests.Actors.Discovery;

public sealed class DiscoveryPlannerTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly DiscoveryPolicy Policy = new(
        JoinPolicy.Voter, StableFor: 5 * Second, RemoveAfter: 60 * Second, MinVoters: 3);

    private static ServerId Id(int number) => new($"n{number}");

    private static string Address(int number) => $"akka.tcp://raft@10.0.0.{number}:4053";

    private static Configuration Voters(params int[] numbers) =>
        new([.. numbers.Select(static number => new Server(Id(number), Address(number)))]);

    private static DiscoveredServer Discovered(int number, string? address = null, int seconds = 10) =>
        new(Id(number), address ?? Address(number), seconds * Second, IsEmpty: true, Configuration.Empty);

    /// <summary>Gives the server a log, with the given voters as its configuration.</summary>
    private static DiscoveredServer WithState(DiscoveredServer server, params int[] group) =>
        server with { IsEmpty = false, Configuration = Voters(group) };

    /// <summary>
    /// Creates <see cref="MemberContact"/> values from pairs of a server number and the seconds since that server last
    /// responded.
    /// </summary>
    private static ImmutableArray<MemberContact> LastContacts(params (int Number, int Seconds)[] members) =>
        [.. members.Select(static member => new MemberContact(Id(member.Number), member.Seconds * Second))];

    private static MembershipRequest? Next(
        Configuration configuration,
        DiscoveredServer[] seen,
        ImmutableArray<MemberContact> contacts,
        DiscoveryPolicy? policy = null,
        bool isCommitted = true) =>
        DiscoveryPlanner.PlanNextChange(
            policy ?? Policy, Id(1), new ConfigurationInfo(7, configuration, isCommitted), [.. seen], contacts, Second);

    [Fact]
    public void No_change_is_planned_while_all_servers_are_discovered_and_responding() =>
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(1), Discovered(2), Discovered(3)], LastContacts((1, 0), (2, 0), (3, 0))));

    [Fact]
    public void Stable_new_server_is_added_conditionally_on_the_current_configuration_index()
    {
        var contacts = LastContacts((1, 0), (2, 0), (3, 0));
        Assert.Equal(new AddVoter(Id(4), Address(4)) { PreviousIndex = 7 }, Next(Voters(1, 2, 3), [Discovered(4)], contacts));
        Assert.Equal(
            new AddNonvoter(Id(4), Address(4)) { PreviousIndex = 7 },
            Next(Voters(1, 2, 3), [Discovered(4)], contacts, Policy with { JoinAs = JoinPolicy.Nonvoter }));
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(4, seconds: 4)], contacts));
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(4)], contacts, isCommitted: false));
    }

    [Fact]
    public void Member_with_a_new_address_keeps_its_vote()
    {
        var contacts = LastContacts((1, 0), (2, 10), (3, 0));
        var moved = WithState(Discovered(2, Address(9)), 1, 2, 3);
        Assert.Equal(new AddNonvoter(Id(2), Address(9)) { PreviousIndex = 7 }, Next(Voters(1, 2, 3), [moved], contacts));

        // No change if the server was discovered too recently, has an empty disk, has another member's address, or is at both
        // addresses.
        Assert.Null(Next(Voters(1, 2, 3), [moved with { SeenFor = Second }], contacts));
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(2, Address(9))], contacts));
        Assert.Null(Next(Voters(1, 2, 3), [moved with { Address = Address(3) }], contacts));
        Assert.Null(Next(Voters(1, 2, 3), [moved, WithState(Discovered(2), 1, 2, 3)], contacts));
    }

    [Fact]
    public void Two_servers_with_the_same_id_or_address_are_both_ignored()
    {
        var contacts = LastContacts((1, 0), (2, 0), (3, 0));
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(4), Discovered(4, Address(5))], contacts));
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(4), Discovered(5, Address(4))], contacts));
    }

    [Fact]
    public void Server_with_state_or_from_another_group_is_not_added()
    {
        var contacts = LastContacts((1, 0), (2, 0), (3, 0));
        Assert.NotNull(Next(Voters(1, 2, 3), [Discovered(4)], contacts));
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(4)], contacts, Policy with { JoinAs = JoinPolicy.None }));
        Assert.Null(Next(Voters(1, 2, 3), [WithState(Discovered(4), 1, 2, 3, 4)], contacts));

        // A server whose bootstrap vote went to an outsider may be about to form another group. A vote for a member of this
        // group is harmless.
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(4) with { BootstrapVotedFor = Id(9) }], contacts));
        Assert.NotNull(Next(Voters(1, 2, 3), [Discovered(4) with { BootstrapVotedFor = Id(1) }], contacts));

        // While a second group with the same name is visible, neither group adds servers.
        var foreign = WithState(Discovered(7), 7, 8, 9);
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(4), foreign], contacts));
        Assert.Equal(Id(7), DiscoveryPlanner.FindForeignServer(Voters(1, 2, 3), [Discovered(4), foreign])!.Id);
        Assert.Null(DiscoveryPlanner.FindForeignServer(Voters(1, 2, 3), [Discovered(4), WithState(Discovered(5), 1, 2, 5)]));
    }

    [Theory]
    [InlineData("outdated", true)]
    [InlineData("another group", false)]
    [InlineData("abandoned entries", false)]
    [InlineData("recovered later", false)]
    public void Server_that_knows_no_current_member_blocks_joins_only_if_it_has_another_history(string history, bool joins)
    {
        var own = new Configuration(Voters(1).Servers, new GroupIdentity(1), 0) { Recoveries = new([new(100, 2, 50)]) };
        var other = new Configuration(Voters(7, 8, 9).Servers, new GroupIdentity(history == "another group" ? 2u : 1u), 0)
        {
            Recoveries = new(history == "recovered later" ? [new(200, 2, 40)] : []),
        };
        var lastEntry = history switch
        {
            "abandoned entries" => (2, 51),
            "recovered later" => (200, 41),
            _ => (2, 40),
        };
        var former = Discovered(7) with { IsEmpty = false, Configuration = other, LastEntry = lastEntry };

        Assert.Equal(joins, Next(own, [Discovered(4), former], LastContacts((1, 0))) is AddVoter);
    }

    [Fact]
    public void Demoted_server_is_not_promoted_again()
    {
        var configuration = new Configuration([.. Voters(1, 2, 3).Servers, new Server(Id(4), Address(4), Suffrage.Nonvoter)]);
        Assert.Null(Next(configuration, [Discovered(4)], LastContacts((1, 0), (2, 0), (3, 0), (4, 0))));
    }

    [Fact]
    public void Dead_member_is_removed_only_with_a_healthy_quorum_and_enough_remaining_voters()
    {
        DiscoveredServer[] four = [Discovered(1), Discovered(2), Discovered(3), Discovered(4)];
        Assert.Equal(
            new RemoveServer(Id(5)) { PreviousIndex = 7 },
            Next(Voters(1, 2, 3, 4, 5), four, LastContacts((1, 0), (2, 0), (3, 0), (4, 0), (5, 60))));

        // No removal if the member has not been silent long enough, is still discovered, removal is disabled, there is no
        // healthy quorum, or too few voters would remain.
        Assert.Null(Next(Voters(1, 2, 3, 4, 5), four, LastContacts((1, 0), (2, 0), (3, 0), (4, 0), (5, 59))));
        Assert.Null(Next(Voters(1, 2, 3, 4, 5), [.. four, Discovered(5)], LastContacts((1, 0), (2, 0), (3, 0), (4, 0), (5, 60))));
        Assert.Null(
            Next(
                Voters(1, 2, 3, 4, 5), four, LastContacts((1, 0), (2, 0), (3, 0), (4, 0), (5, 60)),
                Policy with { RemoveAfter = null }));
        Assert.Null(
            Next(Voters(1, 2, 3, 4, 5), [Discovered(1), Discovered(2)], LastContacts((1, 0), (2, 0), (3, 70), (4, 70), (5, 70))));
        Assert.Null(Next(Voters(1, 2, 3, 4, 5), four, LastContacts((1, 0), (2, 0), (3, 0), (4, 0))));
        Assert.Null(Next(Voters(1, 2, 3), [Discovered(1), Discovered(2)], LastContacts((1, 0), (2, 0), (3, 70))));
    }

    [Fact]
    public void Leader_does_not_remove_itself() =>
        Assert.Null(
            Next(Voters(1, 2, 3, 4), [Discovered(2), Discovered(3), Discovered(4)], LastContacts((2, 0), (3, 0), (4, 0))));
}
