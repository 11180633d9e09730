using System.Collections.Concurrent;
using Akka.Actor.Dsl;
using Akka.Cluster;
using Akka.Event;
using Akka.Remote;
using Raft.Actors.Transport.Peers;
using Raft.Hosting.Health;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using MemberStatus = Akka.Cluster.MemberStatus;

namespace Raft.Tests.Actors.Transport.Classic.Bypass;

/// <summary>Tests three servers and a client whose application uses DeathWatch. Each actor system is behind a proxy.</summary>
[Collection(NonParallelTests.Name)]
[Trait("Category", LongTest.Category)]
public sealed class RemoteQuarantineTests : IAsyncLifetime, IDisposable
{
    private const int Servers = 3;
    private const int Systems = Servers + 1;
    private const string SharedSystem = "raft.inbound-filter.application-messages = on";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();
    private readonly Certificates _certificates = new("quarantine");
    private readonly int[] _ports = HostGroup.FreePorts(2 * Systems);
    private readonly List<TcpProxy> _proxies = [];
    private readonly List<Peer> _peers = [];
    private string _settings = string.Empty;
    private bool _isSecure;
    private long _total;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_peers.Select(static peer => peer.System.Terminate()));

    public void Dispose()
    {
        _proxies.ForEach(static proxy => proxy.Dispose());
        _certificates.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData(SharedSystem, false)]
    [InlineData(SharedSystem, true)]
    [InlineData("raft.inbound-filter.enabled = off", false)]
    [InlineData($"{SharedSystem}, raft.remoting.separate-connections = on", true)]
    public async Task Writes_resume_after_a_quarantine_and_terminated_actors_stay_silent(string settings, bool isSecure)
    {
        _isSecure = isSecure;
        await StartAsync(settings);

        await QuarantineAllAsync();

        for (var round = 0; round < 10; round++)
        {
            SendToWorkers("from a terminated actor");
            await WriteThroughEachAsync();
        }

        // A bypass is replaced when it is lost, and a restarted process is not quarantined.
        _proxies.ForEach(static proxy => proxy.Reset());
        await WriteThroughEachAsync();
        await AwaitHealthyAsync();
        Assert.Empty(_peers.SelectMany(static peer => peer.Received.OfType<string>()));
        await RestartAsync(0);
        await WriteThroughEachAsync();
        await Poll.UntilAsync(() =>
        {
            SendToWorkers("after the restart");
            return _peers.TrueForAll(static peer => peer.Received.Contains("after the restart"));
        });
    }

    [Fact]
    public async Task Writes_continue_after_each_one_sided_quarantine_and_a_silent_bypass_is_closed()
    {
        await StartAsync(SharedSystem);
        var links = Links().ToArray();
        new Random(95).Shuffle(links);

        foreach (var (from, to) in links)
        {
            var provider = (RemoteActorRefProvider)((ExtendedActorSystem)from.System).Provider;
            provider.Quarantine(Address.Parse(to.Address), AddressUidExtension.Uid(to.System));
            await WriteThroughEachAsync();
            await AwaitHealthyAsync();
        }

        Assert.Contains(links, IsBypassed);
        _proxies.ForEach(static proxy => proxy.Drop());
        await Poll.UntilAsync(() => !links.Any(IsBypassed));
        _proxies.ForEach(static proxy => proxy.Reset());
        await WriteThroughEachAsync();

        static bool IsBypassed((Peer From, Peer To) link) =>
            RemoteQuarantines.Of(link.From.System).IsBypassed(Address.Parse(link.To.Address));
    }

    [Fact]
    public async Task Health_on_Akkas_own_transport_names_the_quarantine_and_a_remedy_that_works()
    {
        await StartAsync($"{SharedSystem}, raft.remoting.transport = dot-netty");

        await QuarantineAllAsync();

        foreach (var peer in _peers.Take(Servers))
        {
            foreach (var kind in new[] { HealthCheckKind.Ready, HealthCheckKind.Members })
            {
                var problem = await Poll.ReadUntilAsync(
                    () => peer.CheckAsync(kind), static text => text?.Contains("quarantined", StringComparison.Ordinal) == true,
                    Timeout);
                Assert.Contains("restart the process", problem, StringComparison.Ordinal);
            }
        }

        for (var index = 1; index < Systems; index++)
        {
            await RestartAsync(index);
        }

        await WriteThroughEachAsync();
        await AwaitHealthyAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Writes_resume_after_the_split_brain_resolver_has_downed_most_servers(bool doesDowningTerminate)
    {
        await StartAsync($$"""
            {{SharedSystem}}
            akka.actor.provider = cluster
            akka.cluster {
              seed-nodes = ["{{AddressOf(0)}}"]
              run-coordinated-shutdown-when-down = {{(doesDowningTerminate ? "on" : "off")}}
              split-brain-resolver { active-strategy = keep-oldest, keep-oldest.down-if-alone = off, stable-after = 3s }
              split-brain-resolver.down-all-when-unstable = off
            }
            """);
        await Poll.UntilAsync(() => _peers.TrueForAll(static peer =>
            Cluster.Get(peer.System).State.Members.Count(static member => member.Status == MemberStatus.Up) == Systems));
        var downed = _peers[1..].ConvertAll(static peer => Cluster.Get(peer.System));

        _proxies.ForEach(static proxy => proxy.Drop());
        await Poll.UntilAsync(() => Cluster.Get(_peers[0].System).State.Members.Count == 1);
        await Poll.UntilAsync(() => downed.TrueForAll(static cluster => cluster.IsTerminated));
        _proxies.ForEach(static proxy => proxy.Reset());

        for (var index = 1; index < Systems && doesDowningTerminate; index++)
        {
            await _peers[index].System.WhenTerminated.WaitAsync(Timeout);
            await RestartAsync(index);
        }

        await WriteThroughEachAsync();
        await AwaitHealthyAsync();
    }

    [Theory]
    [InlineData("raft.inbound-filter.serializers = [22]")]
    [InlineData(SharedSystem)]
    public async Task Watched_server_is_reported_as_terminated_only_when_it_stops(string settings)
    {
        await StartAsync(settings);
        var client = _peers[^1];
        await client.WatchAsync($"{AddressOf(0)}/user/raft-default");
        await client.AwaitHeartbeatsAsync(AddressOf(0), count: 20);
        Assert.Empty(client.Received.OfType<Terminated>());

        _peers[0].System.Stop(await _peers[0].System.ActorSelection("/user/raft-default").ResolveOne(Timeout));

        await Poll.UntilAsync(() => client.Received.OfType<Terminated>().Any());
        Assert.False(client.Received.OfType<Terminated>().Single().AddressTerminated);
    }

    private string AddressOf(int index) => $"akka.{(_isSecure ? "ssl.tcp" : "tcp")}://raft@127.0.0.1:{_ports[index]}";

    private List<(Peer From, Peer To)> Links() =>
        [.. _peers.SelectMany(from => _peers.Where(to => to != from).Select(to => (from, to)))];

    private void SendToWorkers(string text) =>
        Links().ForEach(link => link.From.System.ActorSelection($"{link.To.Address}/user/worker").Tell(text));

    private async Task QuarantineAllAsync()
    {
        // Akka.Remote quarantines only a system whose UID it has learned from the response to a heartbeat.
        await Task.WhenAll(Links().Select(static link => link.From.WatchAsync($"{link.To.Address}/user/worker")));
        await Task.WhenAll(Links().Select(static link => link.From.AwaitHeartbeatsAsync(link.To.Address, count: 1)));
        _proxies.ForEach(static proxy => proxy.Drop());
        await Poll.UntilAsync(() => _peers.TrueForAll(static peer => peer.Received.OfType<Terminated>().Count() == Systems - 1));
        _proxies.ForEach(static proxy => proxy.Reset());
    }

    private async Task WriteThroughEachAsync()
    {
        foreach (var peer in _peers)
        {
            Assert.Equal(++_total, (await peer.Client.ApplyAsync(BitConverter.GetBytes(1), Timeout)).Result);
        }
    }

    private Task<string?[]> AwaitHealthyAsync() => Task.WhenAll(_peers.Take(Servers).Select(static peer =>
        Poll.ReadUntilAsync(() => peer.CheckAsync(HealthCheckKind.Members), static problem => problem is null, Timeout)));

    private async Task StartAsync(string settings)
    {
        _settings = settings;
        for (var index = 0; index < Systems; index++)
        {
            _proxies.Add(new TcpProxy(_ports[index], _ports[Systems + index]));
            _peers.Add(Start(index));
        }

        await WriteThroughEachAsync();
    }

    private async Task RestartAsync(int index)
    {
        await _peers[index].System.Terminate();
        _peers[index] = Start(index);
    }

    private Peer Start(int index)
    {
        var addresses = Enumerable.Range(0, Servers).Select(AddressOf).ToArray();
        var servers = addresses.Select(static (address, id) => $"{{ id = n{id}, address = \"{address}\" }}");
        var config = $$"""
            raft { server-id = "{{(index < Servers ? $"n{index}" : null)}}", servers = [{{string.Join(", ", servers)}}] }
            raft.storage.directory = {{HoconText.Quote(_directory[$"n{index}"])}}
            akka { loglevel = DEBUG, stdout-loglevel = OFF, loggers = [] }
            akka.remote.watch-failure-detector { heartbeat-interval = 300ms, acceptable-heartbeat-pause = 3s }
            akka.remote.dot-netty.tcp {
              hostname = "127.0.0.1", port = {{_ports[Systems + index]}}, public-port = {{_ports[index]}}
            }
            {{(_isSecure ? TlsSettingsOf(index) : null)}}
            {{_settings}}
            """;
        var system = index < Servers ? RaftSystem.Create("raft", config) : RaftSystem.CreateClient("raft", config);
        if (index < Servers)
        {
            system.StartRaft(static () => new BinaryCounter());
        }

        var client = RaftClient.Start(system, new() { Group = "default", Contacts = [.. addresses] });
        return new Peer(system, AddressOf(index), client);
    }

    private string TlsSettingsOf(int index)
    {
        var uri = $"raft://default/{(index < Servers ? "server" : "client")}/n{index}";
        var certificate = _certificates.WriteServer(_directory[$"{index}.pfx"], CertificateFault.None, uri);
        var authority = HoconText.Quote(_certificates.WriteAuthority(_directory[$"{index}.pem"]));
        return $"{Certificates.Settings(certificate)}\nraft.tls {{ authority = {authority}, clients-in-cluster = on }}";
    }

    private sealed class Peer
    {
        private readonly IActorRef _worker;

        public Peer(ActorSystem system, string address, RaftClient client)
        {
            (System, Address, Client) = (system, address, client);
            _worker = system.ActorOf(
                actor =>
                {
                    actor.Receive<IActorRef>(static (other, context) => context.Watch(other));
                    actor.ReceiveAny((message, _) => Received.Enqueue(message));
                },
                "worker");
            system.EventStream.Subscribe(_worker, typeof(Debug));
        }

        public ActorSystem System { get; }

        public string Address { get; }

        public RaftClient Client { get; }

        public ConcurrentQueue<object> Received { get; } = new();

        public async Task WatchAsync(string path) => _worker.Tell(await System.ActorSelection(path).ResolveOne(Timeout));

        public Task AwaitHeartbeatsAsync(string address, int count) => Poll.UntilAsync(
            () => Received.OfType<Debug>().Count(log => $"{log.Message}" == $"Received heartbeat rsp from [{address}]") >= count,
            Timeout);

        public Task<string?> CheckAsync(HealthCheckKind kind) =>
            new ServerHealth(System, "default").FindProblemAsync(kind, TimeSpan.FromSeconds(1), CancellationToken.None);
    }
}
