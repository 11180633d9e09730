using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence.Sql;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;
using Raft.Hosting;
using Raft.Messages;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Benchmarks.Entities;

/// <summary>
/// A child process that hosts entities. It reads one command per line from standard input, and writes one response line for
/// each.
/// </summary>
internal sealed class EntityNode(ActorSystem system)
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromMinutes(5);

    private IActorRef[] _entities = [];

    private ActorSelection Server => RaftRuntime.Of(system).ActorSystem.ActorSelection("/user/raft-entities");

    public static async Task<int> RunAsync(string hocon)
    {
        var output = Console.Out;
        Console.SetOut(Console.Error);
        var config = ConfigurationFactory.ParseString(hocon);
        await using var runtime = config.HasPath("raft")
            ? RaftRuntime.Start(raft => raft.AddHocon(config).AddHocon("akka.loglevel = OFF").AddPersistence())
            : null;
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(
            config.WithFallback(runtime is null ? SqlPersistence.DefaultConfiguration : RaftPersistence.Defaults)));
        var system = ActorSystem.Create("entities", runtime is null ? setup : setup.And(runtime));

        // Block the main thread on input, so that no thread pool thread is blocked.
        var node = new EntityNode(system);
        while (Console.ReadLine() is { } line and not "quit")
        {
            output.WriteLine(node.ExecuteAsync(line.Split(' ')).GetAwaiter().GetResult());
        }

        await system.Terminate();
        return 0;
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private async Task<string> ExecuteAsync(string[] words) => words switch
    {
        ["status"] => new NodeStatus(await RoleAsync(), 0, 0, 0, 0, 0).Encode(),
        ["start", var prefix, var count] => $"{await StartAsync(prefix, Parse(count))}",
        ["write", var events, var seconds] => (await WriteAsync(Parse(events), Parse(seconds))).Encode(),
        ["stop"] => $"{(await Task.WhenAll(_entities.Select(static entity => entity.GracefulStop(AskTimeout)))).Length}",
        ["append", var entities, var number] => (await AppendAsync(Parse(entities), Parse(number))).Encode(),
        ["fill", var events, var bytes] => await FillAsync(Parse(events), Parse(bytes)),
        ["backup", .. var path] => $"{(await RaftRuntime.Of(system).Backups.WriteAsync(string.Join(' ', path))).Id}",
        ["restore", .. var path] => await RestoreAsync(string.Join(' ', path)),
        ["position"] => $"{await OwnPositionAsync()}",
        ["memory"] => $"{Environment.WorkingSet >> 20} MiB (peak {Process.GetCurrentProcess().PeakWorkingSet64 >> 20} MiB, "
            + $"live objects {GC.GetTotalMemory(forceFullCollection: true) >> 20} MiB)",
        _ => throw new UsageException($"entity-node: unknown command '{words[0]}'"),
    };

    private async Task<string> FillAsync(int events, int bytes)
    {
        var (group, writer) = (RaftPersistence.Get(system).Group, Guid.NewGuid().ToString());
        var (payload, perEntity) = (System.Security.Cryptography.RandomNumberGenerator.GetBytes(bytes), 1 + (200_000 / bytes));
        ImmutableArray<EventData> history =
            [.. Enumerable.Range(1, perEntity).Select(number => new EventData(number, 0, 4, "", "", payload, []))];
        await Parallel.ForAsync(0, events / perEntity, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (entity, stop) =>
            await group.ApplyAsync<EventsAppended>(new AppendEvents([new($"filled-{entity}", writer, 0, history)]), null, stop));
        return "filled";
    }

    private async Task<string> RestoreAsync(string path)
    {
        await using var backup = File.OpenRead(path);
        return $"{(await RaftRuntime.Of(system).Backups.RestoreAsync(backup)).Id}";
    }

    private async Task<string> RoleAsync() =>
        await Server.Ask(new GetStatus(), AskTimeout) is RaftStatus status ? status.Role.ToString() : "Starting";

    /// <summary>Starts entities, and returns the total number of events that they recovered.</summary>
    private async Task<long> StartAsync(string prefix, int count)
    {
        _entities =
            [.. Enumerable.Range(0, count).Select(one => system.ActorOf(Props.Create<BenchmarkEntity>($"{prefix}-{one}")))];
        return (await Task.WhenAll(_entities.Select(static entity => entity.Ask<long>(new CountRecovered(), AskTimeout)))).Sum();
    }

    private async Task<WorkloadResult> WriteAsync(int events, int seconds)
    {
        using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
        var (write, clock) = (new WriteEvents(events, stop.Token), Stopwatch.StartNew());
        var timeout = AskTimeout + TimeSpan.FromSeconds(seconds);
        var latencies = await Task.WhenAll(_entities.Select(entity => entity.Ask<List<double>>(write, timeout)));
        return WorkloadResult.Of(latencies.SelectMany(static entityLatencies => entityLatencies), 0, clock.Elapsed.TotalSeconds);
    }

    /// <summary>
    /// Appends the event with a given sequence number to each of many entities, in random order as in a real workload. It
    /// sends journal commands directly, because a million actors would dominate the measured memory.
    /// </summary>
    private async Task<WorkloadResult> AppendAsync(int entities, int number)
    {
        var (group, writer, clock) = (RaftPersistence.Get(system).Group, Guid.NewGuid().ToString(), Stopwatch.StartNew());
        var data = new EventData(number, DateTime.UtcNow.Ticks, 4, string.Empty, string.Empty, BenchmarkEntity.Payload, []);
        var commands = Enumerable.Range(0, entities).Shuffle().Chunk(500).ToArray();
        var latencies = new double[commands.Length];
        await Parallel.ForAsync(0, commands.Length, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (index, stop) =>
        {
            var startedAt = clock.Elapsed;
            var writes = commands[index].Select(one => new EntityWrite($"entity-{one}", writer, number - 1, [data]));
            var appended = await group.ApplyAsync<EventsAppended>(new AppendEvents([.. writes]), null, stop);
            latencies[index] = appended.Results.All(static result => result.Status == EntityWriteStatus.Stored)
                ? (clock.Elapsed - startedAt).TotalMilliseconds
                : throw new InvalidOperationException("the group refused a write");
        });
        return WorkloadResult.Of(latencies, 0, clock.Elapsed.TotalSeconds) with { Operations = entities };
    }

    /// <summary>
    /// Returns the global position of the last stored event, by a linearizable read of this server's own state, or -1 while
    /// the server cannot serve the read.
    /// </summary>
    private async Task<long> OwnPositionAsync() =>
        await Server.Ask(new Read(EntityCodec.Encode(new ReadStatistics()), ReadConsistency.Follower), AskTimeout)
            is ReadResult read
            ? EntityClient.DecodeResult<EntityStatistics>(read.Result).LastPosition
            : -1;
}
