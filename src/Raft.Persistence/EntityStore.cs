using Raft.Actors.Client;
using Raft.Partitions;
using Raft.Persistence.Client;

namespace Raft.Persistence;

/// <summary>
/// This process's connection to the group, or the partitions, that hold the entities. Inject it, or get it from
/// <see cref="RaftPersistence"/>, for backups, imports and operators' requests. It lives as long as its runtime. Thread-safe.
/// </summary>
public sealed class EntityStore
{
    internal EntityStore(RaftClient client, EntityGroups groups) => (Client, Groups) = (client, groups);

    /// <summary>
    /// A client of the group, for operators' requests such as a membership change. With partitions it is the map's group, whose
    /// members are the servers.
    /// </summary>
    public RaftClient Client { get; }

    /// <summary>For operators: shows the partitions and drains servers. Null if one group holds all entities.</summary>
    public PartitionClient? Partitions => Groups.Partitions;

    internal EntityGroups Groups { get; }

    /// <summary>Gives an actor system another store than its runtime's. Tests inject faults with it.</summary>
    internal sealed class Override(EntityStore store) : Akka.Actor.Setup.Setup
    {
        public EntityStore Store => store;
    }
}
