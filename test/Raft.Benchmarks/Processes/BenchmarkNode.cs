using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using OpenTelemetry.Metrics;
using Raft.Actors.Node;
using Raft.Benchmarks.Failover;
using Raft.Benchmarks.Flood;
using Raft.Benchmarks.Load;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Host.Settings;
using Raft.Messages;

namespace Raft.Benchmarks.Processes;

/// <summary>
/// A process that runs one server. It reads one command per line from standard input, and writes one response line to
/// standard output.
/// </summary>
internal sealed class BenchmarkNode
{
    private const double WarmUpSeconds = 2;
    private const int LoadKeyCount = 1000;

    private static readonly TimeSpan AskTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    private readonly ActorSystem _system;
    private readonly IActorRef _raft;
    private readonly IActorRef[] _groups;
    private readonly bool _isKeyValue;
    private readonly bool _sendsObjects;
    private readonly CommitProbe _probe;
    private KeyValueLoad? _keyValueLoad;
    private RaftClient? _client;

    private BenchmarkNode(ActorSystem system, IActorRef[] groups, bool isKeyValue, bool sendsObjects)
    {
        _sendsObjects = sendsObjects;
        _system = system;
        (_groups, _raft) = (groups, groups[0]);
        _isKeyValue = isKeyValue;
        var timeout = system.Settings.Config.GetTimeSpan("benchmark.probe-client-timeout", TimeSpan.Zero);
        _probe = new CommitProbe(timeout > TimeSpan.Zero
            ? command => TryAsync(Client.ApplyAsync(sendsObjects ? Booking.Sample : (object)command, timeout))
            : async command => await _raft.Ask<object>(new Apply(command), ProbeTimeout) is Applied);
    }

    private RaftClient Client => _client ??= RaftClient.Start(_system, new RaftClientSettings
    {
        Group = RaftSettings.Create(_system.Settings.Config).Group,
        Contacts = [((ExtendedActorSystem)_system).Provider.DefaultAddress.ToString()],
    });

    public static async Task<int> RunAsync(string[] options)
    {
        var config = ConfigurationFactory.ParseString(File.ReadAllText(options[0])).WithFallback(NodeConfiguration.Defaults());
        var settings = RaftSettings.Create(config);
        string[] groups =
        [
            settings.Group,
            .. Enumerable.Range(2, config.GetInt("benchmark.groups", 1) - 1).Select(number => $"{settings.Group}{number}"),
        ];

        // Attach a metrics listener, as Raft.Host always does.
        using var telemetry = OpenTelemetry.Sdk.CreateMeterProviderBuilder()
            .AddMeter(RaftTelemetry.MeterName, "System.Runtime").AddPrometheusExporter().Build();
        using var storage = RaftStorage.Open(RaftStorageSettings.Create(config), settings.ServerId, groups);
        var system = ActorSystem.Create("raft", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        var machine = config.GetString("benchmark.state-machine", "count");
        var started = groups.Select(group => RaftExtension.Get(system).Start(
            settings with { Group = group },
            () => CreateStateMachine(machine))).ToArray();
        var node = new BenchmarkNode(
            system, started, machine == "key-value", config.GetString("benchmark.commands", "bytes") == "objects");
        while (await Console.In.ReadLineAsync() is { } line && line != "quit")
        {
            Console.WriteLine(await node.HandleCommandAsync(line.Split(' ')));
        }

        await system.Terminate();
        return 0;
    }

    private static IStateMachine CreateStateMachine(string name) => name switch
    {
        "key-value" => new KeyValueStateMachine(),
        "list" => new Snapshots.ListStateMachine(),
        "typed" => new BookingCounter(),
        _ => new CountingStateMachine(),
    };

    private async Task<string> HandleCommandAsync(string[] command) => command switch
    {
        ["status"] => (await StatusAsync()).Encode(),
        ["run", var clients, var bytes, var seconds] =>
            await LoadAsync(Parse(clients), client => Requests(client, Parse(bytes)), DelayForRun(seconds)),
        ["read", var clients, var consistency, var seconds] =>
            await LoadAsync(Parse(clients), _ => Reads(Enum.Parse<ReadConsistency>(consistency)), DelayForRun(seconds)),
        ["mixed", var clients, var bytes, var reads, var warmUp, var seconds] => await LoadAsync(
            Parse(clients), client => Mixed(client, Parse(bytes), Parse(reads)), Task.Delay(
                TimeSpan.FromSeconds(Parse(warmUp) + Parse(seconds))), Parse(warmUp)),
        ["calls", var clients, var bytes, var reads, var warmUp, var seconds] =>
            (await CallAsync(Parse(clients), Parse(bytes), Parse(reads), Parse(warmUp), Parse(seconds))).Encode(),
        [var way and (BookingActors.ByTell or BookingActors.ByTellApply), var clients, _, _, _, var seconds] =>
            (await BookingActors.RunAsync(_system, Client.Actor, way, Parse(clients), Parse(seconds))).Encode(),
        ["led-groups"] => await CountLedGroupsAsync(),
        [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
        ["probe"] => _probe.Start(),
        ["probed"] => await _probe.FirstAsync(),
        ["run-snapshot", var clients, var bytes] => await LoadDuringAsync(SnapshotAsync(), Parse(clients), Parse(bytes)),
        ["run-check", var clients, var bytes] => await LoadDuringAsync(CheckAsync(), Parse(clients), Parse(bytes)),
        ["lift-quota"] => $"{(await Client.RequestAsync<Applied>(KeyValueQuota.CreateRequest(long.MaxValue), AskTimeout)).Index}",
        ["fill", var keys, var bytes] => await FillAsync(Parse(keys), Parse(bytes)),
        ["snapshot"] => await SnapshotAsync(),
        ["snapshot-memory"] => await SnapshotWithMemoryAsync(),
        ["flood", var commands, var bytes] => (await FloodLoad.RunAsync(_system, _raft, Parse(commands), Parse(bytes))).Encode(),
        ["contact"] => await _raft.Ask<object>(new GetStatus(), AskTimeout) is RaftStatus { LastLeaderContact: { } contact }
            ? contact.TotalMilliseconds.ToString("R", CultureInfo.InvariantCulture)
            : "0",
        ["memory"] =>
            (GC.GetTotalMemory(forceFullCollection: true) / (1024.0 * 1024)).ToString("R", CultureInfo.InvariantCulture),
        _ => $"unknown command {command[0]}",
    };

    private static Task DelayForRun(string seconds) => Task.Delay(TimeSpan.FromSeconds(WarmUpSeconds + Parse(seconds)));

    private static Func<IRaftRequest> Reads(ReadConsistency consistency)
    {
        var read = new Read(ReadOnlyMemory<byte>.Empty, consistency);
        return () => read;
    }

    private Func<IRaftRequest> Mixed(int client, int bytes, int percentReads)
    {
        var mix = new ReadWriteMix(client, percentReads);
        var (read, write) = (Reads(ReadConsistency.Linearizable), Requests(client, Math.Max(1, bytes)));
        return () => mix.NextIsRead() ? read() : write();
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private async Task<NodeStatus> StatusAsync() => await _raft.Ask<object>(new GetStatus(), AskTimeout) is RaftStatus status
        ? new NodeStatus(
            status.Role.ToString(),
            status.Term,
            status.CommitIndex,
            status.LastApplied,
            status.Snapshot.Index,
            status.Snapshot.Size)
        : new NodeStatus("Unavailable", 0, 0, 0, 0, 0);

    /// <summary>Returns the number of groups that this server leads and whose whole log it has applied.</summary>
    private async Task<string> CountLedGroupsAsync()
    {
        var all = await Task.WhenAll(_groups.Select(static group => group.Ask<object>(new GetStatus(), AskTimeout)));
        return all.OfType<RaftStatus>()
            .Count(static status => status.Role == RaftRole.Leader && status.LastApplied == status.LastLogIndex)
            .ToString(CultureInfo.InvariantCulture);
    }

    private async Task<string> SnapshotAsync()
    {
        var clock = Stopwatch.StartNew();
        return await _raft.Ask<object>(new TakeSnapshot(), AskTimeout) switch
        {
            SnapshotTaken taken => string.Create(
                CultureInfo.InvariantCulture,
                $"{taken.Size / (1024 * 1024)} MiB up to entry {taken.Index} in {clock.Elapsed.TotalSeconds:0.0} s"),
            var other => other.ToString()!,
        };
    }

    private async Task<string> SnapshotWithMemoryAsync()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        var before = Environment.WorkingSet;
        var peak = before;
        var snapshot = SnapshotAsync();
        while (await Task.WhenAny(snapshot, Task.Delay(20)) != snapshot)
        {
            peak = Math.Max(peak, Environment.WorkingSet);
        }

        return $"{await snapshot}; resident memory {before >> 20} MiB before, {peak >> 20} MiB at peak";
    }

    private async Task<string> FillAsync(int keys, int bytes)
    {
        _keyValueLoad = new KeyValueLoad(keys, bytes);
        const int Parallel = 64;
        var filled = await Task.WhenAll(Enumerable.Range(0, Parallel).Select(async first =>
        {
            var done = 0;
            for (var key = first; key < keys; key += Parallel, done++)
            {
                var response = await _raft.Ask<object>(_keyValueLoad.Put(key, bytes), AskTimeout);
                if (response is not Applied)
                {
                    throw new InvalidOperationException($"failed to write key {key}: {response}");
                }
            }

            return done;
        }));
        return filled.Sum().ToString(CultureInfo.InvariantCulture);
    }

    private async Task<string> CheckAsync() => (await Client.VerifyReplicasAsync()).Summary;

    private async Task<string> LoadDuringAsync(Task<string> work, int clients, int bytes)
    {
        var load = await LoadAsync(clients, client => Requests(client, bytes), work, warmUpSeconds: 0);
        return $"{load}|{await work}";
    }

    private async Task<string> LoadAsync(
        int clients, Func<int, Func<IRaftRequest>> requests, Task until, double warmUpSeconds = WarmUpSeconds)
    {
        // Bytes go directly to the node actor, which saves a hop. Objects must pass its supervisor, which serializes them.
        var target = _sendsObjects
            ? _raft
            : await _system.ActorSelection(_raft.Path / RaftSupervisor.NodeName).ResolveOne(TimeSpan.FromSeconds(5));
        return (await ActorClients.RunAsync(_system, clients, SendOf, until, warmUpSeconds)).Encode();

        Action<IActorRef> SendOf(int client)
        {
            var next = requests(client);
            return self => target.Tell(next(), self);
        }
    }

    /// <summary>Generates an application's load: tasks that await calls to a <see cref="RaftClient"/>.</summary>
    private Task<WorkloadResult> CallAsync(int clients, int bytes, int percentReads, int warmUp, int seconds)
    {
        var client = Client;
        return AwaitingClients.RunAsync(
            clients,
            Math.Max(1, bytes),
            percentReads,
            warmUp,
            seconds,
            () => TryAsync(client.ReadAsync(ReadOnlyMemory<byte>.Empty)),
            command => TryAsync(client.ApplyAsync(_sendsObjects ? Booking.Sample : (object)command)));
    }

    private static async Task<bool> TryAsync(Task request)
    {
        try
        {
            await request;
            return true;
        }
        catch (RaftRequestException)
        {
            return false;
        }
    }

    private Func<IRaftRequest> Requests(int client, int bytes)
    {
        if (bytes == 0)
        {
            var read = new Read(ReadOnlyMemory<byte>.Empty);
            return () => read;
        }

        if (_sendsObjects)
        {
            return static () => new Apply(Booking.Sample);
        }

        if (!_isKeyValue)
        {
            var apply = new Apply(new byte[bytes]);
            return () => apply;
        }

        var random = new Random(client);
        var keys = _keyValueLoad ?? throw new InvalidOperationException("the key-value store must be filled first");
        // Write to a separate, bounded key range, so that the measured state keeps its size.
        return () => keys.Put(keys.Keys + random.Next(LoadKeyCount), bytes);
    }
}
