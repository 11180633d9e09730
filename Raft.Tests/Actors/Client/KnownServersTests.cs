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
        RecordEmptyLocalServer();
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
        RecordEmptyLocalServer();
        _servers.RecordResponse(Call(new VerifyLeader()), At("akka.tcp://raft@n3:1/user/raft-g/node"));

        Assert.Equal("akka.tcp://raft@n3:1", _servers.SelectServer(Call(new GetConfiguration()), default));
    }

    [Fact]
    public void Response_from_a_local_actor_path_is_attributed_to_the_local_server()
    {
        var write = Call(new Apply(new byte[1]));
        RecordEmptyLocalServer();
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
        RecordEmptyLocalServer();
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
        RecordEmptyLocalServer();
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
        RecordEmptyLocalServer();
        var polled = Enumerable.Range(0, 2).SelectMany(round => Enumerable.Range(0, 2).Select(watch =>
        {
            var poll = new ClientCall(1, new ReadChanges(1, default), SendMode.Immediate, null, default)
            {
                Owner = new(ActorRefs.Nobody.Path),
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

        RecordEmptyLocalServer();
        _servers.RecordStatus(n4, Statuses.Of("n4", RaftRole.Leader, 5, latest), default);
        _servers.RecordStatus(n3, Statuses.Of("n3", RaftRole.Follower, 5, outdated), default);
        _servers.RecordStatus(Contacts[0], Statuses.Of("n1", RaftRole.Leader, 4, outdated), default);

        Assert.Equal([n4, n3], _servers.Current.AsEnumerable());
        Assert.Equal(n4, _servers.Leader);
        Assert.Equal([n4, n3, .. Contacts], _servers.All);
        Assert.NotEqual(LocalAddress.ToString(), _servers.SelectServer(Call(new Read("q", ReadConsistency.Stale)), default));
    }

    [Fact]
    public void Leader_of_an_older_term_is_adopted_only_if_known_members_stop_responding()
    {
        const string Member = "akka.tcp://raft@n4:1";
        var memberStatus = Statuses.Of("n4", RaftRole.Leader, 5) with { Identity = new GroupIdentity(1) };
        var other = Statuses.Of("n1", RaftRole.Leader, 4) with { Identity = new GroupIdentity(1) };
        RecordEmptyLocalServer();
        _servers.RecordStatus(Member, memberStatus, default);
        foreach (var seconds in new[] { 60, 120 })
        {
            _servers.RecordStatus(Contacts[0], other, TimeSpan.FromSeconds(seconds));
            Assert.Equal(Member, _servers.Leader);
            _servers.RecordStatus(Member, memberStatus, TimeSpan.FromSeconds(seconds));
        }

        _servers.RecordStatus(Contacts[0], other, TimeSpan.FromSeconds(180));
        _servers.RecordTimeout(Member, TimeSpan.FromSeconds(182));
        _servers.RecordStatus(Contacts[0], other, TimeSpan.FromSeconds(190));

        Assert.Equal(Contacts[0], Assert.Single(_servers.Current));
    }

    /// <summary>Each address but the first may pass from one group to the other at any time.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Server_of_another_group_gets_no_request_while_a_server_of_the_known_group_responds(bool isFirstLocal)
    {
        Server[] members = [.. Enumerable.Range(1, 3).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];
        ImmutableArray<string> addresses = [.. members.Select(static member => member.Address)];
        ClientCall[] calls = [Call(new Apply(new byte[1])), Call(new GetStatus()), Call(new Read("q", ReadConsistency.Stale))];
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var local = Address.Parse(isFirstLocal ? addresses[0] : "akka://other");
            var servers = new KnownServers(() => addresses, seed % 3, local);
            var foreign = new HashSet<string>();

            // A client without a server of its own has only the first leader to go by. Any other may have met the wrong one
            // while its own server was silent.
            if (isFirstLocal && seed % 2 == 0)
            {
                servers.RecordTimeout(addresses[0], TimeSpan.Zero);
                Report(2, RaftRole.Leader, isForeign: true, TimeSpan.Zero);
            }

            Report(0, isFirstLocal ? RaftRole.Follower : RaftRole.Leader, isForeign: false, TimeSpan.Zero);
            for (var step = 0; step < 40; step++)
            {
                var now = TimeSpan.FromSeconds(7 * step);
                var server = random.Next(3);
                Report(server, random.Next(2) == 0 ? RaftRole.Leader : RaftRole.Follower, server > 0 && random.Next(2) == 0, now);
                var hinted = addresses[random.Next(3)];
                servers.RecordFailure(addresses[0], new NotLeader(new ServerId("any"), hinted));
                servers.RecordResponse(calls[0], At($"{addresses[random.Next(3)]}/user/raft-g/node"));

                Assert.Equal(new GroupIdentity(1), servers.Identity);
                Assert.All(calls, call => Assert.DoesNotContain(servers.SelectServer(call, now)!, foreign));
                Assert.All([0, 1, 2], position => Assert.DoesNotContain(servers.At(position)!, foreign));
            }

            void Report(int server, RaftRole role, bool isForeign, TimeSpan now)
            {
                _ = isForeign ? foreign.Add(addresses[server]) : foreign.Remove(addresses[server]);
                var status = Statuses.Of($"n{server + 1}", role, isForeign ? 9 : 5, members);
                servers.RecordStatus(addresses[server], status with { Identity = new GroupIdentity(isForeign ? 2UL : 1UL) }, now);
            }
        }
    }

    /// <summary>Another cluster may even list the local address, if one of its own servers had it before.</summary>
    [Fact]
    public void Only_the_local_server_gets_requests_while_it_is_starting()
    {
        Server[] members = [new(new("n1"), Contacts[0]), new(new("n2"), Contacts[1])];
        ClientCall[] calls = [Call(new Apply(new byte[1])), Call(new GetStatus()), Call(new Read("q", ReadConsistency.Stale))];
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var servers = new KnownServers(static () => Contacts, seed % 2, LocalAddress);
            Action[] events =
            [
                () => servers.RecordFailedProbe(Contacts[1], new Unavailable("it is starting")),
                () => servers.RecordStatus(Contacts[0], CreateStatus(RaftRole.Leader), default),
                () => servers.RecordStatus(Contacts[0], CreateStatus(RaftRole.Follower), default),
                () => servers.RecordFailure(Contacts[1], new NotLeader(new ServerId("n1"), Contacts[0])),
                () => servers.RecordResponse(calls[0], At($"{Contacts[0]}/user/raft-g/node")),
                () => servers.RecordTimeout(Contacts[0], default),
            ];
            for (var step = 0; step < 20; step++)
            {
                events[random.Next(events.Length)]();

                Assert.True(servers.Identity.IsNone);
                Assert.All(calls, call => Assert.Equal(Contacts[1], servers.SelectServer(call, default)));
                Assert.Equal(Contacts[1], servers.At(0));
                Assert.Null(servers.At(1));
            }

            RaftStatus CreateStatus(RaftRole role) =>
                Statuses.Of("n1", role, 2, members[..random.Next(1, 3)]) with { Identity = new(2) };
        }
    }

    [Theory]
    [InlineData("member")]
    [InlineData("empty")]
    [InlineData("absent")]
    [InlineData("down")]
    public void Other_servers_are_used_once_the_local_server_is_no_longer_starting(string localServer)
    {
        var leader = Statuses.Of("n1", RaftRole.Leader, 2, new Server(new("n1"), Contacts[0])) with { Identity = new(2) };
        _servers.RecordFailedProbe(Contacts[1], new Unavailable("it is starting"));
        switch (localServer)
        {
            case "member":
                _servers.RecordStatus(Contacts[1], leader with { Role = RaftRole.Follower }, default);
                break;
            case "empty":
                RecordEmptyLocalServer();
                break;
            case "absent":
                _servers.RecordTimeout(Contacts[1], default);
                break;
            default:
                _servers.RecordFailedProbe(Contacts[1], new Unavailable("its journal is damaged") { OnlyRestartHelps = true });
                break;
        }

        _servers.RecordStatus(Contacts[0], leader, default);

        Assert.Equal(Contacts[0], _servers.Leader);
        Assert.Equal(localServer is "absent" or "down", _servers.ToRefresh.Contains(Contacts[1]));
    }

    /// <summary>A fault of the local disk may coincide with a silent leader. The server may also have started empty.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Client_stays_with_its_own_servers_group_whichever_servers_fail(bool hasStartedEmpty)
    {
        Server[] members = [new(new("n1"), Contacts[0]), new(new("n2"), Contacts[1])];
        string[] strangers = [Contacts[0], "akka.tcp://raft@n3:1"];
        var own = Statuses.Of("n1", RaftRole.Leader, 2, members) with { Identity = new(1) };
        var empty = Statuses.Of("n2", RaftRole.Follower, 0);
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var servers = new KnownServers(static () => Contacts, 0, LocalAddress);
            var now = TimeSpan.Zero;
            servers.RecordStatus(Contacts[1], hasStartedEmpty ? empty : own with { Role = RaftRole.Follower }, now);
            if (hasStartedEmpty)
            {
                servers.RecordStatus(Contacts[0], own, now);
            }

            Action[] events =
            [
                () => servers.RecordFailedProbe(Contacts[1], new Unavailable("its disk has failed")),
                () => servers.RecordStatus(Contacts[1], empty, now),
                () => servers.RecordTimeout(Contacts[random.Next(2)], now),
                () => servers.RecordStatus(Contacts[0], own, now),
                () => servers.RecordStatus(strangers[random.Next(2)], own with { Identity = new(2) }, now),
            ];
            for (var step = 0; step < 40; step++)
            {
                now += TimeSpan.FromSeconds(random.Next(20));
                events[random.Next(events.Length)]();

                Assert.Equal(own.Identity, servers.Identity);
            }
        }
    }

    [Theory]
    [InlineData(false, false, 1UL)]
    [InlineData(true, true, 1UL)]
    [InlineData(true, false, 2UL)]
    public void Group_at_every_members_address_is_adopted_only_after_one_that_never_served(
        bool wasWaiting, bool hasServed, ulong expected)
    {
        Server[] members = [new(new("n1"), Contacts[0]), new(new("n2"), Contacts[1])];
        var servers = new KnownServers(static () => Contacts, 0, Address.Parse("akka://other"));
        var own = Statuses.Of("n1", RaftRole.Leader, 2, members) with { Identity = new(1) };
        var configuration = new Configuration([.. members]) { IsWaiting = wasWaiting };
        servers.RecordStatus(Contacts[0], own with { Configuration = configuration }, default);
        if (hasServed)
        {
            servers.RecordResponse(Call(new Apply(new byte[1])), At($"{Contacts[0]}/user/raft-g/node"));
        }

        foreach (var now in new[] { TimeSpan.FromSeconds(1), TimeSpan.FromHours(1) })
        {
            servers.RecordStatus(Contacts[1], Statuses.Of("n2", RaftRole.Follower, 2, members) with { Identity = new(2) }, now);
            servers.RecordStatus(Contacts[0], own with { Identity = new(2) }, now);
        }

        Assert.Equal(new GroupIdentity(expected), servers.Identity);
        Assert.Equal(expected == 1, servers.SelectServer(Call(new Apply(new byte[1])), TimeSpan.FromHours(1)) is null);
    }

    private static ClientCall Call(IRaftRequest request) =>
        new(1, request, SendMode.Sessionless, null, TimeSpan.FromSeconds(1)) { Owner = new(ActorRefs.Nobody.Path) };

    private static PathOnlyActorRef At(string path) => new(ActorPath.Parse(path));

    private void RecordEmptyLocalServer() => _servers.RecordStatus(Contacts[1], Statuses.Of("n2", RaftRole.Follower, 0), default);

    private sealed class PathOnlyActorRef(ActorPath path) : MinimalActorRef
    {
        public override ActorPath Path => path;

        public override IActorRefProvider Provider => throw new NotSupportedException();
    }
}
