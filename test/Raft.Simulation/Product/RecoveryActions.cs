using Raft.Backups;
using Raft.Commands.Offline;

namespace Raft.Simulation.Product;

/// <summary>Disasters, each with the operator's remedy. The model permits only the loss that its page documents.</summary>
internal static class RecoveryActions
{
    public static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(10);

    public static async Task RestoreAsync(StepRun run)
    {
        if (PickService(run, static _ => true) is { } service && PickBackup(run, service) is { } backup)
        {
            await RestoreAsync(run, service, backup);
        }
    }

    public static async Task RestoreAsync(StepRun run, Service service, BackupFile backup)
    {
        var pausing = run.Random.Chance(0.4) ? (service as TypedService)?.Operator : null;
        await ExclusivelyAsync(run, service, () => pausing?.WhilePausedAsync(ReplaceAsync) ?? ReplaceAsync());

        async Task ReplaceAsync()
        {
            var rewind = BeginRewind(service, key => backup.Lists[key]);
            var replaced = run.Cluster.Plan.SavesReplacedStates
                ? new SavedWrites(service, rewind) { SyncTime = run.PickDuration() / 4 }
                : null;
            var outcome = await TryRestoreAsync(service, backup, new RestoreOptions(), replaced);
            if (outcome == RaftOutcome.NotDone)
            {
                service.Rewinds.Remove(rewind);
                return;
            }

            replaced?.OnMayBeReplaced();
            if (outcome == RaftOutcome.Unknown)
            {
                await RepeatRestoreAsync(service, backup, new RestoreOptions());
            }

            await EndRestoreAsync(service, rewind, backup);
            if (outcome == RaftOutcome.Done && replaced is not null)
            {
                await replaced.CheckAsync();
            }
        }
    }

    /// <summary>Restores a damaged backup, another state machine's, or one that the state machine cannot read.</summary>
    public static async Task RestoreWrongBackupAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (PickService(run, static _ => true) is not { } service)
        {
            return;
        }

        run.Begin(service.Name);
        var backup = PickBackup(run, service);
        var options = new RestoreOptions { IsDryRun = run.Random.Chance(0.2) };
        if (backup is not null && run.Random.Chance(0.3))
        {
            var position = run.Random.Next(backup.Bytes.Length);
            var bytes = backup.Bytes.ToArray();
            bytes[position] ^= 0x04;
            backup = new BackupFile(run.Random.Chance(0.5) ? bytes : bytes[..position], []);
        }
        else
        {
            backup = await GetForeignBackupAsync(run);
            options = options with { SourceGroup = backup.Services[0].Name };
        }

        if (await TryRestoreAsync(service, backup, options) is var outcome && outcome != RaftOutcome.NotDone)
        {
            cluster.Report($"a wrong backup was not refused; {outcome} for {service.Name} from {options.SourceGroup}");
        }
    }

    public static async Task RestoreIntoNewClusterAsync(StepRun run)
    {
        if (PickService(run, static _ => true) is not { } service || PickBackup(run, service) is not { } backup)
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            await CloseAsync(service);
            var rewind = BeginRewind(service, static _ => []);
            service.Redeploy();
            await RepeatRestoreAsync(service, backup, new RestoreOptions());
            await EndRestoreAsync(service, rewind, backup);
        });
    }

    /// <summary>Loses all disks, and bootstraps an empty group of the same name while clients keep their revisions.</summary>
    public static async Task BootstrapAgainAsync(StepRun run)
    {
        if (PickService(run, static _ => true) is not { } service)
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            var cluster = run.Cluster;
            var frontEnd = service.StartFrontEnd();
            service.VerifiedGroup = default;
            var isBound = service.Group.Leader?.Node?.Configuration.IsWaiting == false
                && await ReachesLeaderAsync() && await ReachesLeaderAsync() && !service.VerifiedGroup.IsNone;
            await CloseAsync(service);
            var rewind = BeginRewind(service, static _ => []);
            service.Redeploy();
            await cluster.UntilAsync(() => service.Group.Leader is not null);
            rewind.End = cluster.Now;
            await InitializeAsync(service);
            if (isBound && await ReachesLeaderAsync())
            {
                cluster.Report($"a running client has moved to another cluster; {service.Name}");
            }

            cluster.World.System.Stop(frontEnd.Actor);

            Task<bool> ReachesLeaderAsync() =>
                cluster.TryAsync(frontEnd.RequestAsync<IRaftReply>(new VerifyLeader(), TimeSpan.FromSeconds(2)));
        });
    }

    /// <summary>Checks that the group waits which has just replaced a lost one.</summary>
    public static void RequireWait(Service service)
    {
        if (service.NeedsInit && service.Group.Leader?.Node is { Configuration.IsWaiting: false })
        {
            var lost = service.Neighbour is null ? "their disks" : "a group's folder";
            service.Cluster.Report($"servers that have lost {lost} serve without init; {service.Name}");
        }
    }

    private static async Task InitializeAsync(Service service)
    {
        RequireWait(service);

        // The operator of an archive opens its group, or restores it.
        while (service is { NeedsInit: true, Archiving: null }
            && !await service.Cluster.TryAsync(service.Admin.InitializeAsync()))
        {
            await service.Cluster.PauseAsync();
        }
    }

    /// <summary>Loses all replicas of a group but one, which may lag, and recovers the group from that one.</summary>
    public static async Task RecoverAsync(StepRun run)
    {
        if (PickService(run, static _ => true) is not { } service)
        {
            return;
        }

        var group = service.Group;
        RetiredDraws.Skip(run.Random);
        if (run.Pick(group.Voters) is not { } survivor)
        {
            return;
        }

        await ClusterFaults.IsolateAsync(run, [service], survivor.Id, share: run.Random.Pick(0, 1, 1));
        if (run.Cluster.Plan.StagesRaces && service.IsDurable)
        {
            await StagedRaces.AwaitFetchedStateAsync(survivor);
        }

        if (service.IsRewinding || run.Cluster.IsHealed || run.Cluster.IsReserved || !CanBeLost(group) || !CanSurvive(survivor))
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            var rewind = BeginRewind(service, key => service.Peek(survivor, key));
            var lastWrite = FindLastCommittedWrite(survivor);
            Lose(group, survivor);
            await run.WaitAsync();
            if (run.Random.Chance(0.2))
            {
                await run.Cluster.TryAsync(BackUpSurvivorAsync(service, lastWrite));
            }

            group.Accept(survivor.Id);
            RecoverOffline(survivor);
            await run.Cluster.UntilAsync(() => group.Leader is not null);
            rewind.End = run.Cluster.Now;
        });
    }

    /// <summary>Returns the index of the last committed write in a replica's journal; 0 if it is unknown.</summary>
    private static long FindLastCommittedWrite(Replica replica)
    {
        if (replica.Group.Leader?.Node is not { } leader || replica.Node is not { } node)
        {
            return 0;
        }

        for (var index = Math.Min(leader.CommitIndex, node.DurableIndex); index > node.Log.BaseIndex; index--)
        {
            if (node.Log.SlotAt(index).Kind is EntryKind.Command or EntryKind.Transaction
                && node.Log.TermAt(index) == leader.Log.TermAt(index))
            {
                return index;
            }
        }

        return 0;
    }

    private static async Task BackUpSurvivorAsync(Service service, long lastWrite)
    {
        var backup = await BackupFile.WriteAsync(service.Cluster, [service], allowsStale: true);
        if (backup.Index < lastWrite)
        {
            service.Cluster.Report($"a survivor's backup lacks its log; {service.Name} at {backup.Index} of {lastWrite}");
        }
    }

    // A leader may apply entries that only its followers have synced. Its state then promises more than its disk can keep.
    public static bool CanSurvive(Replica replica) =>
        replica.IsIntact && replica.Group.Voters.Contains(replica) && replica.Node!.Value.Configuration.Voters.Length >= 3
        && replica.Disk.Audit().LastIndex >= replica.Node.Value.LastApplied;

    public static Service? PickService(StepRun run, Func<Service, bool> isSuitable) =>
        run.Pick(run.Cluster.Services.Where(service => !service.IsRewinding && isSuitable(service)));

    private static BackupFile? PickBackup(StepRun run, Service service) =>
        run.Pick(run.Cluster.BackupFiles.Where(backup => backup.Services.Contains(service)));

    public static bool CanBeLost(ReplicaGroup group) =>
        group.Voters.Count >= 3 && group.Service.Hosts.InitialConfiguration.IsEmpty && group.Service.Group == group;

    public static async Task ExclusivelyAsync(StepRun run, Service service, Func<Task> action)
    {
        run.Begin(service.Name);
        service.IsRewinding = true;
        await action();
        service.IsRewinding = false;
        service.IsRecovering = false;
        service.IsClosed = false;
    }

    public static Task CloseAsync(Service service)
    {
        service.IsClosed = true;
        return service.Cluster.UntilAsync(() => service.PendingCalls == 0);
    }

    public static Rewind BeginRewind(Service service, Func<KeyHistory, long[]> kept)
    {
        service.Rewinds.Add(new Rewind(service.Cluster.Now, service.Keys.ToDictionary(static key => key, kept)));
        return service.Rewinds[^1];
    }

    public static void Lose(ReplicaGroup group, Replica survivor)
    {
        var service = group.Service;
        service.Cluster.Coverage.Count("majority lost", $"{group.Name}, survivor {survivor}");
        service.IsRecovering = true;
        foreach (var replica in group.Replicas.Where(one => one != survivor).ToList())
        {
            var process = service.ProcessOf(replica.Id);
            process.Kill();
            service.Hosts.MountEmptyDisk(replica.Server);
            process.StartProcess();
        }
    }

    public static void RecoverOffline(Replica survivor)
    {
        var process = survivor.Group.Service.ProcessOf(survivor.Id);
        process.Kill();
        var alone = new Configuration([new Server(survivor.Id, process.Address)]);
        var journal = survivor.Disk.Audit();
        var wallTime = survivor.Cluster.Now + survivor.Cluster.Clocks.OffsetOf(survivor.Id);
        var plan = RecoveryPlan.Create(survivor.Id, journal, alone);
        survivor.Disk.Recover(plan, wallTime);
        survivor.Group.OnRecovered(journal.LastTerm, journal.LastIndex);
        (survivor.Group.Service as TypedService)?.Operator.OnRecovered(plan.Term);
        process.StartProcess();
    }

    public static async Task RepeatRestoreAsync(Service service, BackupFile backup, RestoreOptions options)
    {
        while (await TryRestoreAsync(service, backup, options) != RaftOutcome.Done)
        {
            await service.Cluster.DelayAsync(TimeSpan.FromSeconds(1));
        }
    }

    private static async Task<RaftOutcome> TryRestoreAsync(
        Service service, BackupFile backup, RestoreOptions options, IReplacedStates? replaced = null)
    {
        // The backup says that it is unconfirmed, and the operator takes it anyway.
        backup.Divergences.ForEach(static divergence => divergence.IsAccepted = true);
        service.Archiving?.AllowOpening();
        var client = new BackupClient(service.Cluster.Services.Select(one =>
            new GroupBackup(one.Cluster.World.System, one.Name, () => one.Admin) { Replaced = replaced }));
        try
        {
            using var stream = new MemoryStream(backup.Bytes);
            var target = service.Group.KnownConfiguration.Identity.ToString();
            await client.RestoreAsync(
                stream, options with { Groups = [service.Name], RetryTimeout = RetryTimeout, TargetIdentity = target });
            service.Cluster.Coverage.Count("restored", service.Name);
            return RaftOutcome.Done;
        }
        catch (InvalidDataException) when (backup.Services.Count == 0)
        {
            return RaftOutcome.NotDone;
        }
        catch (BackupException failed)
        {
            service.Cluster.Trace("restore", failed.Message);
            if (backup.Services.Contains(service) && failed.Message.Contains("snapshot's checksum", StringComparison.Ordinal))
            {
                service.Cluster.Report($"an intact backup arrived damaged; {failed.Message}");
            }

            return failed.Outcome;
        }
    }

    public static async Task EndRestoreAsync(Service service, Rewind rewind, BackupFile backup)
    {
        rewind.End = service.Cluster.Now;
        await service.Cluster.DelayAsync(TimeSpan.Zero);
        rewind.Restored = backup.Lists;
        foreach (var key in service.Keys)
        {
            key.Require(backup.Lists[key]);
        }
    }

    private static async Task<BackupFile> GetForeignBackupAsync(StepRun run)
    {
        var cluster = run.Cluster;
        var foreign = cluster.ForeignService;
        if (foreign is null)
        {
            var kind = run.Random.Pick(LedgerKind.Incompatible, LedgerKind.Unrelated);
            foreign = new LedgerService(cluster, $"foreign{cluster.NextNumber()}", kind);
            cluster.ForeignService = foreign;
            foreign.Start();
            foreign.Hosts.Heal();
            await cluster.UntilAsync(() => foreign.FindStalled(TimeSpan.FromTicks(1)) is null);
            foreign.IsClosed = true;
            await BackupFile.WriteAsync(cluster, [foreign]);
            foreign.Hosts.Processes.ForEach(static process => process.Kill());
        }

        await cluster.UntilAsync(() => PickBackup(run, foreign) is not null);
        return PickBackup(run, foreign)!;
    }
}
