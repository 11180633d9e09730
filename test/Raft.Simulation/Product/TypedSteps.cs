using System.Runtime.InteropServices;
using Raft.Tables.Rows;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>The faults and actions that concern only the <see cref="TypedService"/>.</summary>
internal static class TypedSteps
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan DamageTime = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan PoisonTime = TimeSpan.FromSeconds(6);

    /// <summary>Restarts the servers in turn with the next release, or with the previous one until the migration.</summary>
    public static async Task ReleaseAsync(StepRun run)
    {
        if (FindService(run) is not { Release: < TypedService.MigratingRelease } service || IsDeploying(run))
        {
            return;
        }

        var isRollback = service.Release > 0 && run.Random.Chance(0.4);
        service.Release += isRollback ? -1 : 1;
        if (service.Release == TypedService.MigratingRelease - 1 && run.Random.Chance(0.4))
        {
            // Without the setting, the migration is due as soon as the last old leader has stopped.
            service.Release = TypedService.MigratingRelease;
        }

        run.Begin($"{service.Release}");
        run.Cluster.Coverage.Add(isRollback ? "rollback" : "upgrade");
        var rollout = RoutineActions.RestartInTurnAsync(run, server => service.Releases[server] = service.Release);
        var alternates = run.Random.Chance(0.5);
        while (alternates && !rollout.IsCompleted && !run.Cluster.IsHealed)
        {
            if (PickTarget(run) is var (_, _, leader))
            {
                await TransferToOtherReleaseAsync(service, leader);
            }

            await run.Cluster.DelayAsync(TimeSpan.FromMilliseconds(400));
        }

        await rollout;
    }

    public static Task DeployUnfitReleaseAsync(StepRun run) =>
        FindService(run) is { } service && !IsDeploying(run) ? service.Unfit.RunAsync(run) : Task.CompletedTask;

    /// <summary>Flips a bit in a row for a while, mostly on a leader. It prefers a digit, which leaves the JSON valid.</summary>
    public static async Task DamageRowAsync(StepRun run)
    {
        if (PickTarget(run) is not var (service, _, leader))
        {
            return;
        }

        // A follower meets the damaged key of an index entry halfway through a transaction, after the rows of the tables.
        var aimsAtIndex = service.Release > 0 && service.DamageRandom.Chance(0.3);
        var replica = run.Random.Chance(0.7) && !aimsAtIndex ? leader : run.Pick(leader.Group.Voters);
        if (replica is not { IsIntact: true } || !replica.Group.CanLose(replica.Id)
            || TypedService.FindMachine(replica)?.Rows.Store is not { Bytes: > 0 } store)
        {
            return;
        }

        // The oracle's record of earlier reads refers to the original.
        var rows = StoreMemory.RowsOf(store);
        var entries = rows.FindAll(one => aimsAtIndex && RowKeys.KindOf(one.KeySpan) == RowKind.Index);
        var row = run.Pick(entries.Count > 0 ? entries : rows).Copy();
        store.Put(row);
        var bytes = FindInPlace(store, row.Bytes);
        var digit = bytes.Span.LastIndexOfAnyInRange((byte)'2', (byte)'9');
        var position = digit >= 0 && run.Random.Chance(0.7) ? digit : run.Random.Next(bytes.Length);
        if (entries.Count > 0)
        {
            position = bytes.Span.IndexOf(row.KeySpan) + row.KeySpan.Length - 1;
        }

        run.Begin($"{RowKeys.KindOf(row.KeySpan)} of {replica.Group.Name} on {replica.Id}");
        replica.HasDamagedRow = true;
        bytes.Span[position] ^= 1;
        var damaged = bytes.ToArray();
        await run.Cluster.DelayAsync(DamageTime);

        // The store may have moved the row, or replaced it.
        if (FindInPlace(store, damaged) is { IsEmpty: false } remaining)
        {
            remaining.Span[position] ^= 1;
        }

        replica.HasDamagedRow = false;

        static Memory<byte> FindInPlace(IRowStore store, ReadOnlyMemory<byte> bytes) =>
            MemoryMarshal.AsMemory(StoreMemory.RowsOf(store).Find(one => one.Bytes.Span.SequenceEqual(bytes.Span)).Bytes);
    }

    /// <summary>
    /// Sends a leader at once what real clients rarely do: a duplicate, a barrier, a command behind the end of its session, whose
    /// transaction is rejected, and commands that build on that one. Sometimes a transfer interrupts their evaluation.
    /// </summary>
    public static async Task SendBurstAsync(StepRun run)
    {
        if (PickTarget(run) is not var (service, key, leader)
            || await AskAsync(leader, new RegisterSession()) is not SessionRegistered { SessionId: var session }
            || service.IsClosed)
        {
            return;
        }

        run.Begin(leader.Group.Name);

        // The target may have been deposed. It then forwards the requests, and the simulated network reorders them.
        var ledTerm = leader.Node is { Role: RaftRole.Leader } node ? node.Term : 0;
        var calls = new List<Task>();
        var first = Append(new CommandSession(session, 1, 1), isRepeated: run.Random.Chance(0.5));
        var barrier = AskAsync(leader, new ApplyBarrier());
        calls.Add(AskAsync(leader, new CloseSession(session)));
        calls.Add(Append(new CommandSession(session, 2, 1), isRepeated: false));
        calls.Add(Append(session: null, isRepeated: false));
        if (run.Random.Chance(0.3))
        {
            InterruptEvaluation(leader);
        }

        await run.Cluster.DelayAsync(TimeSpan.FromMilliseconds(run.Random.Next(20)));
        calls.Add(Append(session: null, isRepeated: false));
        await Task.WhenAll(calls);
        if ((await first, await barrier) is (Applied earlier, Applied later) && later.Term == ledTerm
            && later.Index < earlier.Index)
        {
            run.Cluster.Report($"a barrier overtook a command; {later.Index} before {earlier.Index} in {leader.Group.Name}");
        }

        async Task<object?> Append(CommandSession? session, bool isRepeated)
        {
            object? response = null;
            await run.Cluster.TryAsync(service.AppendAsync(key, async write =>
            {
                var command = new AppendWrite(key.Name, write);
                var apply = new Apply(command) { Session = session };
                var responses = await Task.WhenAll(Enumerable.Range(0, isRepeated ? 2 : 1).Select(_ => AskAsync(leader, apply)));
                response = responses[0];
                return ToReceipt(response, isRepeated);
            }));
            return response;
        }
    }

    /// <summary>Sends writes between two steps of a backfill, and may let a leader with another release continue it.</summary>
    public static async Task InterruptBackfillAsync(TypedService service, Replica leader)
    {
        var random = service.HandlerRandom;
        if (service.Cluster.IsHealed || service.IsClosed || random.Chance(0.5) || service.Group != leader.Group)
        {
            return;
        }

        var calls = new List<Task> { TryAppendAsync(), TryAppendAsync() };
        if (random.Chance(0.5))
        {
            calls.Add(TransferToOtherReleaseAsync(service, leader));
        }

        await Task.WhenAll(calls);

        Task TryAppendAsync() => service.Cluster.TryAsync(AppendAsync(service, leader));
    }

    /// <summary>
    /// Sends a leader commands just before the request that it is about to receive, and in the milliseconds after it. If the
    /// request ends the chain of transactions, the leader must not let these commands build on the old state.
    /// </summary>
    public static void Pipeline(TypedService service, Replica leader, SeededRandom random)
    {
        service.Cluster.Coverage.Add("commands pipelined");
        var first = SendAsync();
        service.Cluster.Spawn(() => first);
        for (var remaining = 1 + random.Next(4); remaining > 0; remaining--)
        {
            var delay = random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(random.Pick(0.2, 5, 40)));
            service.Cluster.Spawn(SendAsync, delay);
        }

        Task SendAsync() => service.TryCallAsync(() => AppendAsync(service, leader));
    }

    /// <summary>Pauses timers, deliveries or both, until the <see cref="EffectOperator"/> resumes them.</summary>
    public static async Task PauseEffectsAsync(StepRun run)
    {
        if (PickTarget(run) is var (service, key, leader))
        {
            var kinds = run.Random.Pick(EffectKinds.Timers, EffectKinds.Outbox, EffectKinds.All);
            run.Begin($"{kinds} of {key.Name}");

            // Timers and messages then become due while the pause is evaluated, but not applied.
            var commitsAt = run.Cluster.Now + TimeSpan.FromSeconds(run.Random.Pick(0, 1.5));
            leader.Group.Voters.ForEach(voter => voter.Disk.Stall(commitsAt.Ticks));
            await EffectOperator.PauseAsync(leader, kinds);
        }
    }

    /// <summary>Lets one message or timer kill leaders, until none has tried it for a while.</summary>
    public static async Task PoisonAsync(StepRun run)
    {
        if (FindService(run) is { Poison: null, IsRewinding: false } service)
        {
            var kind = run.Random.Pick(EffectKinds.Timers, EffectKinds.Outbox);
            run.Begin($"{kind}");
            service.Poison = new Poison(service, kind);
            await run.Cluster.UntilAsync(() => run.Cluster.Now - service.Poison.StruckAt > PoisonTime);
            service.Poison = null;
        }
    }

    private static Task AppendAsync(TypedService service, Replica leader) => service.AppendAsync(service.Keys[0], async write =>
        ToReceipt(await AskAsync(leader, new Apply(new AppendWrite(service.Keys[0].Name, write))), isRepeated: false));

    private static async Task TransferToOtherReleaseAsync(TypedService service, Replica leader)
    {
        var release = service.Releases[leader.Id];
        if (leader.Group.Voters.Find(one => one.Server.IsUp && service.Releases[one.Id] != release) is { } successor)
        {
            service.Cluster.Coverage.Count("transfer to another release");
            await AskAsync(leader, new TransferLeadership(successor.Id));
        }
    }

    private static Receipt ToReceipt(object? response, bool isRepeated) => response switch
    {
        Applied { Result: Receipt receipt } => receipt,
        RaftFailure failure when !isRepeated => throw new RaftRequestException(failure),
        _ => throw new RaftRequestException(new DeadlineExceeded(RaftOutcome.Unknown, 1, $"the response was {response}")),
    };

    private static void InterruptEvaluation(Replica leader)
    {
        var moment = TimeSpan.FromMicroseconds(50);
        var incarnation = leader.Server.Incarnation!;
        incarnation.BlockedUntil = Math.Max(incarnation.BlockedUntil, (leader.Cluster.Now + (2 * moment)).Ticks);
        leader.Cluster.Spawn(() => AskAsync(leader, new TransferLeadership(default)), moment);
    }

    /// <summary>Sends a request past the network, so that requests keep their order. Returns null after a timeout.</summary>
    public static Task<object?> AskAsync(Replica replica, IRaftRequest request)
    {
        var world = replica.Cluster.World;
        var network = replica.Group.Service.Hosts.Network;
        var response = new TaskCompletionSource<object?>();
        var client = new ClientRef(world, network, "burst", received => response.TrySetResult(received));
        world.Schedule(ResponseTimeout, null, () => response.TrySetResult(null));
        if (replica.Server.IsUp)
        {
            network.Tell(replica.Server.Incarnation!, request, client);
        }

        return response.Task;
    }

    private static bool IsDeploying(StepRun run) =>
        run.Cluster.Coverage.Running.Any(static one => one is "release" or "unfit release");

    private static TypedService? FindService(StepRun run) => run.Cluster.Services.OfType<TypedService>().FirstOrDefault();

    private static (TypedService Service, KeyHistory Key, Replica Leader)? PickTarget(StepRun run) =>
        FindService(run) is { IsRecovering: false, IsClosed: false } service
        && run.Pick(service.Keys) is { } key && service.Group.Leader is { } leader
            ? (service, key, leader)
            : null;
}
