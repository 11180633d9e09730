using Akka.Event;
using Raft.Actors.LogLines;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Serving;

/// <summary>Runs the replicas that the map gives this server, and deletes those that it orders away.</summary>
internal sealed class KeeperActor(ServerEnvironment environment) : MapActor(environment.Groups)
{
    private readonly LinePace _errors = new(TimeSpan.FromSeconds(30));

    protected override void PreStart() => Look();

    private void Look() => Refresh(Keep, Rest);

    private void Keep()
    {
        // No partition is placed until this server says its zone. So a new map begins no empty state beside a lost map's data.
        if (Map.FindServer(environment.Self) is not { } self
            || (self.Zone is null && !Try("use", Partition.OfMap, () => environment.Replicas.RequireOwn(Map))))
        {
            Rest();
            return;
        }

        foreach (var partition in Map.Partitions.Where(partition => partition.Replicas.Contains(self.Id)))
        {
            Try("start", partition.Id, () => environment.Replicas.Start(Map, partition.Id, FoundersOf(partition)));
        }

        var deleted = self.Discards.Count(id => Try("delete", id, () => environment.Replicas.Discard(Map, id)));
        if (self.Zone != environment.Settings.Zone)
        {
            Change(new SetZone(self.Id, environment.Settings.Zone), Rest, Rest);
        }
        else if (deleted > 0 && deleted == self.Discards.Length)
        {
            Change(new ConfirmDiscards(self.Id, self.Ordered), Rest, Rest);
        }
        else
        {
            Rest();
        }
    }

    private Configuration FoundersOf(Partition partition) => partition.IsFounded
        ? Configuration.Empty
        : new([.. partition.Replicas.Select(id => new Server(new ServerId(id), Map.FindServer(id)!.Address))]);

    // One damaged replica must not keep the others from running.
    private bool Try(string verb, int partition, Action work)
    {
        try
        {
            work();
            return true;
        }
        catch (Exception failure)
        {
            if (_errors.IsTold(Now, out _))
            {
                Log.Error("{0} cannot {1} its replica of {2}: {3}",
                    environment.Self, verb, Partition.GroupOf(Name, partition), failure.Message);
            }

            return false;
        }
    }

    private void Rest(string failure)
    {
        Log.Debug("{0} goes on with the map that it has: {1}", environment.Self, failure);
        Rest();
    }

    private void Rest() => After(environment.Settings.Interval, nameof(Look), Look);
}
