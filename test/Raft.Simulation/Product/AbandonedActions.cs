using Raft.Backups;
using static Raft.Simulation.Product.RecoveryActions;

namespace Raft.Simulation.Product;

/// <summary>The operator gives up an action midway, and starts a different one on top of its leftovers.</summary>
internal static class AbandonedActions
{
    // The idle ones are among the RetiredDraws.
    private static readonly ImmutableArray<string> FollowUps =
        ["backup", "verify", "erase", "transfer", "idle", "idle", "scale", "restore", "wrong restore", "demote"];

    public static async Task RunAsync(StepRun run)
    {
        var service = run.Pick(run.Cluster.Services)!;
        (string Name, bool IsPossible, Func<StepRun, Service, Task> AbandonAsync)[] actions =
        [
            ("restore", !service.IsRewinding, AbandonRestoreAsync),
            ("backup", true, AbandonBackupAsync),
            ("verify", service is LedgerService, AbandonRepairAsync),
            ("scale", run.Cluster.Plan.Discovery is null, AbandonJoinAsync),
            ("transfer", true, AbandonTransferAsync),
        ];
        var action = run.Pick(actions.Where(static one => one.IsPossible));
        run.Begin($"{action.Name} of {service.Name}");
        run.Cluster.Coverage.Add($"abandoned {action.Name}");
        await action.AbandonAsync(run, service);

        var followUp = run.Pick(FollowUps.Remove(action.Name));
        var next = Step.Kinds.Append(RetiredDraws.Idle).Single(kind => kind.Name == followUp);
        run.Cluster.Spawn(new StepRun(run.Cluster, new Step(next, run.Random.NextBits())).RunAsync);
    }

    /// <summary>Breaks off an upload. Half of the time, the restore of a later backup must then succeed.</summary>
    private static async Task AbandonRestoreAsync(StepRun run, Service service)
    {
        service.IsRewinding = true;
        if (await TryBackUpAsync(service) is { } first)
        {
            using var whole = new MemoryStream(first.Bytes);
            var manifest = await BackupClient.VerifyAsync(whole);
            var position = run.Random.Pick(run.Random.Next(first.Bytes.Length), first.Bytes.Length - 1);
            using var stream = new BreakingStream(position, hangs: run.Random.Chance(0.7));
            whole.WriteTo(stream);
            stream.Position = 0;
            var options = new RestoreOptions { RetryTimeout = RetryTimeout };
            var restore = new BackupClient([service.Backup]).RestoreAsync(manifest, stream, options, default);
            await stream.AwaitEndAsync(run.Cluster, restore);
            await run.WaitAsync();
        }

        if (run.Random.Chance(0.5) && await TryBackUpAsync(service) is { } second)
        {
            var rewind = BeginRewind(service, key => second.Lists[key]);
            await RepeatRestoreAsync(service, second, new RestoreOptions());
            await EndRestoreAsync(service, rewind, second);
        }

        service.IsRewinding = false;
    }

    private static async Task AbandonBackupAsync(StepRun run, Service service)
    {
        // A small state is read completely before the first write to the backup, so this tool dies before it reads.
        if (service is not EntityService)
        {
            var killed = new BackupRun(new BackupWriter(Stream.Null), new BackupOptions(), groups: 1, run.Cluster.Time, default);
            await run.Cluster.TryAsync(StateExport.OpenAsync(run.Cluster.World.System, service.Admin, default, 0, killed));
            return;
        }

        using var stream = new BreakingStream(run.Random.Next(run.Random.Pick(200, 2000)), hangs: run.Random.Chance(0.5));
        var backup = new BackupClient([service.Backup]).WriteAsync(stream, new BackupOptions { RetryTimeout = RetryTimeout });
        await stream.AwaitEndAsync(run.Cluster, backup);
    }

    /// <summary>Restarts a server whose state a check has just set aside.</summary>
    private static async Task AbandonRepairAsync(StepRun run, Service service)
    {
        var cluster = run.Cluster;
        var group = service.Group;
        RetiredDraws.Skip(run.Random);
        var divergence = Step.Kinds.Single(static kind => kind.Name == "divergence");
        await new StepRun(cluster, new Step(divergence, run.Random.NextBits())).RunAsync();
        if (service.Group != group)
        {
            return;
        }

        // With one server down, two states often have no majority.
        var replicas = group.Replicas.ToList();
        List<ServerId> absent = run.Random.Chance(0.5) ? [run.Pick(cluster.Members)] : [];
        absent.ForEach(server => service.ProcessOf(server).Kill());
        replicas.ForEach(replica => replica.Files.OnSetAside = () => cluster.Spawn(() => RestartAsync(replica)));
        await cluster.TryAsync(RoutineActions.VerifyAsync(group));
        await run.WaitAsync();
        replicas.ForEach(static replica => replica.Files.OnSetAside = null);
        absent.ForEach(server => service.ProcessOf(server).StartProcess());

        async Task RestartAsync(Replica replica)
        {
            replica.Files.OnSetAside = null;
            service.ProcessOf(replica.Id).Kill();
            await cluster.PauseAsync();
            service.ProcessOf(replica.Id).StartProcess();
        }
    }

    /// <summary>Adds a server, and switches it off before it has caught up. Its removal must not need it.</summary>
    private static async Task AbandonJoinAsync(StepRun run, Service service)
    {
        var cluster = run.Cluster;
        var members = cluster.Members.Count;
        if (run.Pick(cluster.Servers.Except(cluster.Members)) is not { IsNone: false } spare)
        {
            return;
        }

        cluster.Members.Add(spare);
        await run.AwaitAsync(IsJoining);
        if (cluster.Members.Count <= members || !cluster.Members.Remove(spare))
        {
            return;
        }

        if (IsJoining())
        {
            var request = new RemoveServer(spare) { PreviousIndex = service.Group.Leader!.Node!.Value.ConfigurationIndex };
            service.ProcessOf(spare).Kill();
            await cluster.PauseAsync();
            var removal = service.Admin.RequestAsync<IRaftReply>(request);
            if (!await cluster.TryAsync(removal)
                && removal.Exception!.Message.Contains($"{spare} is being promoted", StringComparison.Ordinal))
            {
                cluster.Report($"an abandoned promotion blocks the removal of its server; {service.Group}");
            }

            service.ProcessOf(spare).StartProcess();
        }

        bool IsJoining() => service.Group.Leader?.Node?.Configuration.Find(spare) is { Suffrage: Suffrage.Nonvoter };
    }

    /// <summary>Cuts the target of a leadership transfer off, and does not wait for the result.</summary>
    private static async Task AbandonTransferAsync(StepRun run, Service service)
    {
        var cluster = run.Cluster;
        var target = run.Pick(cluster.Members);
        var timeout = TimeSpan.FromMilliseconds(run.Random.Pick(2, 10, 30));
        await cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(target), timeout));
        var cut = new StepKind("cut", IsFault: true, fault =>
        {
            fault.Begin($"{target}");
            return ClusterFaults.IsolateAsync(fault, [service], target, share: 1);
        });
        cluster.Spawn(new StepRun(cluster, new Step(cut, run.Random.NextBits())).RunAsync);
    }

    private static async Task<BackupFile?> TryBackUpAsync(Service service)
    {
        var writing = BackupFile.WriteAsync(service.Cluster, [service]);
        return await service.Cluster.TryAsync(writing) ? await writing : null;
    }

    /// <summary>Fails at a position, so that the tool cleans up, or hangs there forever, as if the tool was killed.</summary>
    private sealed class BreakingStream(long limit, bool hangs) : MemoryStream
    {
        private bool _isBroken;

        public async Task AwaitEndAsync(SimulatedCluster cluster, Task action)
        {
            await cluster.UntilAsync(() => action.IsCompleted || (_isBroken && hangs));
            if (action.IsCompleted && action.Exception?.InnerException is not IOException)
            {
                await cluster.TryAsync(action);
            }
        }

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Position + buffer.Length > limit ? new(BreakAsync()) : base.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            Position + buffer.Length > limit ? new(BreakAsync()) : base.WriteAsync(buffer, cancellationToken);

        private Task<int> BreakAsync()
        {
            _isBroken = true;
            return hangs ? new TaskCompletionSource<int>().Task : Task.FromException<int>(new IOException("the pipe is closed"));
        }
    }
}
