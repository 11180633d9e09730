using Raft.Actors.Client;

namespace Raft.Partitions.Client;

/// <summary>The way to the groups of a partitioned state, in production and in the simulation.</summary>
/// <param name="Client">The settings of the map's client. Those of partitions differ only in group and contacts.</param>
/// <param name="Resolve">Finds the supervisor of a partition, or of the map, at an address.</param>
/// <param name="Seed">Begins the clients' randomness.</param>
internal sealed record GroupAccess(RaftClientSettings Client, Func<int, string, IActorRef> Resolve, int Seed);
