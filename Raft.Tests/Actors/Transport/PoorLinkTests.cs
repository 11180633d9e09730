using System.Threading.Channels;
using Akka.Actor.Dsl;
using Raft.Actors.Transport.Peers;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport;

/// <summary>Tests two servers with default timeouts, each behind a proxy, so that every commit needs both links.</summary>
[Collection(NonParallelTests.Name)]
[Trait("Category", LongTest.Category)]
public sealed class PoorLinkTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();
    private readonly Certificates _certificates = new("links");
    private readonly List<Member> _members = [];
    private Member _leader = null!;
    private Member _follower = null!;
    private long _term;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_members.Select(static member => member.System.Terminate()));

    public void Dispose()
    {
        _members.ForEach(static member => member.Proxy.Dispose());
        _certificates.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("sockets")]
    [InlineData("tls")]
    [InlineData("dot-netty")]
    public async Task Reset_of_all_connections_causes_no_election(string transport)
    {
        await StartAsync(transport);

        for (var turn = 0; turn < 3; turn++)
        {
            _members.ForEach(static member => member.Proxy.Reset());
            Assert.IsType<Applied>(await _leader.AskAsync(new Apply(new byte[1])));
            await Task.Delay(TimeSpan.FromMilliseconds(700));
        }

        await AssertSameLeaderAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Forwarded_requests_that_a_reset_has_lost_get_a_response(bool isResponseLost)
    {
        await StartAsync("sockets", "raft { heartbeat-timeout = 4s, election-timeout = 4s, leader-lease-timeout = 4s }");
        var proxy = (isResponseLost ? _follower : _leader).Proxy;
        _leader.Machine.Gate.Reset();
        if (!isResponseLost)
        {
            proxy.Drop();
        }

        var read = _follower.AskAsync(new Read(new byte[1]));
        if (isResponseLost)
        {
            // The leader needs the follower to confirm the read, so the link must work until the query runs.
            await Poll.UntilAsync(() => Task.FromResult(_leader.Machine.Queries > 0));
            proxy.Drop();
        }

        _leader.Machine.Gate.Set();
        var write = _follower.AskAsync(new Apply(new byte[1]));
        await Task.WhenAny(read, write, Task.Delay(TimeSpan.FromMilliseconds(200)));

        proxy.Reset();

        Assert.IsType<ReadResult>(await read);
        Assert.True(await write is Applied or LeaderGone { Outcome: RaftOutcome.Unknown }, $"{await write}");
        await AssertSameLeaderAsync();
    }

    [Theory]
    [InlineData("sockets")]
    [InlineData("tls")]
    [InlineData("dot-netty")]
    public async Task Burst_on_a_slow_link_causes_no_election(string transport)
    {
        await StartAsync(transport);
        _follower.Proxy.BytesPerSecond = 2_000_000;

        var responses = await Task.WhenAll(Enumerable.Range(0, 16).Select(_ => _leader.AskAsync(new Apply(new byte[250_000]))));

        Assert.All(responses, static response => Assert.IsType<Applied>(response));
        await AssertSameLeaderAsync();
    }

    [Theory]
    [InlineData("sockets")]
    [InlineData("tls")]
    public async Task Blocked_thread_pool_causes_no_election_even_while_a_socket_is_full(string transport)
    {
        await StartAsync(transport, "akka.remote.transport-failure-detector.acceptable-heartbeat-pause = 2s");

        // A connection gets its thread with the first of Akka.Remote's heartbeats, which it sends each second.
        await Task.Delay(TimeSpan.FromSeconds(2));
        _follower.Proxy.BytesPerSecond = 4_000_000;
        using (var blocked = new BlockedPool())
        {
            for (var count = 0; count < 8; count++)
            {
                _leader.Raft.Tell(new Apply(new byte[250_000]), ActorRefs.Nobody);
            }

            blocked.BlockFor(TimeSpan.FromSeconds(5));
        }

        await AssertSameLeaderAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Query_that_blocks_the_leader_is_not_sent_to_its_successor(bool isForwarded)
    {
        await StartAsync("sockets", "raft.health.max-lag = 1s");
        var client = RaftClient.Start(_follower.System, new() { Group = "default", Contacts = [_leader.Address] });
        _leader.Machine.Gate.Reset();
        Task read = isForwarded ? _follower.AskAsync(new Read(new byte[1])) : client.ReadAsync(new byte[1], timeout: Timeout);

        await Poll.UntilAsync(async () => await _follower.AskAsync(new GetStatus()) is RaftStatus { Role: RaftRole.Leader });

        // The client's attempt timeout elapses meanwhile, and must not cause a resend.
        await Task.Delay(TimeSpan.FromSeconds(2));
        var successor = (RaftStatus)await _follower.AskAsync(new GetStatus());
        _leader.Machine.Gate.Set();
        await read;

        Assert.Equal((RaftRole.Leader, 1, 0), (successor.Role, _leader.Machine.Queries, _follower.Machine.Queries));
    }

    [Fact]
    public async Task Server_that_is_gone_behind_its_proxy_is_reported_as_unreachable()
    {
        await StartAsync("sockets");
        var hints = Channel.CreateUnbounded<PeerUnreachable>();
        var watcher = _follower.System.ActorOf(actor => actor.Receive<PeerUnreachable>((hint, _) => hints.Writer.TryWrite(hint)));
        PeerWatch.Of(_follower.System).Watch(watcher, _leader.Address);

        await _leader.System.Terminate();

        Assert.Equal(_leader.Address, (await hints.Reader.ReadAsync().AsTask().WaitAsync(Timeout)).Address);
    }

    private async Task StartAsync(string transport, string settings = "")
    {
        var ports = HostGroup.FreePorts(4);
        var scheme = transport == "tls" ? "akka.ssl.tcp" : "akka.tcp";
        string[] addresses = [$"{scheme}://raft@127.0.0.1:{ports[0]}", $"{scheme}://raft@127.0.0.1:{ports[1]}"];
        var transportSettings = transport == "tls"
            ? Certificates.Settings(_certificates.WriteServer(_directory["server.pfx"]))
                + $"raft.tls {{ authority = {HoconText.Quote(_certificates.WriteAuthority(_directory["ca.pem"]))}, "
                + "identities = off }"
            : $"raft.remoting.transport = {transport}";
        for (var index = 0; index < 2; index++)
        {
            var system = RaftSystem.Create("raft", $$"""
                raft {
                  server-id = n{{index}}
                  servers = [{ id = n0, address = "{{addresses[0]}}" }, { id = n1, address = "{{addresses[1]}}" }]
                  storage.directory = {{HoconText.Quote(_directory[$"n{index}"])}}
                  apply-on-follower = forward
                  admission.max-command-bytes = 256KiB
                }
                akka.loglevel = OFF
                akka.remote.dot-netty.tcp {
                  hostname = "127.0.0.1", port = {{ports[index + 2]}}, public-port = {{ports[index]}}
                  maximum-frame-size = 1MiB
                }
                {{transportSettings}}
                {{settings}}
                """);
            var proxy = new TcpProxy(ports[index], ports[index + 2]);
            var machine = new Sink();
            _members.Add(new Member(system, system.StartRaft(() => machine), proxy, addresses[index], machine));
        }

        await Poll.UntilAsync(async () => await _members[0].AskAsync(new Apply(new byte[1])) is Applied);
        var status = (RaftStatus)await _members[0].AskAsync(new GetStatus());
        _leader = _members[status.Role == RaftRole.Leader ? 0 : 1];
        _follower = _members.Single(member => member != _leader);
        _term = status.Term;
    }

    private async Task AssertSameLeaderAsync()
    {
        var status = (RaftStatus)await _leader.AskAsync(new GetStatus());
        Assert.Equal((RaftRole.Leader, _term), (status.Role, status.Term));
    }

    private sealed record Member(ActorSystem System, IActorRef Raft, TcpProxy Proxy, string Address, Sink Machine)
    {
        public Task<object> AskAsync(IRaftRequest request) => Raft.Ask<object>(request, Timeout);
    }

    private sealed class Sink : IStateMachine
    {
        public ManualResetEventSlim Gate { get; } = new(initialState: true);

        public int Queries { get; private set; }

        public object? Apply(in Command command) => null;

        public object? Query(object query)
        {
            Queries++;
            return Gate.Wait(Timeout);
        }

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(0);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<int>(static _ => { });
    }
}
