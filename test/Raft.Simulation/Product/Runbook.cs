namespace Raft.Simulation.Product;

/// <summary>Acts as a service's operator: changes its members as planned, and responds to its alarms.</summary>
internal static class Runbook
{
    public static bool HasWantedMembers(Service service) => service.Hosts.HasFullMembership(service.Cluster.Members);

    public static async Task ChangeMembersAsync(Service service)
    {
        var cluster = service.Cluster;
        while (true)
        {
            await cluster.PauseAsync();
            if (service.Group.Leader?.Node is not { CommitIndex: > 1 } leader)
            {
                continue;
            }

            // A demoted server that is scaled away stays a nonvoter until its removal is committed, which may never happen. By
            // then the operator may want it back, as a new voter.
            if (!leader.Configuration.Contains(service.Demoted) && leader.CommitIndex >= leader.ConfigurationIndex)
            {
                service.Demoted = default;
            }

            // The first servers may all have been replaced, and must not bootstrap again when they lose their disks.
            service.Hosts.InitialConfiguration = Configuration.Empty;
            if (!service.IsRecovering)
            {
                EmptyAbandoned(service);
            }

            if (!service.IsRecovering && NextChange(service, leader.Configuration) is { } change)
            {
                var conditional = change with { PreviousIndex = leader.ConfigurationIndex };
                await cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(conditional));
            }
        }
    }

    public static async Task RespondToAlarmsAsync(Service service)
    {
        var cluster = service.Cluster;
        while (true)
        {
            await cluster.DelayAsync(TimeSpan.FromSeconds(2));
            var group = service.Group;
            RestartRemoved(service);
            RestartSuspended(group);
            AcceptReplays(group);
            EmptyDamagedOutsiders(group);
            await ChooseSourceAsync(group);
        }
    }

    private static MembershipRequest? NextChange(Service service, Configuration configuration)
    {
        var members = service.Cluster.Members;
        if (members.Find(member => !configuration.Contains(member)) is { IsNone: false } missing)
        {
            // Discovery adds a server by itself. Nobody repeats a request once its server has been added.
            return service.Cluster.Plan.Discovery is null ? new AddVoter(missing, service.ProcessOf(missing).Address) : null;
        }

        if (members.Exists(member => !configuration.IsVoter(member) && member != service.Demoted))
        {
            return null;
        }

        return configuration.Servers.FirstOrDefault(one => !members.Contains(one.Id)) is { } extra
            ? new RemoveServer(extra.Id)
            : null;
    }

    /// <summary>
    /// Empties the servers that say, or of which the verdict says, that a recovery has abandoned their entries.
    /// </summary>
    private static void EmptyAbandoned(Service service)
    {
        var verdict = service.Deployment.ReportOf(service.Group.Leader!.Id)?.OtherHistory ?? string.Empty;
        foreach (var replica in service.Group.Replicas.Where(static one => one.IsAbandoned).ToList())
        {
            if (replica.Node?.BrokenSafety is not null
                || verdict.StartsWith($"{replica.Id} has entries", StringComparison.Ordinal))
            {
                service.Cluster.Coverage.Count("abandoned server emptied", $"{replica.Id}");
                var process = service.ProcessOf(replica.Id);
                process.Kill();
                service.Hosts.MountEmptyDisk(replica.Server);
                process.StartProcess();
            }
        }
    }

    // Discovery does not add a server again that has been running since before its removal.
    private static void RestartRemoved(Service service)
    {
        if (service.Cluster.Plan.Discovery is null || service.Group.Leader?.Node is not { } leader)
        {
            return;
        }

        foreach (var replica in service.Cluster.Members.Select(member => service.Group[member]))
        {
            if (!leader.Configuration.Contains(replica.Id) && replica.HasKnownLeader)
            {
                service.Cluster.Coverage.Count("removed server restarted", $"{replica.Id}");
                service.ProcessOf(replica.Id).Kill();
                service.ProcessOf(replica.Id).StartProcess();
            }
        }
    }

    private static void RestartSuspended(ReplicaGroup group)
    {
        foreach (var replica in group.Replicas)
        {
            if (replica.Node?.Integrity.Problem?.Contains("restart the server", StringComparison.Ordinal) == true)
            {
                replica.Cluster.Coverage.Count("restart after too many repairs", $"{replica.Id}");
                replica.Cluster.Kill(replica.Id);
                replica.Cluster.Start(replica.Id);
            }
        }
    }

    // No build reproduces a state that a fault has changed (docs/operations/state-faults.md, Replay differs).
    private static void AcceptReplays(ReplicaGroup group)
    {
        foreach (var replica in group.Replicas.Where(static one => one is { Rewrite: null, HasReplayMismatch: true }))
        {
            replica.Cluster.Coverage.Count("replay accepted", $"{group.Name} {replica.Id}");
            replica.AcceptsReplay = true;
            group.Service.ProcessOf(replica.Id).Kill();
            group.Service.ProcessOf(replica.Id).StartProcess();
        }
    }

    // No leader sends heartbeats to a server that is not a member, so it cannot repair its journal.
    private static void EmptyDamagedOutsiders(ReplicaGroup group)
    {
        foreach (var replica in group.Replicas.Where(static one => one.Disk.IsJournalDamaged))
        {
            if (group.Leader?.Node is { } leader && !leader.Configuration.Contains(replica.Id))
            {
                replica.Cluster.Kill(replica.Id);
                group.Service.Hosts.MountEmptyDisk(replica.Server);
                replica.Cluster.Start(replica.Id);
            }
        }
    }

    private static async Task ChooseSourceAsync(ReplicaGroup group)
    {
        if (group.Service is LedgerService { KeepsDisputes: false } service
            && group.Leader?.Node is { Integrity.LastCheck.Outcome: CheckOutcome.NoMajority } leader
            && group.Voters.Where(IsServing).MinBy(service.HasDiverged) is { } source)
        {
            // A group that cannot commit accepts only its leader as the source.
            if (group.Voters.Count(CanStoreEntries) < leader.Configuration.QuorumSize)
            {
                source = group.Leader;
                group.Accept(source.Id);
            }

            service.Cluster.Coverage.Count("source chosen", $"{group.Name} {source.Id}");
            await service.Cluster.TryAsync(RoutineActions.VerifyAsync(group, source.Id));
        }

        bool CanStoreEntries(Replica replica) => replica.Node is not { } node || node.Log.LastIndex >= leader.Log.BaseIndex;

        bool IsServing(Replica replica) => replica is { DamagedAt: null, Node: { HasState: true } node }
            && !node.Integrity.IsIsolated && node.LastApplied >= leader.Log.BaseIndex;
    }
}
