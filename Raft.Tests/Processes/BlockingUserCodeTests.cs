using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Configuration;
using Raft.Actors.Common.Dispatch;
using Raft.Host.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests blocking user code with real threads, sockets and disks. The group has two servers, so every commit needs the
/// follower. The servers run in this process, with no other test in parallel.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class BlockingUserCodeTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<(ActorSystem System, RaftStorage Storage, IActorRef Raft, Machine Machine)> _servers = [];
    private readonly TaskCompletionSource _unblock = new();
    private RaftClient _client = null!;
    private int _leader;
    private volatile bool _isBlocked;

    public async Task InitializeAsync()
    {
        var ports = HostGroup.FreePorts(2);
        var addresses = ports.Select(static port => $"akka.tcp://raft@127.0.0.1:{port}").ToArray();
        foreach (var (index, port) in ports.Index())
        {
            var config = ConfigurationFactory.ParseString($$"""
                raft {
                  group = blocked
                  server-id = n{{index}}
                  servers = [{ id = n0, address = "{{addresses[0]}}" }, { id = n1, address = "{{addresses[1]}}" }]
                  storage.directory = "{{_directory[$"n{index}"]}}"
                  leader-lease-timeout = 1s
                }
                akka { loglevel = OFF, remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} } }
                """).WithFallback(NodeConfiguration.Defaults());
            var (settings, machine) = (RaftSettings.Create(config), new Machine());
            var storage = RaftStorage.Open(RaftStorageSettings.Create(config), settings.ServerId, [settings.Group]);
            var system = ActorSystem.Create("raft", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
            _servers.Add((system, storage, RaftExtension.Get(system).Start(settings, () => machine), machine));
        }

        _client = RaftClient.Start(_servers[0].System, new RaftClientSettings { Group = "blocked", Contacts = [.. addresses] });
        await _client.ApplyAsync(new byte[1], WaitTimeout);
        _leader = (await _servers[0].Raft.Ask<RaftStatus>(new GetStatus(), WaitTimeout)).Role == RaftRole.Leader ? 0 : 1;
    }

    public async Task DisposeAsync()
    {
        _unblock.SetResult();
        await Task.WhenAll(_servers.Select(static server => server.System.Terminate()));
    }

    public void Dispose()
    {
        _servers.ForEach(static server => server.Storage.Dispose());
        _directory.Dispose();
    }

    [Fact]
    public async Task Commits_continue_when_a_followers_state_machine_blocks()
    {
        _servers[1 - _leader].Machine.OnCall = Block;
        await AssertCommitsContinueAsync();
    }

    [Fact]
    public async Task State_machines_run_only_on_their_dispatchers_threads_and_outside_turns()
    {
        var calls = new ConcurrentBag<(string? Thread, Turn? Turn)>();
        _servers.ForEach(server => server.Machine.OnCall = () => calls.Add((Thread.CurrentThread.Name, Turn.Current)));
        for (var i = 0; i < 200; i++)
        {
            await Task.WhenAll(_client.ApplyAsync(new byte[1]), _client.ReadAsync(new byte[1]));
        }

        Assert.InRange(calls.Count, 400, 601);
        Assert.All(calls, static call => Assert.StartsWith("raft.state-machine", call.Thread, StringComparison.Ordinal));
        Assert.All(calls, static call => Assert.Null(call.Turn));
    }

    [Fact]
    public async Task Commits_continue_when_a_client_actor_blocks_on_its_response()
    {
        var (leader, block) = (_servers[_leader], (Action)Block);
        leader.Raft.Tell(new Apply(new byte[1]), leader.System.ActorOf(Props.Create(() => new Client(block))));
        await AssertCommitsContinueAsync();
    }

    [Fact]
    public async Task Commits_continue_when_a_task_continuation_blocks_on_its_response()
    {
        _ = Task.Run(async () =>
        {
            await _client.ApplyAsync(new byte[1]);
            Block();
        });
        await AssertCommitsContinueAsync();
    }

    [Fact]
    public async Task Leadership_is_stable_while_70_busy_processes_compete_for_the_CPU()
    {
        // A runnable thread waits behind dozens of others each time, hence the long timeouts. A connection that is never read
        // would still exceed them.
        var timeout = TimeSpan.FromSeconds(4);
        var reload = new ReloadSettings { HeartbeatTimeout = timeout, ElectionTimeout = timeout, LeaderLeaseTimeout = timeout };
        await Task.WhenAll(_servers.Select(server => server.Raft.Ask<SettingsReloaded>(reload, WaitTimeout)));
        var term = (await _client.ApplyAsync(new byte[1])).Term;

        // Each busy loop exits on its own, in case this process dies.
        var hogs = Enumerable.Range(0, 70)
            .Select(static _ => Process.Start("bash", ["-c", "sleep 1; while [ $SECONDS -lt 30 ]; do :; done"]))
            .ToList();
        try
        {
            for (var clock = Stopwatch.StartNew(); clock.Elapsed < 3 * timeout;)
            {
                Assert.Equal(term, (await _client.ApplyAsync(new byte[1], WaitTimeout)).Term);
            }
        }
        finally
        {
            hogs.ForEach(static hog => hog.Kill());
            hogs.ForEach(static hog => hog.Dispose());
        }
    }

    private void Block()
    {
        _isBlocked = true;
        _unblock.Task.Wait();
    }

    /// <summary>
    /// Commits commands until user code blocks, and then for longer than an election timeout, and checks that the term does
    /// not change.
    /// </summary>
    private async Task AssertCommitsContinueAsync()
    {
        var term = (await _client.ApplyAsync(new byte[1])).Term;
        for (var clock = Stopwatch.StartNew(); !_isBlocked; await _client.ApplyAsync(new byte[1]))
        {
            Assert.True(clock.Elapsed < WaitTimeout, "the user code never blocked");
        }

        for (var clock = Stopwatch.StartNew(); clock.Elapsed < TimeSpan.FromSeconds(2.5);)
        {
            Assert.Equal(term, (await _client.ApplyAsync(new byte[1])).Term);
        }
    }

    private sealed class Client(Action onResponse) : UntypedActor
    {
        protected override void OnReceive(object message) => onResponse();
    }

    private sealed class Machine : IStateMachine
    {
        public Action? OnCall { get; set; }

        public object? Apply(in Command command)
        {
            OnCall?.Invoke();
            return null;
        }

        public object? Query(object query)
        {
            OnCall?.Invoke();
            return null;
        }

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(0);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<int>(static _ => { });
    }
}
