using Raft.Actors.Client;

namespace Raft.Tests.Client;

/// <summary>Whom a client asks.</summary>
public sealed class KnownServersTests
{
    private static readonly ImmutableArray<string> Contacts = ["akka.tcp://raft@n1:1", "akka.tcp://raft@n2:1"];
    private static readonly Address Own = Address.Parse("akka.tcp://raft@n2:1");

    private readonly KnownServers _servers = new(static () => Contacts, 0, Own);

    /// <summary>Servers may pass requests on. If the client asked them in turn, most would be passed on.</summary>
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
        read.OnSent(Contacts[first]);
        Assert.Equal(Contacts[0], _servers.For(read, default));
    }

    [Fact]
    public void First_attempts_avoid_a_silent_server_for_a_while()
    {
        var (first, second) = (Call(new ReadChanges(1, default)), Call(new ReadChanges(1, default)));
        second.OnSent(Contacts[1]);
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

    private static ClientCall Call(IRaftRequest request) => new(1, request, CallWay.Plain, null, TimeSpan.FromSeconds(1));

    private static Place At(string path) => new(ActorPath.Parse(path));

    private sealed class Place(ActorPath path) : MinimalActorRef
    {
        public override ActorPath Path => path;

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }
}
