using Raft.Actors.Node;
using Raft.Actors.Settings;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Serving;

/// <summary>
/// Holds a rolling restart up until each replica of this server has caught up once. Later troubles do not count: one partition
/// that moves or has no leader must not take the server away from the clients of all others.
/// </summary>
internal sealed class ReplicaReadiness(ActorSystem system, RaftSettings settings)
{
    // Null until the map is known. Checks may overlap; at worst a replica is asked again.
    private volatile int[]? _behind;

    public async Task<string?> WhyNotAsync(TimeSpan patience, CancellationToken cancellation)
    {
        var before = _behind;
        if (before is [])
        {
            return null;
        }

        var answer = await ReadAsync(Partition.OfMap, PartitionJson.Write(new ReadMap(Known: -1))).ConfigureAwait(false);
        if (PartitionJson.TryRead<MapAnswer>(answer?.Result)?.Map is not { } map)
        {
            return "the server cannot read the map yet";
        }

        if (map.Owners.IsEmpty || map.Partitions.Any(one => !one.IsFounded && map.Owners.Contains(one.Id)))
        {
            return "the partitions have not begun yet";
        }

        var own = map.Partitions
            .Where(one => one.IsFounded && !map.IsUnused(one.Id) && one.Replicas.Contains(settings.ServerId.Value))
            .Select(static one => one.Id).Where(id => before is null || before.Contains(id)).ToList();
        var query = PartitionJson.Write<PartitionQuery>(new ReadMembers());
        var answers = await Task.WhenAll(own.Select(id => ReadAsync(id, query))).ConfigureAwait(false);
        int[] behind = [.. own.Where((_, place) => answers[place] is null)];
        if (_behind is not [])
        {
            _behind = behind;
        }

        return behind is [] ? null : $"the replicas of these partitions have not caught up yet: {string.Join(", ", behind)}";

        // A replica answers such a read once it has applied all that its leader had committed.
        async Task<ReadResult?> ReadAsync(int partition, byte[] question)
        {
            try
            {
                return await system.ActorSelection($"/user/{RaftSupervisor.NameOf(Partition.GroupOf(settings.Group, partition))}")
                    .Ask<object>(new Read(question, ReadConsistency.Follower), patience / 2, cancellation)
                    .ConfigureAwait(false) as ReadResult;
            }
            catch (AskTimeoutException)
            {
                return null;
            }
        }
    }
}
