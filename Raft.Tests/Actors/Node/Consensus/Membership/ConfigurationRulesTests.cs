using CsCheck;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Membership;

/// <summary>
/// Tests the effect of each membership request on each configuration, modeled on hashicorp/raft's configuration_test.go.
/// </summary>
public sealed class ConfigurationRulesTests
{
    private static readonly Configuration OneVoter = new([Voter(1)]);
    private static readonly Configuration VoterAndNonvoter = new([Voter(1), Nonvoter(2)]);
    private static readonly Configuration ThreeVoters = new([Voter(1), Voter(2), Voter(3)]);

    public static TheoryData<string, Configuration, MembershipRequest, string> Steps => new()
    {
        {
            "a new voter joins as a nonvoter first", OneVoter, new AddVoter(Id(2), AddressOf(2)),
            "n1, n2 (nonvoter), then promoted"
        },
        { "AddVoter for an existing voter", ThreeVoters, new AddVoter(Id(2), AddressOf(2)), "nothing to change" },
        { "a voter changes its address", ThreeVoters, new AddVoter(Id(2), AddressOf(9)), "n1, n2 at 9, n3" },
        { "a nonvoter is promoted", VoterAndNonvoter, new AddVoter(Id(2), AddressOf(2)), "n1, n2 (nonvoter), then promoted" },
        {
            "a nonvoter changes its address and is promoted",
            VoterAndNonvoter,
            new AddVoter(Id(2), AddressOf(9)),
            "n1, n2 at 9 (nonvoter), then promoted"
        },
        { "a new nonvoter", OneVoter, new AddNonvoter(Id(2), AddressOf(2)), "n1, n2 (nonvoter)" },
        { "AddNonvoter for an existing nonvoter", VoterAndNonvoter, new AddNonvoter(Id(2), AddressOf(2)), "nothing to change" },
        { "a nonvoter changes its address", VoterAndNonvoter, new AddNonvoter(Id(2), AddressOf(9)), "n1, n2 at 9 (nonvoter)" },
        { "AddNonvoter does not demote a voter", ThreeVoters, new AddNonvoter(Id(2), AddressOf(2)), "nothing to change" },
        { "AddNonvoter changes a voter's address", ThreeVoters, new AddNonvoter(Id(2), AddressOf(9)), "n1, n2 at 9, n3" },
        { "a voter is demoted", ThreeVoters, new DemoteVoter(Id(1)), "n1 (nonvoter), n2, n3" },
        { "a nonvoter is demoted", VoterAndNonvoter, new DemoteVoter(Id(2)), "nothing to change" },
        { "the last voter is demoted", VoterAndNonvoter, new DemoteVoter(Id(1)), "refused: n1 is the last voter" },
        { "an unknown server is demoted", OneVoter, new DemoteVoter(Id(7)), "refused: server n7 is not a member" },
        { "a voter is removed", ThreeVoters, new RemoveServer(Id(2)), "n1, n3" },
        { "a nonvoter is removed", VoterAndNonvoter, new RemoveServer(Id(2)), "n1" },
        { "the last voter is removed", VoterAndNonvoter, new RemoveServer(Id(1)), "refused: n1 is the last voter" },
        { "an unknown server is removed", OneVoter, new RemoveServer(Id(7)), "refused: server n7 is not a member" },
        {
            "a new server with another server's address", ThreeVoters, new AddVoter(Id(4), AddressOf(2)),
            "refused: server n2 already has the address"
        },
        {
            "a change to another server's address",
            ThreeVoters,
            new AddNonvoter(Id(3), AddressOf(2)),
            "refused: server n2 already has the address"
        },
        { "an invalid address", OneVoter, new AddVoter(Id(2), "somewhere"), "refused: 'somewhere' is not an address" },
        {
            "an address without a port",
            OneVoter,
            new AddNonvoter(Id(2), "akka://raft"),
            "refused: 'akka://raft' is not an address"
        },
        { "nobody", OneVoter, new RemoveServer(default), "refused: no server id was given" },
        {
            "the previous index is stale",
            ThreeVoters,
            new RemoveServer(Id(2)) { PreviousIndex = 6 },
            "refused: the request is based on the configuration at entry 6, but the current one is at entry 7"
        },
        { "the previous index is current", ThreeVoters, new RemoveServer(Id(2)) { PreviousIndex = 7 }, "n1, n3" },
    };

    [Theory]
    [MemberData(nameof(Steps))]
    public void Membership_request_produces_the_expected_configuration_or_is_refused(
        string description, Configuration current, MembershipRequest request, string expected)
    {
        Assert.NotEmpty(description);
        var step = ConfigurationRules.Step(current, 7, request);
        Assert.StartsWith(expected, Describe(step), StringComparison.Ordinal);
    }

    [Fact]
    public void Only_a_nonvoter_can_be_promoted()
    {
        Assert.Equal(new Configuration([Voter(1), Voter(2)]), ConfigurationRules.Promote(VoterAndNonvoter, Id(2), default));
        Assert.Null(ConfigurationRules.Promote(VoterAndNonvoter, Id(1), default));
        Assert.Null(ConfigurationRules.Promote(VoterAndNonvoter, Id(7), default));
    }

    /// <summary>The safety argument of section 4.1: any majority before a change overlaps any majority after it.</summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Majorities_before_and_after_any_membership_change_overlap() =>
        Gen.Select(Gen.Int[0, 3].Array[1, 6], Gen.Int[0, 3], Gen.Int[1, 7]).TryEach((kinds, command, number) =>
        {
            var current = new Configuration(
                [.. kinds.Select((kind, position) => kind == 0 ? Nonvoter(position + 1) : Voter(position + 1))]);
            if (current.Voters.IsEmpty)
            {
                return;
            }

            MembershipRequest request = command switch
            {
                0 => new AddVoter(Id(number), AddressOf(number)),
                1 => new AddNonvoter(Id(number), AddressOf(number)),
                2 => new DemoteVoter(Id(number)),
                _ => new RemoveServer(Id(number)),
            };
            var next = ConfigurationRules.Step(current, 1, request).Next ?? current;
            AssertOverlap(current, next);
            AssertOverlap(next, ConfigurationRules.Promote(next, Id(number), default) ?? next);
        });

    private static void AssertOverlap(Configuration before, Configuration after)
    {
        // Two majorities can be disjoint only if their combined size fits into the union of the voters.
        var all = before.Voters.Union(after.Voters).Count();
        Assert.True(before.QuorumSize + after.QuorumSize > all, $"{before} | {after}");
        Assert.False(after.Voters.IsEmpty);
    }

    private static string Describe(ConfigurationStep step) =>
        step.Refusal is { } reason ? $"refused: {reason}"
        : (step.Next is null ? "nothing to change" : string.Join(", ", step.Next.Servers.Select(NameOf)))
            + (step.Promotes ? ", then promoted" : string.Empty);

    private static string NameOf(Server server) =>
        server.Id + (server.Address == AddressOf(9) ? " at 9" : string.Empty)
            + (server.Suffrage == Suffrage.Nonvoter ? " (nonvoter)" : string.Empty);

    private static ServerId Id(int number) => new($"n{number}");

    private static string AddressOf(int number) => $"akka.tcp://raft@n{number}:1";

    private static Server Voter(int number) => new(Id(number), AddressOf(number));

    private static Server Nonvoter(int number) => new(Id(number), AddressOf(number), Suffrage.Nonvoter);

    private static readonly GroupIdentity Group = new(7);

    private static Configuration Identified =>
        new([.. Enumerable.Range(1, 3).Select(number => Voter(number) with { Journal = JournalOf(number) })], Group);

    [Fact]
    public void Voter_status_is_bound_to_the_journal_identity()
    {
        Assert.True(Identified.IsVoter(Id(2), JournalOf(2)));
        Assert.False(Identified.IsVoter(Id(2), JournalOf(9)));
        Assert.False(Identified.IsVoter(Id(2), default));
        Assert.True(
            new Configuration([Voter(1)]).IsVoter(Id(1), JournalOf(9)), "a planned configuration has no journal identities");
    }

    /// <summary>
    /// A server that lost its journal is demoted first and then promoted with its new journal. A single step would allow
    /// disjoint majorities.
    /// </summary>
    [Fact]
    public void Server_that_lost_its_journal_is_demoted_before_it_votes_with_a_new_one()
    {
        var demoted = ConfigurationRules.DemoteAfterJournalLoss(Identified, Id(2))!;
        Assert.Equal(
            (Suffrage.Nonvoter, true, default, Group),
            (demoted.Find(Id(2))!.Suffrage, demoted.Find(Id(2))!.AwaitsPromotion, demoted.Find(Id(2))!.Journal,
                demoted.Identity));
        AssertOverlap(Identified, demoted);
        var promoted = ConfigurationRules.Promote(demoted, Id(2), JournalOf(9))!;
        Assert.Equal(
            (Suffrage.Voter, false, JournalOf(9)),
            (promoted.Find(Id(2))!.Suffrage, promoted.Find(Id(2))!.AwaitsPromotion, promoted.Find(Id(2))!.Journal));
        AssertOverlap(demoted, promoted);
        Assert.Null(ConfigurationRules.DemoteAfterJournalLoss(demoted, Id(2)));
        Assert.Null(ConfigurationRules.DemoteAfterJournalLoss(new Configuration([Voter(1)], Group), Id(1)));
    }

    [Fact]
    public void DemoteVoter_cancels_the_automatic_promotion_after_a_lost_journal()
    {
        var demoted = ConfigurationRules.DemoteAfterJournalLoss(Identified, Id(2))!;
        Assert.False(ConfigurationRules.Step(demoted, 1, new DemoteVoter(Id(2))).Next!.Find(Id(2))!.AwaitsPromotion);
    }

    [Fact]
    public void Group_identity_is_derived_deterministically_from_the_initial_configuration()
    {
        var first = GroupIdentity.Of(Identified);
        Assert.Equal(first, GroupIdentity.Of(Identified));
        Assert.NotEqual(first, GroupIdentity.Of(Identified.With(Voter(2) with { Journal = JournalOf(9) })));
        Assert.True(GroupIdentity.TryParse(first.ToString(), out var read) && read == first);
        Assert.False(GroupIdentity.TryParse("none", out _));
    }

    private static JournalIdentity JournalOf(int number) => new((ulong)(1000 + number));
}
