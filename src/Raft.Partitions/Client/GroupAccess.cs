namespace Raft.Partitions.Client;

/// <summary>
/// The settings and the actor resolver for reaching the Raft groups of a partitioned group, in production or in the
/// simulation.
/// </summary>
/// <param name="Client">
/// The client settings for the group that replicates the partition map. The partitions' clients differ only in group name and
/// contacts.
/// </param>
/// <param name="Resolve">
/// Resolves the supervisor actor of a partition, or of the map's group, from a partition ID and a server address.
/// </param>
/// <param name="Seed">The seed of the clients' random number generators.</param>
internal sealed record GroupAccess(RaftClientSettings Client, Func<int, string, IActorRef> Resolve, int Seed);
