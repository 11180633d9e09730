using Akka.Configuration;
using Raft.TestKit;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Actors.Startup;

/// <summary>
/// Tests the library as applications use it: with real remoting, storage on disk, and local and remote clients.
/// </summary>
public sealed class RaftExtensionTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly TemporaryDirectory _directory = new();
    private readonly List<ActorSystem> _systems = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(static system => system.Terminate()));

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Groups_in_one_actor_system_have_separate_logs()
    {
        var config = Config();
        var storage = RaftStorage.Open(RaftStorageSettings.Create(config), new ServerId("n1"), "ledger", "locks");
        var system = Start(BootstrapSetup.Create().WithConfig(config), storage);
        var groups = new[] { "ledger", "locks" }.ToDictionary(
            static group => group,
            group => RaftExtension.Get(system).Start(Settings(group), static () => new Sum()));

        Assert.Equal(5L, await ApplyWithRetry(groups["ledger"], new Apply(new Deposit("a", 5))));
        Assert.Equal(7L, await ApplyWithRetry(groups["locks"], new Apply(new Deposit("a", 7))));
        Assert.Equal(6L, await ApplyWithRetry(groups["ledger"], new Apply(new Deposit("a", 1))));
        foreach (var (group, raft) in groups)
        {
            Assert.Equal(group, (await raft.Ask<RaftStatus>(new GetStatus(), Timeout)).Group);
            Assert.NotEmpty(Directory.GetFiles(_directory[group, "n1"], "journal-*.seg"));
        }
    }

    [Fact]
    public void Typed_factory_that_returns_one_instance_is_refused()
    {
        var system = ActorSystem.Create("raft", Config());
        _systems.Add(system);
        var machine = new Scripted<int>();

        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftExtension.Get(system).Start(Settings("ledger"), () => machine));

        Assert.Contains("returns one instance", refusal.Message, StringComparison.Ordinal);
        var inTestKit = Assert.Throws<RaftConfigurationException>(() => new RaftTestGroup(1, () => machine));
        Assert.Equal(refusal.Message, inTestKit.Message);
    }

    [Fact]
    public async Task Remote_client_can_send_registered_types_and_gets_an_error_for_others()
    {
        var config = Config();
        var storage = RaftStorage.Open(RaftStorageSettings.Create(config), new ServerId("n1"), "ledger");
        var server = Start(BootstrapSetup.Create().WithConfig(config), storage);
        _ = RaftExtension.Get(server).Start(Settings("ledger"), static () => new Sum());
        var client = ActorSystem.Create("client", Config(typeof(Unlisted)));
        _systems.Add(client);
        _ = RaftExtension.Get(client);
        var raft = client.ActorSelection(
            new RootActorPath(((ExtendedActorSystem)server).Provider.DefaultAddress) / "user" / "raft-ledger");

        Assert.Equal(5L, await ApplyWithRetry(raft, new Apply(new Deposit("a", 5))));
        Assert.Equal(5L, Assert.IsType<ReadResult>(await raft.Ask<object>(new Read(new Deposit("a", 0)), Timeout)).Result);
        var refusal = Assert.IsType<InvalidRequest>(await raft.Ask<object>(new Apply(new Unlisted("x")), Timeout));
        Assert.Contains(nameof(Unlisted), refusal.Reason, StringComparison.Ordinal);
        Assert.Equal(6L, await ApplyWithRetry(raft, new Apply(new Deposit("a", 1))));
    }

    [Fact]
    public async Task Leader_applies_the_copy_that_it_decoded_when_it_accepted_a_local_command()
    {
        var (_, raft) = await StartWithNumberedAsync();
        Apply[] requests = [.. Enumerable.Range(0, 200).Select(static value => new Apply(new Numbered(value)))];
        var before = Numbered.Instances;

        var responses = await Task.WhenAll(requests.Select(request => raft.Ask<Applied>(request, Timeout)));

        Assert.Equal(requests.Select(static request => request.Command), responses.Select(static response => response.Result));
        Assert.All(requests.Zip(responses), static pair => Assert.NotSame(pair.Item1.Command, pair.Item2.Result));

        // One instance is the command, and one the copy of its result.
        Assert.Equal(2 * requests.Length, Numbered.Instances - before);
    }

    [Fact]
    public async Task Leader_deserializes_a_remote_command_once_each_time_that_it_arrives()
    {
        var (system, raft) = await StartWithNumberedAsync();
        var sent = new Apply(new Numbered(1));
        var serializer = (Akka.Serialization.SerializerWithStringManifest)system.Serialization.FindSerializerFor(sent);
        var received = serializer.FromBinary(serializer.ToBinary(sent), serializer.Manifest(sent));
        var before = Numbered.Instances;

        var first = await raft.Ask<Applied>(received, Timeout);

        // One instance is the command, and one the copy of its result.
        Assert.Equal(before + 2, Numbered.Instances);

        var second = await raft.Ask<Applied>(received, Timeout);
        Assert.Equal([sent.Command, sent.Command], [first.Result, second.Result]);
        Assert.Equal(before + 4, Numbered.Instances);
    }

    [Fact]
    public void In_memory_journal_must_be_configured_explicitly()
    {
        var system = ActorSystem.Create("memory", Config());
        _systems.Add(system);
        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftExtension.Get(system).Start(Settings("ledger"), static () => new Sum()));
        Assert.Contains("raft.journal.plugin", refusal.Message, StringComparison.Ordinal);
        var inMemory = Settings("ledger") with { Journal = new JournalSettings { Plugin = "akka.persistence.journal.inmem" } };
        var noSnapshots = Assert.Throws<RaftConfigurationException>(
            () => RaftExtension.Get(system).Start(inMemory, static () => new Sum()));
        Assert.Contains("raft.snapshots.plugin", noSnapshots.Message, StringComparison.Ordinal);
        Assert.NotNull(RaftExtension.Get(system).Start(
            inMemory with { Snapshots = new SnapshotSettings { Plugin = SnapshotSettings.NoPlugin } }, static () => new Sum()));
    }

    /// <summary>
    /// Akka.Remote drops oversized messages without notifying the sender, so no leader could ever commit again.
    /// </summary>
    [Fact]
    public void Frame_size_below_the_maximum_command_size_is_rejected()
    {
        var system = ActorSystem.Create(
            "frames",
            ConfigurationFactory.ParseString("akka.remote.dot-netty.tcp.maximum-frame-size = 32768b").WithFallback(Config()));
        _systems.Add(system);
        var inMemory = Settings("ledger") with
        {
            Journal = new JournalSettings { Plugin = "akka.persistence.journal.inmem" },
            Snapshots = new SnapshotSettings { Plugin = SnapshotSettings.NoPlugin },
        };
        var refusal = Assert.Throws<RaftConfigurationException>(
            () => RaftExtension.Get(system).Start(inMemory, static () => new Sum()));
        Assert.Contains(
            " does not fit into akka.remote.dot-netty.tcp.maximum-frame-size = 32768", refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// Applies a command, retrying until the single voter has become leader. Earlier attempts are guaranteed not to be
    /// applied.
    /// </summary>
    private static async Task<object?> ApplyWithRetry(ICanTell raft, IRaftRequest request)
    {
        var response = await raft.Ask<object>(request, Timeout);
        for (var timeout = Task.Delay(Timeout); response is Unavailable or NotLeader && !timeout.IsCompleted;)
        {
            await Task.Yield();
            response = await raft.Ask<object>(request, Timeout);
        }

        return Assert.IsType<Applied>(response).Result;
    }

    private ActorSystem Start(BootstrapSetup setup, RaftStorage storage)
    {
        var system = ActorSystem.Create("raft", storage.Apply(setup));
        storage.ReleaseWith(system);
        _systems.Add(system);
        return system;
    }

    private static RaftSettings Settings(string group) => new()
    {
        Group = group,
        ServerId = new ServerId("n1"),
        InitialConfiguration = new Configuration([new Server(new ServerId("n1"), "akka.tcp://raft@127.0.0.1:4053")]),
    };

    private Config Config(params Type[] more)
    {
        var types = string.Join(", ", more.Append(typeof(Deposit)).Select(static type => $"\"{type.AssemblyQualifiedName}\""));
        return ConfigurationFactory.ParseString($$"""
            raft.types = [{{types}}]
            raft.storage.directory = {{HoconText.Quote(_directory.Path)}}
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            akka.loglevel = WARNING
            """).WithFallback(RaftRemoting.Defaults);
    }

    private async Task<(ActorSystem System, IActorRef Raft)> StartWithNumberedAsync()
    {
        var config = Config(typeof(Numbered));
        var storage = RaftStorage.Open(RaftStorageSettings.Create(config), new ServerId("n1"), "ledger");
        var system = Start(BootstrapSetup.Create().WithConfig(config), storage);
        var raft = RaftExtension.Get(system).Start(Settings("ledger"), static () => new Sum());
        await ApplyWithRetry(raft, new Apply(new Deposit("a", 0)));
        return (system, raft);
    }

    /// <summary>A command that counts its instances.</summary>
    public sealed record Numbered
    {
        private static int _instances;

        public Numbered(int value)
        {
            Value = value;
            Interlocked.Increment(ref _instances);
        }

        public static int Instances => Volatile.Read(ref _instances);

        public int Value { get; }
    }

    private sealed class Sum : IStateMachine
    {
        private long _sum;

        public object? Apply(in Command command) => command.Value is Deposit deposit ? _sum += deposit.Amount : command.Value;

        public object? Query(object query) => query is Deposit ? _sum : throw new NotSupportedException($"{query}");

        public IStateMachineSnapshot TakeSnapshot() => throw new NotSupportedException();

        public IStateMachineRestore BeginRestore() => throw new NotSupportedException();
    }
}
