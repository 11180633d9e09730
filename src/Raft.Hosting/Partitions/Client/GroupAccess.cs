using Raft.Actors.Client;

namespace Raft.Partitions.Client;

/// <summary>
/// The settings and the actor resolver for reaching the Raft groups of a partitioned group, in production or in the
/// simulation.
/// </summary>
/// <param name="Client">
/// The settings of the map's client. The partitions' clients differ only in group name and contacts.
/// </param>
/// <param name="Resolve">Resolves the supervisor of a partition, or of the map, at an address.</param>
/// <param name="Seed">The seed of the clients' random number generators.</param>
internal sealed record GroupAccess(RaftClientSettings Client, Func<int, string, IActorRef> Resolve, int Seed);
