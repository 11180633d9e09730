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
        Assert.Equal((Contacts[0], Contacts[1]), (_servers.For(write), _servers.For(write)));
        _servers.LearnFromAnswer(write, At("akka.tcp://raft@n3:1/user/raft-g/node"));
        Assert.Equal("akka.tcp://raft@n3:1", _servers.For(write));
        _servers.LearnFromAnswer(read, At("akka.tcp://raft@n1:1/user/raft-g/node"));
        Assert.Equal("akka.tcp://raft@n3:1", _servers.For(write));
        Assert.Contains(_servers.For(read), Contacts);
        _servers.LearnFromFailure("akka.tcp://raft@n3:1", null);
        Assert.Contains(_servers.For(write), Contacts);
    }

    [Fact]
    public void The_server_of_the_clients_own_process_has_no_address_in_its_path()
    {
        var write = Call(new Apply(new byte[1]));
        _servers.LearnFromAnswer(write, At("akka://raft/user/raft-g/node"));
        Assert.Equal(Own.ToString(), _servers.For(write));
    }

    private static ClientCall Call(IRaftRequest request) => new(1, request, CallWay.Plain, null, TimeSpan.FromSeconds(1));

    private static Place At(string path) => new(ActorPath.Parse(path));

    private sealed class Place(ActorPath path) : MinimalActorRef
    {
        public override ActorPath Path => path;

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }
}
