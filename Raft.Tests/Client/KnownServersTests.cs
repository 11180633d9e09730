using Raft.Actors.Client;

namespace Raft.Tests.Client;

/// <summary>Tests how a client chooses the server for a request.</summary>
public sealed class KnownServersTests
{
    private static readonly ImmutableArray<string> Contacts = ["akka.tcp://raft@n1:1", "akka.tcp://raft@n2:1"];
    private static readonly Address Own = Address.Parse("akka.tcp://raft@n2:1");

    private readonly KnownServers _servers = new(static () => Contacts, 0, Own);

    /// <summary>
    /// Servers may forward requests to the leader. If the client kept using round-robin, most requests would be forwarded.
    /// </summary>
    [Fact]
    public void Who_answers_a_command_is_asked_from_then_on()
    {
        var (write, read) = (Call(new Apply(new byte[1])), Call(new Read("q", ReadConsistency.Stale)));
        Assert.Equal((Contacts[0], Contacts[1]), (_servers.For(write, default), _servers.For(write, default)));
        _servers.LearnFromAnswer(write, At("akka.tcp://raft@n3:1/user/raft-g/node"));
        Assert.Equal("akka.tcp://raft@n3:1", _servers.For(write, default));
        _servers.LearnFromAnswer(read, At("akka.tcp://raft@n1:1/user/raft-g/node"));
        Assert.Equal("akka.tcp://raft@n3:1", _servers.For(write, default));
        Assert.Contains(_servers.For(read, default), Contacts);
        _servers.LearnFromFailure("akka.tcp://raft@n3:1", null);
        Assert.Contains(_servers.For(write, default), Contacts);
    }

    [Fact]
    public void The_server_of_the_clients_own_process_has_no_address_in_its_path()
    {
        var write = Call(new Apply(new byte[1]));
        _servers.LearnFromAnswer(write, At("akka://raft/user/raft-g/node"));
        Assert.Equal(Own.ToString(), _servers.For(write, default));
    }

    [Theory]
    [InlineData(ReadConsistency.Stale, 1)]
    [InlineData(ReadConsistency.Bounded, 1)]
    [InlineData(ReadConsistency.Follower, 1)]
    [InlineData(ReadConsistency.Lease, 0)]
    [InlineData(ReadConsistency.Linearizable, 0)]
    public void A_read_that_needs_no_leader_goes_to_the_own_server_first(ReadConsistency consistency, int first)
    {
        var read = Call(new Read("q", consistency));
        _servers.LearnFromAnswer(Call(new Apply(new byte[1])), At($"{Contacts[0]}/user/raft-g/node"));

        Assert.Equal(Contacts[first], _servers.For(read, default));
        read.OnSent(Contacts[first], default);
        Assert.Equal(Contacts[0], _servers.For(read, default));
    }

    [Fact]
    public void First_attempts_avoid_a_silent_server_for_a_while()
    {
        var (first, second) = (Call(new ReadChanges(1, default)), Call(new ReadChanges(1, default)));
        second.OnSent(Contacts[1], default);
        _servers.LearnFromSilence(Contacts[0], default);

        Assert.Equal([Contacts[1]], Asked(first, 29));
        Assert.Equal(Contacts, Asked(first, 30));
        Assert.Equal(Contacts, Asked(second, 0));
        _servers.LearnFromFailure(Contacts[1], new ChangesForgotten(1));
        Assert.Equal(Contacts, Asked(first, 0));
        _servers.LearnFromSilence(Contacts[0], default);
        _servers.LearnFromSilence(Contacts[1], default);
        Assert.Equal(Contacts, Asked(first, 0));

        List<string> Asked(ClientCall call, int seconds) =>
            [.. Enumerable.Range(0, 4).Select(_ => _servers.For(call, TimeSpan.FromSeconds(seconds))!).Distinct().Order()];
    }

    [Fact]
    public void Watches_that_poll_in_lockstep_each_reach_every_server()
    {
        var polled = Enumerable.Range(0, 2).SelectMany(round => Enumerable.Range(0, 2).Select(watch =>
        {
            var poll = new ClientCall(1, new ReadChanges(1, default), CallWay.AtOnce, null, default) { Poll = new(round, null) };
            return (watch, _servers.For(poll, default));
        }));

        Assert.Equal(4, polled.Distinct().Count());
    }

    [Fact]
    public void Only_the_latest_leader_defines_the_members()
    {
        var (n3, n4) = ("akka.tcp://raft@n3:1", "akka.tcp://raft@n4:1");
        Server[] latest = [new(new("n3"), n3), new(new("n4"), n4), new(new("n5"), "akka.tcp://raft@n5:1", Suffrage.Nonvoter)];
        Server[] outdated = [new(new("n1"), Contacts[0]), new(new("n2"), Contacts[1])];

        _servers.LearnFromStatus(n4, Statuses.Of("n4", RaftRole.Leader, 5, latest), default);
        _servers.LearnFromStatus(n3, Statuses.Of("n3", RaftRole.Follower, 5, outdated), default);
        _servers.LearnFromStatus(Contacts[0], Statuses.Of("n1", RaftRole.Leader, 4, outdated), default);

        Assert.Equal([n4, n3], _servers.Current.AsEnumerable());
        Assert.Equal(n4, _servers.Leader);
        Assert.Equal([n4, n3, .. Contacts], _servers.All);
        Assert.NotEqual(Own.ToString(), _servers.For(Call(new Read("q", ReadConsistency.Stale)), default));
    }

    [Theory]
    [InlineData(2UL, 9)]
    [InlineData(1UL, 4)]
    public void Another_group_or_an_older_term_takes_over_only_after_the_members_have_stayed_away(ulong identity, long term)
    {
        const string Member = "akka.tcp://raft@n4:1";
        var known = Statuses.Of("n4", RaftRole.Leader, 5) with { Identity = new GroupIdentity(1) };
        var other = Statuses.Of("n1", RaftRole.Leader, term) with { Identity = new GroupIdentity(identity) };
        _servers.LearnFromStatus(Member, known, default);
        foreach (var seconds in new[] { 60, 120 })
        {
            _servers.LearnFromStatus(Contacts[0], other, TimeSpan.FromSeconds(seconds));
            Assert.Equal(Member, _servers.Leader);
            _servers.LearnFromStatus(Member, known, TimeSpan.FromSeconds(seconds));
        }

        _servers.LearnFromStatus(Contacts[0], other, TimeSpan.FromSeconds(180));
        _servers.LearnFromStatus(Contacts[0], other, TimeSpan.FromSeconds(190));

        Assert.Equal(Contacts[0], Assert.Single(_servers.Current));
    }

    private static ClientCall Call(IRaftRequest request) => new(1, request, CallWay.Plain, null, TimeSpan.FromSeconds(1));

    private static Place At(string path) => new(ActorPath.Parse(path));

    private sealed class Place(ActorPath path) : MinimalActorRef
    {
        public override ActorPath Path => path;

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }
}
