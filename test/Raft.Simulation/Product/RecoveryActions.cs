using Raft.Actors.Servers.Maintenance;
using Raft.Backups;
using Raft.Partitions;

namespace Raft.Simulation.Product;

/// <summary>Disasters, each with the operator's remedy. The model permits only the loss that its page documents.</summary>
internal static class RecoveryActions
{
    public static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(10);

    public static async Task RestoreAsync(StepRun run)
    {
        if (PickService(run, static _ => true) is { } service && PickArchive(run, service) is { } archive)
        {
            await RestoreAsync(run, service, archive);
        }
    }

    public static async Task RestoreAsync(StepRun run, Service service, Archive archive)
    {
        var pausing = run.Random.Chance(0.4) ? (service as TypedService)?.Operator : null;
        await ExclusivelyAsync(run, service, () => pausing?.WhilePausedAsync(ReplaceAsync) ?? ReplaceAsync());

        async Task ReplaceAsync()
        {
            var rewind = BeginRewind(service, service.Keys, key => archive.Lists[key]);
            var outcome = await TryRestoreAsync(service, archive, new RestoreOptions());
            if (outcome == RaftOutcome.NotDone)
            {
                service.Rewinds.Remove(rewind);
                return;
            }

            if (outcome == RaftOutcome.Unknown)
            {
                await RepeatRestoreAsync(service, archive, new RestoreOptions());
            }

            await EndRestoreAsync(service, rewind, archive);
        }
    }

    /// <summary>Restores a damaged archive, another state machine's, or one that the state machine cannot read.</summary>
    public static async Task RestoreWrongArchiveAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (PickService(run, static one => one.Backup is not null) is not { } service)
        {
            return;
        }

        run.Begin(service.Name);
        var archive = PickArchive(run, service);
        var options = new RestoreOptions { IsDryRun = run.Random.Chance(0.2) };
        if (archive is not null && run.Random.Chance(0.3))
        {
            var position = run.Random.Next(archive.Bytes.Length);
            var bytes = archive.Bytes.ToArray();
            bytes[position] ^= 0x04;
            archive = new Archive(run.Random.Chance(0.5) ? bytes : bytes[..position], []);
        }
        else
        {
            archive = await GetForeignArchiveAsync(run, service);
            options = options with { SourceGroup = archive.Services[0].Name };
        }

        if (await TryRestoreAsync(service, archive, options) is var outcome && outcome != RaftOutcome.NotDone)
        {
            cluster.Report($"a wrong archive was not refused; {outcome} for {service.Name} from {options.SourceGroup}");
        }
    }

    public static async Task RestoreIntoNewClusterAsync(StepRun run)
    {
        if (PickService(run, static _ => true) is not { } service || PickArchive(run, service) is not { } archive)
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            await CloseAsync(service);
            var rewind = BeginRewind(service, service.Keys, static _ => []);
            service.Deploy();
            await RepeatRestoreAsync(service, archive, new RestoreOptions());
            await EndRestoreAsync(service, rewind, archive);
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
            await CloseAsync(service);
            var rewind = BeginRewind(service, service.Keys, static _ => []);
            service.Deploy();
            await run.Cluster.UntilAsync(() => service.DataGroups is [_, ..] groups && groups.TrueForAll(IsLed));
            rewind.End = run.Cluster.Now;
        });

        static bool IsLed(ReplicaGroup group) => group.Leader is not null;
    }

    /// <summary>Loses all replicas of a group but one, which may lag, and recovers the group from that one.</summary>
    public static async Task RecoverAsync(StepRun run)
    {
        if (PickService(run, static _ => true) is not { } service || run.Pick(service.DataGroups) is not { } group
            || run.Pick(group.Voters) is not { } survivor)
        {
            return;
        }

        // A merge's source is needed for a moment after its last slots have left.
        if (service is { IsDurable: false, Partitions: { } client } && run.Random.Chance(0.3)
            && run.Pick(service.DataGroups.Except([group])) is { } target)
        {
            await run.Cluster.TryAsync(client.MergeAsync(group.Id, target.Id));
            await run.AwaitAsync(() => !service.DataGroups.Contains(group));
        }
        else
        {
            await ClusterFaults.IsolateAsync(run, [service], survivor.Id, share: run.Random.Pick(0, 1, 1));
        }

        if (run.Cluster.Plan.StagesRaces && service is { IsDurable: true, IsPartitioned: false })
        {
            await StagedRaces.AwaitFetchedStateAsync(survivor);
        }

        if (service.IsRewinding || run.Cluster.IsHealed || run.Cluster.IsReserved || !CanBeLost(group) || !CanSurvive(survivor))
        {
            return;
        }

        if (!service.DataGroups.Contains(group))
        {
            run.Cluster.Coverage.Count("slotless partition lost", group.Name);
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            var rewind = BeginRewind(service, KeysOf(group), key => service.Peek(survivor, key));
            var lost = Lose(group, survivor);
            await run.WaitAsync();
            if (service.Backup is not null && run.Random.Chance(0.2))
            {
                await run.Cluster.TryAsync(Archive.WriteAsync(run.Cluster, [service], allowsStale: true));
            }

            group.Accept(survivor.Id);
            if (service.IsPartitioned)
            {
                await Task.WhenAll(RecoverPartitionAsync(group), MayReturnAsync(run, group, lost));
            }
            else
            {
                RecoverOffline(survivor);
            }

            await run.Cluster.UntilAsync(() => group.Leader is not null || !service.Groups.Contains(group));
            rewind.End = run.Cluster.Now;
        });
    }

    /// <summary>Loses all replicas of a partition, gives its slots to a new one, and restores them from any backup.</summary>
    public static async Task ResetAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (PickService(run, static one => one.IsPartitioned) is not { } service
            || run.Pick(service.DataGroups.Where(CanBeLost)) is not { } group)
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            var rewind = BeginRewind(service, KeysOf(group), static _ => []);
            var returning = MayReturnAsync(run, group, Lose(group, survivor: null));
            await CloseAsync(service);
            var slot = -1;
            while (service.Groups.Contains(group))
            {
                slot = service.State.Map.Owners.IndexOf(group.Id);
                await cluster.TryAsync(service.Partitions!.ResetAsync(group.Id));
                await cluster.PauseAsync();
            }

            await returning;
            await cluster.UntilAsync(() => service.State.Map.Partitions.All(static one => one.IsBootstrapped));
            rewind.End = cluster.Now;
            if (slot >= 0 && PickArchive(run, service) is { } archive)
            {
                await RestorePartitionAsync(service, service.GroupOf(service.State.Map.Owners[slot]), archive);
            }
        });
    }

    /// <summary>Loses the partition map on all servers, and rebuilds it from the replicas. No write may be lost.</summary>
    public static async Task RebuildMapAsync(StepRun run)
    {
        var cluster = run.Cluster;
        if (PickService(run, static one => one.IsPartitioned && one.DataGroups.Count > 0 && one.DataGroups.TrueForAll(CanBeLost))
            is not { } service)
        {
            return;
        }

        // Discovery would not find a server that is being scaled away, and its replicas would be missing.
        var isDiscovered = cluster.Plan.Discovery is not null;
        if (isDiscovered && service.State.Map.Servers.Any(server => !cluster.Members.Contains(new ServerId(server.Id))))
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            var state = service.State;
            var generation = state.Map.Generation;
            state.InitialConfiguration = new([.. state.Map.Servers.Select(static one => new Server(new(one.Id), one.Address))]);
            state.Processes.ForEach(static process => process.Kill());
            state.ServersOf(Partition.MapId).ToList().ForEach(state.MountEmptyDisk);
            service.ForgetGroup(Partition.MapId);
            service.IsRecovering = true;
            var identity = state.Map.Identity;
            state.Processes.ForEach(static process => process.StartProcess());

            // A real connection ends with its process, so no message of the lost map reaches the new one.
            state.SetOutage(Partition.MapId, isDown: true);
            await cluster.PauseAsync();
            state.SetOutage(Partition.MapId, isDown: false);
            await cluster.UntilAsync(() => !isDiscovered || cluster.Members.TrueForAll(service.Root.KnownConfiguration.Contains));
            var attemptsWithoutFaults = 0;
            while (state.Map.Generation == generation || state.Map.Identity != identity || state.Map.IsRebuilding)
            {
                // The remains of a partition that was reset or retired never respond.
                attemptsWithoutFaults += cluster.IsHealed && state.Map.IsRebuilding ? 1 : 0;
                await cluster.TryAsync(service.Partitions!.RebuildMapAsync(force: attemptsWithoutFaults > 2));
                await cluster.DelayAsync(TimeSpan.FromSeconds(1));
            }
        });
    }

    /// <summary>Recovers the map's group from a survivor that may lag. Half of the time the partitions are lost too.</summary>
    public static async Task RecoverMapAsync(StepRun run)
    {
        if (PickService(run, static one => one.IsPartitioned) is not { } service
            || run.Pick(service.Root.Voters) is not { } survivor)
        {
            return;
        }

        // The survivor lags in the map's group, or in all groups, while slots move.
        var network = service.State.NetworkOf(Partition.MapId);
        var others = run.Cluster.Servers.Remove(survivor.Id).ToList();
        others.ForEach(other => network.Cut(other, survivor.Id));
        if (service is { IsDurable: false, DataGroups: [var first, .. var rest], Partitions: { } client })
        {
            await run.Cluster.TryAsync(rest is [] ? client.SplitAsync(first.Id) : client.MergeAsync(first.Id, rest[0].Id));
            await run.AwaitMoveAsync();
        }

        await ClusterFaults.IsolateAsync(run, [service], survivor.Id, share: run.Random.Pick(0, 1));
        others.ForEach(other => network.Heal(other, survivor.Id));
        if (!service.IsRewinding && !run.Cluster.IsHealed && !run.Cluster.IsReserved && CanSurvive(survivor)
            && service.Root == survivor.Group && service.DataGroups is [_, ..] groups && groups.TrueForAll(CanBeLost))
        {
            var lost = run.Random.Chance(0.5) ? groups.FindAll(group => CanSurvive(group[survivor.Id])) : [];
            await ExclusivelyAsync(run, service, () => RecoverMapAsync(survivor, lost));
        }
    }

    /// <summary>Loses the other replicas of the map and of some partitions. Only those partitions may lose writes.</summary>
    public static async Task RecoverMapAsync(Replica survivor, List<ReplicaGroup> lost)
    {
        var service = survivor.Group.Service;
        var cluster = service.Cluster;
        var rewind = BeginRewind(service, [.. lost.SelectMany(KeysOf).Distinct()], PeekSurvivor);
        lost.ForEach(group => group.Accept(survivor.Id));
        lost.ForEach(group => Lose(group, group[survivor.Id]));
        await RecoverMapGroupAsync(survivor);
        var attemptsWithoutFaults = 0;
        while (service.State.Map.NeedsRebuild || lost.Count > 0)
        {
            await cluster.TryAsync(service.Partitions!.RebuildMapAsync(force: attemptsWithoutFaults > 2));
            if (!service.State.Map.IsRecovered)
            {
                var isOnlySuspected = attemptsWithoutFaults > 0;
                await Task.WhenAll(lost.Select(group => RecoverPartitionAsync(group, isOnlySuspected)));
                lost = [];
                attemptsWithoutFaults += cluster.IsHealed ? 1 : 0;
                if (attemptsWithoutFaults == 2 && service.State.Map.NeedsRebuild)
                {
                    // A server may still have a replica of a partition that was merged into a lost one.
                    var adopted = service.State.Map.Partitions.Select(partition => service.GroupOf(partition.Id));
                    lost = [.. adopted.Where(group => group.Leader is null && HasData(group))];
                }
            }

            await cluster.DelayAsync(TimeSpan.FromSeconds(1));
        }

        // A forced rebuild gives the lost slots to the only silent partition, which may never have been bootstrapped.
        while (attemptsWithoutFaults > 3 && service.DataGroups.Find(NeedsReset) is { } empty)
        {
            await cluster.TryAsync(service.Partitions!.ResetAsync(empty.Id));
            await cluster.PauseAsync();
        }

        await cluster.UntilAsync(() => service.State.Map.Partitions.All(static one => one.IsBootstrapped));
        rewind.End = cluster.Now;
        service.IsRecovering = false;

        static bool HasData(ReplicaGroup group) => group.Replicas.Any(static one => one.Node?.Log.LastIndex > 0);

        bool NeedsReset(ReplicaGroup group) => service.State.Map.Find(group.Id) is { IsBootstrapped: true } && !HasData(group);

        long[] PeekSurvivor(KeyHistory key) =>
            service.GroupOf(key)[survivor.Id] is { IsIntact: true } replica ? service.Peek(replica, key) : [];
    }

    /// <summary>Loses the other replicas of the map, recovers its group, and adds the servers again.</summary>
    public static async Task RecoverMapGroupAsync(Replica survivor)
    {
        var service = survivor.Group.Service;
        var cluster = service.Cluster;
        var servers = service.State.Map.Servers;
        Lose(service.Root, survivor);
        RecoverOffline(survivor);
        await cluster.UntilAsync(() => survivor.Node is { Role: RaftRole.Leader } node && node.LastApplied == node.Log.LastIndex);
        foreach (var server in servers)
        {
            var add = new AddVoter(new ServerId(server.Id), server.Address);
            while (service.State.Map.FindServer(server.Id) is not { IsMember: true })
            {
                await cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(add));
                await cluster.PauseAsync();
            }
        }
    }

    // A leader may apply entries that only its followers have synced. Its state then promises more than its disk can keep.
    public static bool CanSurvive(Replica replica) =>
        replica.IsIntact && replica.Group.Voters.Contains(replica) && replica.Node!.Value.Configuration.Voters.Length >= 3
        && replica.Disk.Audit().LastIndex >= replica.Node.Value.LastApplied;

    public static Service? PickService(StepRun run, Func<Service, bool> isSuitable) =>
        run.Pick(run.Cluster.Services.Where(service => !service.IsRewinding && isSuitable(service)));

    private static Archive? PickArchive(StepRun run, Service service) =>
        run.Pick(run.Cluster.Archives.Where(archive => archive.Services.Contains(service)));

    public static bool CanBeLost(ReplicaGroup group) => group.Voters.Count >= 3
        && group.Service is { State.InitialConfiguration.IsEmpty: true } service
        && (service.DataGroups.Contains(group) || (service.State.Map.Move?.From == group.Id && service.Groups.Contains(group)))
        && service.State.Map.Find(group.Id) is not { IsBootstrapped: false };

    /// <summary>Returns the keys that a group has, or is about to get.</summary>
    private static List<KeyHistory> KeysOf(ReplicaGroup group) => group.Service.Keys.FindAll(key =>
        group.Service.GroupOf(key) == group
        || (group.Service.State.Map.Move is { } move && move.To == group.Id && move.Slots.Contains(Service.SlotOf(key))));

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

    public static Rewind BeginRewind(Service service, List<KeyHistory> keys, Func<KeyHistory, long[]> kept)
    {
        service.Rewinds.Add(new Rewind(service.Cluster.Now, keys.ToDictionary(static key => key, kept)));
        return service.Rewinds[^1];
    }

    public static List<(Replica Old, Replica Empty)> Lose(ReplicaGroup group, Replica? survivor)
    {
        var service = group.Service;
        service.Cluster.Coverage.Count("majority lost", $"{group.Name}, survivor {survivor}");
        service.IsRecovering = true;
        var lost = group.Replicas.Where(one => one != survivor).ToList();
        foreach (var replica in lost)
        {
            var process = service.ProcessOf(replica.Id);
            process.Kill();
            service.State.MountEmptyDisk(replica.Server);
            process.StartProcess();
        }

        return lost.ConvertAll(old => (old, group[old.Id]));
    }

    /// <summary>Half of the time, restarts the lost servers with their old disks once the map has recorded the repair.</summary>
    private static async Task MayReturnAsync(StepRun run, ReplicaGroup group, List<(Replica Old, Replica Empty)> lost)
    {
        if (run.Random.Chance(0.5))
        {
            return;
        }

        var service = group.Service;
        await run.Cluster.UntilAsync(
            () => service.State.Map.Find(group.Id) is null or { IsRecovering: true } or { Replicas.Length: 1 });

        // A server that has deleted the empty replica would have deleted the old one.
        Replica? chosen = null;
        foreach (var (old, current) in lost.Where(one => group[one.Old.Id] == one.Empty))
        {
            // A server that has caught up meanwhile may be the chosen survivor. Once recovered, its disk is the only copy.
            if (service.State.Map.Find(group.Id) is { Wanted: [var survivor] } partition && survivor == old.Id.Value)
            {
                if (partition.Chosen?.Term != current.Disk.Audit().LastTerm)
                {
                    continue;
                }

                chosen = current;
            }

            run.Cluster.Coverage.Count("old disk returned", $"{group.Name} {old.Id}");
            Remount(old);
        }

        if (chosen is not null)
        {
            // The recovery is refused until the operator puts the chosen disk back.
            await run.WaitAsync();
            Remount(chosen);
        }
    }

    public static void Remount(Replica replica)
    {
        var process = replica.Group.Service.ProcessOf(replica.Id);
        process.Kill();
        replica.Server.Mount(replica.Disk, replica.Cluster.World.Now);
        process.StartProcess();
    }

    public static void RecoverOffline(Replica survivor)
    {
        var process = survivor.Group.Service.ProcessOf(survivor.Id);
        process.Kill();
        var alone = new Configuration([new Server(survivor.Id, process.Address)]);
        var journal = survivor.Disk.Audit();
        survivor.Disk.Recover(RecoveryPlan.Create(survivor.Id, journal, alone), survivor.Cluster.Clocks.OffsetOf(survivor.Id));
        survivor.Group.OnRecovered(journal.LastTerm, journal.LastIndex);
        process.StartProcess();
    }

    private static async Task RecoverPartitionAsync(ReplicaGroup group, bool isOnlySuspected = false)
    {
        var service = group.Service;
        var recoveries = CountRecoveries();
        while (service.State.Map.Find(group.Id) is { } partition && (partition.IsRecovering || CountRecoveries() == recoveries))
        {
            // A group that had no leader may just have been in an election. Its recovery is then rightly refused.
            if (isOnlySuspected && !partition.IsRecovering && group.Leader is not null)
            {
                return;
            }

            if (!partition.IsRecovering)
            {
                await service.Cluster.TryAsync(service.Partitions!.RecoverAsync(group.Id));
            }

            await service.Cluster.PauseAsync();
        }

        long CountRecoveries() => group.Replicas.Max(static one => one.Disk.Durable.Term) >> TermLimits.ElectionBits;
    }

    private static async Task RestorePartitionAsync(Service service, ReplicaGroup group, Archive archive)
    {
        // Slots may move in before the restore begins, and are then restored too.
        var rewind = BeginRewind(service, service.Keys, key => archive.Lists[key]);
        var before = service.State.Map;
        var options = new RestoreOptions { Partition = group.Id };
        while (service.DataGroups.Contains(group) && await TryRestoreAsync(service, archive, options) != RaftOutcome.Done)
        {
            await service.Cluster.DelayAsync(TimeSpan.FromSeconds(1));
        }

        rewind.End = service.Cluster.Now;
        if (service.State.Map.LastId == before.LastId && service.State.Map.Owners.SequenceEqual(before.Owners))
        {
            service.Keys.FindAll(key => service.GroupOf(key) != group).ForEach(key => rewind.Kept.Remove(key));
            await EndRestoreAsync(service, rewind, archive);
        }
    }

    public static async Task RepeatRestoreAsync(Service service, Archive archive, RestoreOptions options)
    {
        while (await TryRestoreAsync(service, archive, options) != RaftOutcome.Done)
        {
            await service.Cluster.DelayAsync(TimeSpan.FromSeconds(1));
        }
    }

    private static async Task<RaftOutcome> TryRestoreAsync(Service service, Archive archive, RestoreOptions options)
    {
        // The archive says that it is unconfirmed, and the operator takes it anyway.
        archive.Divergences.ForEach(static divergence => divergence.IsAccepted = true);
        service.Archiving?.AllowOpening();
        var client = new BackupClient(service.Cluster.Services.Select(static one => one.Backup).OfType<GroupBackup>());
        try
        {
            using var stream = new MemoryStream(archive.Bytes);
            await client.RestoreAsync(stream, options with { Groups = [service.Name], RetryTimeout = RetryTimeout });
            service.Cluster.Coverage.Count("restored", service.Name);
            return RaftOutcome.Done;
        }
        catch (InvalidDataException) when (archive.Services.Count == 0)
        {
            return RaftOutcome.NotDone;
        }
        catch (BackupException failed)
        {
            service.Cluster.Trace("restore", failed.Message);
            if (archive.Services.Contains(service) && failed.Message.Contains("snapshot's checksum", StringComparison.Ordinal))
            {
                service.Cluster.Report($"an intact archive arrived damaged; {failed.Message}");
            }

            // The last attempt succeeded, but its response was lost.
            var isDone = service.IsClosed && failed.Message.Contains("already been restored", StringComparison.Ordinal);
            return isDone ? RaftOutcome.Done : failed.Outcome;
        }
    }

    public static async Task EndRestoreAsync(Service service, Rewind rewind, Archive archive)
    {
        rewind.End = service.Cluster.Now;
        await service.Cluster.DelayAsync(TimeSpan.Zero);
        rewind.Restored = archive.Lists;
        foreach (var key in rewind.Kept.Keys)
        {
            key.Require(archive.Lists[key]);
        }
    }

    private static async Task<Archive> GetForeignArchiveAsync(StepRun run, Service target)
    {
        var cluster = run.Cluster;
        var foreign = cluster.ForeignServices.Find(one => one.IsPartitioned == target.IsPartitioned);
        if (foreign is null)
        {
            var kind = run.Random.Pick(LedgerKind.Incompatible, LedgerKind.Unrelated);
            foreign = new LedgerService(cluster, $"foreign{cluster.NextNumber()}", target.IsPartitioned ? 1 : 0, kind);
            cluster.ForeignServices.Add(foreign);
            foreign.Start();
            foreign.State.Heal();
            await cluster.UntilAsync(() => foreign.FindStalled(TimeSpan.FromTicks(1)) is null);
            foreign.IsClosed = true;
            await Archive.WriteAsync(cluster, [foreign]);
            foreign.State.Processes.ForEach(static process => process.Kill());
        }

        await cluster.UntilAsync(() => PickArchive(run, foreign) is not null);
        return PickArchive(run, foreign)!;
    }
}
