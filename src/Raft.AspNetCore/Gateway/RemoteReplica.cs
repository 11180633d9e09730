using System.Collections.Immutable;
using Akka.Actor;
using Raft.Actors.Common.Dispatch;
using Raft.AspNetCore.Requests;
using Raft.Messages;
using Raft.Partitions;

namespace Raft.AspNetCore.Gateway;

/// <summary>Another server's replica of a partition, which handles one request for a server that has no replica.</summary>
/// <param name="Actor">The replica's supervisor. It must not be watched, like any remote actor.</param>
/// <param name="Status">The replica's status when it was chosen.</param>
/// <param name="Addresses">The addresses of all of the partition's replicas.</param>
/// <param name="Refusal">The error for a request that only a local replica can serve.</param>
internal sealed record RemoteReplica(IActorRef Actor, RaftStatus Status, ImmutableArray<string> Addresses, string Refusal)
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Finds the partition's leader, or else the responding replica with the latest term.</summary>
    /// <exception cref="RequestRefusedException">The partition does not exist, or the map or all replicas are down.</exception>
    public static async Task<RemoteReplica> FindAsync(
        ActorSystem system, ServerId self, PartitionClient client, string group, CancellationToken aborted)
    {
        var parent = Partition.ParentOf(group)!;
        var missing = $"server {self} has no replica of '{RequestTarget.Truncate(group)}'";
        PartitionMap map;
        try
        {
            map = await client.GetMapAsync(aborted);
        }
        catch (RaftRequestException failed)
        {
            throw Unavailable($"{missing}, and failed to read the map ({failed.Message}); use a server that has a replica");
        }

        var partition = map.Partitions.FirstOrDefault(partition => Partition.GroupOf(parent, partition.Id) == group)
            ?? throw new RequestRefusedException(
                StatusCodes.Status404NotFound,
                $"{missing}, and there is no such partition; 'partitions' at groups/{parent} lists the partitions");

        // The map names this server shortly before its replica starts.
        var others = partition.Replicas.Remove(self.Value);
        var addresses = map.AddressesOf(others);
        var names = string.Join(", ", others);
        var refusal = $"the request concerns one replica, and {missing}; send it to one of {names}";
        RemoteReplica? best = null;
        await foreach (var probe in Task.WhenEach(addresses.Select(ProbeAsync)))
        {
            var replica = await probe;
            if (replica?.Status.Role == RaftRole.Leader && replica.Status.Term >= (best?.Status.Term ?? 0))
            {
                return replica;
            }

            best = replica?.Status.Term > (best?.Status.Term ?? -1) ? replica : best;
        }

        return best ?? throw Unavailable(others.IsEmpty
            ? $"{missing}, and no other server has one yet; see 'partitions' at groups/{parent}"
            : $"{missing}, and its replicas on {names} did not respond; see 'partitions' at groups/{parent}");

        async Task<RemoteReplica?> ProbeAsync(string address)
        {
            var actor = RaftClient.ResolveServer(system, address, group);
            try
            {
                return await actor.AskRemoteAsync(new GetStatus(), StatusTimeout, aborted) is RaftStatus status
                    ? new(actor, status, addresses, refusal)
                    : null;
            }
            catch (AskTimeoutException)
            {
                return null;
            }
        }
    }

    private static RequestRefusedException Unavailable(string reason) => new(StatusCodes.Status503ServiceUnavailable, reason);
}
