using Raft.TestKit.Servers;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests that a client is served if it reaches a leader with a majority, or one of its followers.</summary>
public sealed class CutLinkTests
{
    private static readonly TimeSpan RoundTrip = TimeSpan.FromMilliseconds(20);

    /// <summary>Each bit stands for one direction of a link.</summary>
    public static TheoryData<int> PatternsOfThree => [.. Enumerable.Range(0, 1 << 6)];

    /// <summary>Each bit stands for a link. Patterns that differ only in the names of the followers are listed once.</summary>
    public static TheoryData<int> PatternsOfFive => [.. Enumerable.Range(0, 1 << 10).Where(IsFirstOfItsShape)];

    [Theory]
    [MemberData(nameof(PatternsOfThree))]
    public void Clients_of_three_servers_are_served_under_every_pattern(int pattern) =>
        CheckPattern(3, Select([.. Pairs(3).SelectMany(BothWays)], pattern));

    [Theory]
    [Trait("Category", "Slow")]
    [MemberData(nameof(PatternsOfFive))]
    public void Clients_of_five_servers_are_served_under_every_pattern(int pattern) =>
        CheckPattern(5, Select(Pairs(5), pattern).SelectMany(BothWays));

    [Fact]
    public void Client_stays_on_its_detour_and_returns_when_the_link_does()
    {
        var sites = new Sites(3, RoundTrip);
        var (leader, isCut) = (sites.Leader, false);
        var client = sites.StartClient(server => !isCut || server != leader);
        sites.Ask(client, new Apply(1L));
        var direct = sites.Ask(client, new Apply(1L)).Time;

        isCut = true;
        var first = sites.Ask(client, new Apply(1L));
        var behindCut = sites.Repeat(client, static () => new Apply(1L), callers: 1, seconds: 30);
        sites.Run(seconds: 100);
        var afterPause = sites.Ask(client, new Apply(1L)).Time;
        isCut = false;
        sites.Run(seconds: 5);

        Assert.IsType<Applied>(first.Response);
        Assert.InRange(first.Time.TotalSeconds, 0, 2);
        Assert.All(behindCut.Append(afterPause), time => Assert.InRange(time, direct, direct + (1.5 * RoundTrip)));
        Assert.InRange(sites.Ask(client, new Apply(1L)).Time, TimeSpan.Zero, direct + (RoundTrip / 2));
        Assert.Single(sites.Log, static line => line.Contains("sends its requests through", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("dies")]
    [InlineData("cannot send")]
    [InlineData("cannot receive")]
    public void Client_takes_another_member_when_the_one_that_forwards_fails(string failure)
    {
        var sites = new Sites(5, RoundTrip);
        var leader = sites.Leader;
        var client = sites.StartClient(server => server != leader);
        SimulatedServer? forwarder = null;
        sites.Network.OnSend = (from, message, _) => forwarder = message is ForwardedRequest ? from : forwarder;
        Assert.IsType<Applied>(sites.Ask(client, new Apply(1L)).Response);

        Action fail = failure switch
        {
            "dies" => () => sites.Group.Kill(forwarder!),
            "cannot send" => () => sites.Network.Cut(forwarder!.Id, leader.Id),
            _ => () => sites.Network.Cut(leader.Id, forwarder!.Id),
        };
        fail();

        var (response, time) = sites.Ask(client, new Apply(1L));
        Assert.Equal(2L, Assert.IsType<Applied>(response).Result);
        Assert.InRange(time.TotalSeconds, 0, 4);
    }

    [Fact]
    public void Death_of_the_leader_starts_no_detour()
    {
        var sites = new Sites(3, RoundTrip);
        var client = sites.StartClient(static _ => true);
        sites.Ask(client, new Apply(1L));

        sites.Group.Kill(sites.Leader);

        Assert.IsType<Applied>(sites.Ask(client, new Apply(1L)).Response);
        Assert.DoesNotContain(sites.Log, static line => line.Contains("sends its requests through", StringComparison.Ordinal));
    }

    [Fact]
    public void Follower_that_redirects_forwards_only_for_a_sender_that_asks()
    {
        var sites = new Sites(3, RoundTrip, static settings => settings with { ApplyOnFollower = ApplyOnFollower.Redirect });
        var follower = sites.At(sites.Followers[0]);

        Assert.IsType<NotLeader>(sites.Ask(follower, new Apply(1L)).Response);
        Assert.IsType<NotLeader>(sites.Ask(follower, new Read(1L)).Response);
        Assert.IsType<NotLeader>(sites.Ask(follower, new VerifyLeader { MayBeForwarded = true }).Response);
        Assert.IsType<Applied>(sites.Ask(follower, new Apply(1L) { MayBeForwarded = true }).Response);
    }

    [Fact]
    public void Every_member_returns_the_leaders_own_response_to_a_sender_that_asks()
    {
        var sites = new Sites(3, RoundTrip);

        Assert.All(sites.Group.Servers, server =>
        {
            var status = sites.Ask(sites.At(server), new GetStatus { MayBeForwarded = true }).Response;
            var leader = sites.Ask(sites.At(server), new GetLeader { MayBeForwarded = true }).Response;
            Assert.Equal(sites.Leader.Id, Assert.IsType<RaftStatus>(status).ServerId);
            Assert.Equal(sites.Leader.Id, Assert.IsType<LeaderInfo>(leader).LeaderId);
        });
    }

    /// <summary>Cuts links, by numbers of which 0 is the leader's. A client of each reach starts before and after that.</summary>
    private static void CheckPattern(int count, IEnumerable<(int From, int To)> cuts)
    {
        var sites = new Sites(count, RoundTrip);
        ImmutableArray<SimulatedServer> servers = [sites.Leader, .. sites.Followers];
        var isCut = false;
        var reaches = Enumerable.Range(1, (1 << count) - 1).Select(pattern => Select([.. servers], pattern)).ToList();
        var clients = reaches.ConvertAll(StartClient);
        clients.ForEach(client => Assert.IsType<Applied>(sites.Ask(client.Caller, new Apply(1L)).Response));
        long written = clients.Count;

        isCut = true;
        cuts.ToList().ForEach(cut => sites.Network.Cut(servers[cut.From].Id, servers[cut.To].Id));
        sites.Run(seconds: 20);
        clients.AddRange(reaches.Select(StartClient));

        var connected = servers.Where(server => IsLinked(server, sites.Group.Leader)).ToList();
        var mayHaveLeader = servers.Any(candidate => servers.Count(server => IsLinked(server, candidate)) > count / 2);
        Assert.True(mayHaveLeader == connected.Count > count / 2, sites.Group.Describe());
        foreach (var (reach, caller) in clients.Where(client => mayHaveLeader && client.Reach.Intersect(connected).Any()))
        {
            var who = $"the client that reaches {string.Join(", ", reach.Select(static server => server.Id))}";
            var (first, read) = (sites.Ask(caller, new Apply(1L)), sites.Ask(caller, new Read(1L)));
            var next = sites.Ask(caller, new Apply(1L));
            Assert.True(first.Response is Applied, $"{who} got {first.Response}; {sites.Group.Describe()}");
            Assert.Equal(++written, ((Applied)first.Response).Result);
            Assert.Equal(written, Assert.IsType<ReadResult>(read.Response).Result);
            Assert.Equal(++written, Assert.IsType<Applied>(next.Response).Result);
            Assert.True(read.Time + next.Time < 5 * RoundTrip, $"{who} waited {read.Time} and {next.Time}");
        }

        (List<SimulatedServer> Reach, Caller Caller) StartClient(List<SimulatedServer> reach) =>
            (reach, sites.StartClient(server => !isCut || reach.Contains(server)));

        bool IsLinked(SimulatedServer one, SimulatedServer? other) =>
            other is not null && !sites.Network.IsCut(one.Id, other.Id) && !sites.Network.IsCut(other.Id, one.Id);
    }

    private static bool IsFirstOfItsShape(int pattern)
    {
        var (pairs, followers) = (Pairs(5), Enumerable.Range(1, 4));
        var renamings =
            from a in followers
            from b in followers.Except([a])
            from c in followers.Except([a, b])
            select new[] { 0, a, b, c, 10 - a - b - c };
        return renamings.All(names => pattern <= Select(pairs, pattern).Sum(link => BitOf(names[link.From], names[link.To])));

        int BitOf(int one, int other) => 1 << pairs.IndexOf((Math.Min(one, other), Math.Max(one, other)));
    }

    private static List<(int From, int To)> Pairs(int count) =>
        [.. Enumerable.Range(0, count).SelectMany(static to => Enumerable.Range(0, to).Select(from => (from, to)))];

    private static (int From, int To)[] BothWays((int From, int To) link) => [link, (link.To, link.From)];

    private static List<T> Select<T>(List<T> items, int pattern) => [.. items.Where((_, bit) => (pattern >> bit & 1) == 1)];
}
