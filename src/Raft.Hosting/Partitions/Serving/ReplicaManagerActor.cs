using Akka.Event;
using Raft.Actors.Logging;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Serving;

/// <summary>
/// Reconciles this server's replicas with the partition map: starts those that are assigned to it, and deletes those that the
/// map marks as discarded.
/// </summary>
internal sealed class ReplicaManagerActor(ServerEnvironment environment) : MapActor(environment.Groups)
{
    private readonly LogRateLimiter _errors = new(TimeSpan.FromSeconds(30));

    private enum Step
    {
        Reconcile,
        Wait,
    }

    protected override void PreStart() => Refresh(Step.Reconcile);

    protected override void OnReceive(object message)
    {
        if (message is Step.Reconcile)
        {
            Refresh(Step.Reconcile);
        }
        else
        {
            base.OnReceive(message);
        }
    }

    protected override void OnResult(object step, object result)
    {
        if (step is Step.Reconcile)
        {
            Reconcile();
        }
        else
        {
            ScheduleReconcile();
        }
    }

    protected override void OnFailure(object step, string reason)
    {
        Log.Debug(
            "{Server} failed to read or update the partition map, and kept its cached one: {Reason}", environment.Self, reason);
        ScheduleReconcile();
    }

    private void Reconcile()
    {
        // Verify the data on disk before reporting this server's zone, because no partition is placed until then. This
        // prevents a new partition map from bootstrapping empty partitions next to the data of a lost map.
        if (Map.FindServer(environment.Self) is not { } self
            || (self.Zone is null && !Try("use", Partition.MapId, () => environment.Replicas.VerifyOwnership(Map))))
        {
            ScheduleReconcile();
            return;
        }

        foreach (var partition in Map.Partitions.Where(partition => partition.Replicas.Contains(self.Id)))
        {
            Try("start", partition.Id, () => environment.Replicas.Start(Map, partition.Id, BootstrapConfigurationOf(partition)));
        }

        var deleted = self.Discards.Count(id => Try("delete", id, () => environment.Replicas.Discard(Map, id)));
        if (self.Zone != environment.Settings.Zone)
        {
            Change(new SetZone(self.Id, environment.Settings.Zone), Step.Wait);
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
