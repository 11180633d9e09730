using Raft.Actors.Client;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests how a client chooses the server for a request.</summary>
public sealed class KnownServersTests
{
    private static readonly ImmutableArray<string> Contacts = ["akka.tcp://raft@n1:1", "akka.tcp://raft@n2:1"];
    private static readonly Address LocalAddress = Address.Parse("akka.tcp://raft@n2:1");

    private readonly KnownServers _servers = new(static () => Contacts, 0, LocalAddress);

    /// <summary>
    /// Servers may forward requests to the leader. If the client kept using round-robin, most requests would be forwarded.
    /// </summary>
    [Fact]
    public void Server_that_responds_to_a_command_receives_later_commands()
    {
        var (write, read) = (Call(new Apply(new byte[1])), Call(new Read("q", ReadConsistency.Stale)));
        Assert.Equal((Contacts[0], Contacts[1]), (_servers.SelectServer(write, default), _servers.SelectServer(write, default)));
        _servers.RecordResponse(write, At("akka.tcp://raft@n3:1/user/raft-g/node"));
        Assert.Equal("akka.tcp://raft@n3:1", _servers.SelectServer(write, default));
        _servers.RecordResponse(read, At("akka.tcp://raft@n1:1/user/raft-g/node"));
        Assert.Equal("akka.tcp://raft@n3:1", _servers.SelectServer(write, default));
        Assert.Contains(_servers.SelectServer(read, default), Contacts);
        _servers.RecordFailure("akka.tcp://raft@n3:1", null);
        Assert.Contains(_servers.SelectServer(write, default), Contacts);
    }

    [Fact]
    public void Server_that_confirms_its_leadership_receives_the_next_request()
    {
        _servers.RecordResponse(Call(new VerifyLeader()), At("akka.tcp://raft@n3:1/user/raft-g/node"));

        Assert.Equal("akka.tcp://raft@n3:1", _servers.SelectServer(Call(new GetConfiguration()), default));
    }

    [Fact]
    public void Response_from_a_local_actor_path_is_attributed_to_the_local_server()
    {
        var write = Call(new Apply(new byte[1]));
        _servers.RecordResponse(write, At("akka://raft/user/raft-g/node"));
        Assert.Equal(LocalAddress.ToString(), _servers.SelectServer(write, default));
    }

    [Theory]
    [InlineData(ReadConsistency.Stale, 1)]
    [InlineData(ReadConsistency.Bounded, 1)]
    [InlineData(ReadConsistency.Follower, 1)]
    [InlineData(ReadConsistency.Lease, 0)]
    [InlineData(ReadConsistency.Linearizable, 0)]
    public void Read_that_needs_no_leader_goes_to_the_local_server_first(ReadConsistency consistency, int first)
    {
        var read = Call(new Read("q", consistency));
        _servers.RecordResponse(Call(new Apply(new byte[1])), At($"{Contacts[0]}/user/raft-g/node"));

        Assert.Equal(Contacts[first], _servers.SelectServer(read, default));
        read.OnSent(Contacts[first], default);
        Assert.Equal(Contacts[0], _servers.SelectServer(read, default));
    }

    [Fact]
    public void First_attempts_temporarily_avoid_an_unresponsive_server()
    {
        var (first, second) = (Call(new ReadChanges(1, default)), Call(new ReadChanges(1, default)));
        second.OnSent(Contacts[1], default);
        _servers.RecordTimeout(Contacts[0], default);

        Assert.Equal([Contacts[1]], ChosenServers(first, 29));
        Assert.Equal(Contacts, ChosenServers(first, 30));
        Assert.Equal(Contacts, ChosenServers(second, 0));
        _servers.RecordFailure(Contacts[1], new ChangesCompacted(1));
        Assert.Equal(Contacts, ChosenServers(first, 0));
        _servers.RecordTimeout(Contacts[0], default);
        _servers.RecordTimeout(Contacts[1], default);
        Assert.Equal(Contacts, ChosenServers(first, 0));

        List<string> ChosenServers(ClientCall call, int seconds) =>
            [.. Enumerable.Range(0, 4)
                .Select(_ => _servers.SelectServer(call, TimeSpan.FromSeconds(seconds))!)
                .Distinct()
                .Order()];
    }

    [Fact]
    public void Watches_that_poll_in_lockstep_each_reach_every_server()
    {
        var polled = Enumerable.Range(0, 2).SelectMany(round => Enumerable.Range(0, 2).Select(watch =>
        {
            var poll = new ClientCall(1, new ReadChanges(1, default), SendMode.Immediate, null, default)
            {
                Poll = new(round, 0, default),
            };
            return (watch, _servers.SelectServer(poll, default));
        }));

        Assert.Equal(4, polled.Distinct().Count());
    }

    [Fact]
    public void Only_the_latest_leader_defines_the_members()
    {
        var (n3, n4) = ("akka.tcp://raft@n3:1", "akka.tcp://raft@n4:1");
        Server[] latest = [new(new("n3"), n3), new(new("n4"), n4), new(new("n5"), "akka.tcp://raft@n5:1", Suffrage.Nonvoter)];
        Server[] outdated = [new(new("n1"), Contacts[0]), new(new("n2"), Contacts[1])];

        _servers.RecordStatus(n4, Statuses.Of("n4", RaftRole.Leader, 5, latest), default);
        _servers.RecordStatus(n3, Statuses.Of("n3", RaftRole.Follower, 5, outdated), default);
        _servers.RecordStatus(Contacts[0], Statuses.Of("n1", RaftRole.Leader, 4, outdated), default);

        Assert.Equal([n4, n3], _servers.Current.AsEnumerable());
        Assert.Equal(n4, _servers.Leader);
        Assert.Equal([n4, n3, .. Contacts], _servers.All);
        Assert.NotEqual(LocalAddress.ToString(), _servers.SelectServer(Call(new Read("q", ReadConsistency.Stale)), default));
    }

    [Theory]
    [InlineData(2UL, 9)]
    [InlineData(1UL, 4)]
    public void Leader_of_another_group_or_older_term_is_adopted_only_if_known_members_stop_responding(ulong identity, long term)
    {
        const string Member = "akka.tcp://raft@n4:1";
        var memberStatus = Statuses.Of("n4", RaftRole.Leader, 5) with { Identity = new GroupIdentity(1) };
        var other = Statuses.Of("n1", RaftRole.Leader, term) with { Identity = new GroupIdentity(identity) };
        _servers.RecordStatus(Member, memberStatus, default);
        foreach (var seconds in new[] { 60, 120 })
        {
            _servers.RecordStatus(Contacts[0], other, TimeSpan.FromSeconds(seconds));
            Assert.Equal(Member, _servers.Leader);
            _servers.RecordStatus(Member, memberStatus, TimeSpan.FromSeconds(seconds));
        }

        _servers.RecordStatus(Contacts[0], other, TimeSpan.FromSeconds(180));
        _servers.RecordStatus(Contacts[0], other, TimeSpan.FromSeconds(190));

        Assert.Equal(Contacts[0], Assert.Single(_servers.Current));
    }

    private static ClientCall Call(IRaftRequest request) => new(1, request, SendMode.Sessionless, null, TimeSpan.FromSeconds(1));

    private static PathOnlyActorRef At(string path) => new(ActorPath.Parse(path));

    private sealed class PathOnlyActorRef(ActorPath path) : MinimalActorRef
    {
        public override ActorPath Path => path;

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }
}
