using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;

namespace Raft.Partitions.Serving;

/// <summary>
/// Reconciles this server's replicas with the partition map: starts those that are assigned to it, and deletes those that the
/// map marks as discarded.
/// </summary>
internal sealed class ReplicaManagerActor(ServerEnvironment environment) : MapActor(environment.Groups)
{
    private readonly LogRateLimiter _errors = new();
    private bool _hasMissedRecovery;

    private enum Step
    {
        Reconcile,
        Wait,
        CheckHistory,

        /// <summary>Ends a request that runs beside the reconciliation loop.</summary>
        None,
    }

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(Step.CheckHistory, Step.CheckHistory, TimeSpan.Zero, environment.Settings.Interval);
        Refresh(Step.Reconcile);
    }

    protected override void OnReceive(object message)
    {
        if (message is Step.Reconcile)
        {
            Refresh(Step.Reconcile);
        }
        else if (message is Step.CheckHistory)
        {
            AskOnce(Partition.MapId, environment.Address, new GetStatus(), Step.CheckHistory);
        }
        else
        {
            base.OnReceive(message);
        }
    }

    protected override void OnResult(object step, object result)
    {
        switch (step, result)
        {
            case (Step.Reconcile, _):
                Reconcile();
                break;
            case (Step.CheckHistory, RaftStatus status):
                CheckHistory(status);
                break;
            case (Step.Wait, _):
                ScheduleReconcile();
                break;
            case (ConfirmReplicas confirmation, Members { All: [var only] }) when only.Id == environment.Self:
                Change(confirmation, Step.None);
                break;
        }
    }

    protected override void OnFailure(object step, string reason)
    {
        Log.Debug(
            "{Server} failed to read or update the partition map, and kept its cached one: {Reason}", environment.Self, reason);
        if (step is Step.Reconcile or Step.Wait)
        {
            ScheduleReconcile();
        }
    }

    /// <summary>
    /// Stops all replicas while this server's map belongs to an abandoned history. The partitions have no discovery of their own,
    /// and clients with a cached map would keep writing to them.
    /// </summary>
    private void CheckHistory(RaftStatus map)
    {
        _hasMissedRecovery = map.LastLogIndex > 0 && TermLimits.IsRecoveryBetween(map.LastLogTerm, map.Term);
        if (!_hasMissedRecovery)
        {
            return;
        }

        foreach (var id in environment.Replicas.Started)
        {
            if (Try("stop", id, () => environment.Replicas.Stop(id)))
            {
                Log.Warning(
                    "{Server} stopped its replica of {Group}: the partition map was recovered by force without this server "
                    + "(docs/operations/troubleshooting.md, Two histories)",
                    environment.Self, Partition.GroupOf(Name, id));
            }
        }
    }

    private void Reconcile()
    {
        foreach (var id in environment.Replicas.Started.Where(id => Map.IsRecovered || IsSuperseded(id)))
        {
            Try("stop", id, () => environment.Replicas.Stop(id));
        }

        if (_hasMissedRecovery || Map.FindServer(environment.Self) is not { } self)
        {
            ScheduleReconcile();
            return;
        }

        // Verify the data on disk before reporting this server's zone, because no partition is placed until then. This
        // prevents a new partition map from bootstrapping empty partitions next to the data of a lost map.
        if (self.Zone is null && !Try("use", Partition.MapId, () => environment.Replicas.VerifyOwnership(Map)))
        {
            ReportOrphans(self);
            return;
        }

        foreach (var partition in Map.Partitions.Where(one => one.Replicas.Contains(self.Id) && !IsSuperseded(one.Id)))
        {
            Start(partition);
        }

        var deleted = self.Discards.Count(id => Try("delete", id, () => environment.Replicas.Discard(Map, id)));
        if (self.Zone != environment.Settings.Zone)
        {
            Change(new SetZone(self.Id, environment.Settings.Zone) { Map = Map.Identity }, Step.Wait);
        }
        else if (deleted > 0 && deleted == self.Discards.Length)
        {
            Change(new ConfirmDiscards(self.Id, self.Ordered), Step.Wait);
        }
        else
        {
            ScheduleReconcile();
        }
    }

    // The replicas of a partition that was reset, or is recovered from another server, must not form a majority again.
    private bool IsSuperseded(int id) => Map.Find(id) is { } partition
        ? partition.IsRecovering && !partition.Wanted.Contains(environment.Self)
        : id <= Map.LastId;

    private void Start(Partition partition)
    {
        if (partition.IsRecovering && !Try("recover", partition.Id, () => environment.Repairs.Recover(Map, partition)))
        {
            return;
        }

        Try("start", partition.Id, () => environment.Replicas.Start(Map, partition.Id, BootstrapConfigurationOf(partition)));
        if (partition.IsRecovering)
        {
            // The confirmation orders the deletion of the other replicas, so wait until this one serves.
            Query(partition.Id, new ReadMembers(), new ConfirmReplicas(partition.Id, partition.Changed));
        }
    }

    private void ReportOrphans(PartitionServer self)
    {
        FoundReplicas? found = null;
        Try("list", Partition.MapId, () => found = environment.Repairs.FindOrphans(Map));
        if (found is not null && (found.Map != self.Found?.Map || !found.Partitions.SequenceEqual(self.Found.Partitions)))
        {
            Change(new ReportReplicas(self.Id, found), Step.Wait);
        }
        else
        {
            ScheduleReconcile();
        }
    }

    private Configuration BootstrapConfigurationOf(Partition partition) => partition.IsBootstrapped
        ? Configuration.Empty
        : new([.. partition.Replicas.Select(id => new Server(new ServerId(id), Map.FindServer(id)!.Address))]);

    // One damaged replica must not prevent the others from running.
    private bool Try(string verb, int partition, Action work)
    {
        try
        {
            work();
            return true;
        }
        catch (Exception failure)
        {
            if (_errors.ShouldLog(Now, out _))
            {
                Log.Error("{Server} failed to {Action} its replica of {Group}: {Reason}",
                    environment.Self, verb, Partition.GroupOf(Name, partition), failure.Message);
            }

            return false;
        }
    }

    private void ScheduleReconcile() => Timers.StartSingleTimer(Step.Reconcile, Step.Reconcile, environment.Settings.Interval);
}
