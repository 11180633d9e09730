using Raft.Actors.Discovery;
using Raft.Tests.Actors.Client;

namespace Raft.Tests.Actors.Discovery;

public sealed class LostMajorityTests
{
    private static readonly Server[] Three =
    [
        .. Enumerable.Range(1, 3).Select(static n =>
            new Server(new ServerId($"n{n}"), $"akka.tcp://raft@host{n}:4053") { Journal = new((ulong)n) }),
    ];

    private static readonly RaftStatus First = Statuses.Of("n1", RaftRole.PreCandidate, 2, Three) with { LastLogIndex = 1 };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Empty_voters_count_as_lost_only_with_another_journal(bool haveLostJournals) =>
        Assert.Equal(haveLostJournals, LostMajority.FindRemedy(First, Discover(haveLostJournals)) is not null);

    [Fact]
    public void Server_with_an_outdated_log_advises_no_recovery()
    {
        var newer = new DiscoveredServer(new("n4"), "akka.tcp://raft@host4:4053", TimeSpan.Zero, false, First.Configuration)
        {
            LastEntry = (2, 9),
        };

        Assert.Null(LostMajority.FindRemedy(First, Discover(haveLostJournals: true).Add(newer)));
    }

    private static ImmutableArray<DiscoveredServer> Discover(bool haveLostJournals) =>
    [
        .. Three.Select((server, index) => new DiscoveredServer(
            server.Id, server.Address, TimeSpan.Zero, IsEmpty: index > 0, index > 0 ? Configuration.Empty : First.Configuration)
        {
            Journal = index > 0 && haveLostJournals ? new JournalIdentity(99) : server.Journal,
        }),
    ];
}
