using Raft.Partitions;
using Raft.Persistence.Client;

namespace Raft.Persistence;

/// <summary>
/// This process's connection to the group or partitions that store the entities. Inject it, or get it from
/// <see cref="RaftPersistence"/>, for imports and administration. It has the same lifetime as its runtime. Thread-safe.
/// </summary>
public sealed class EntityStore
{
    internal EntityStore(RaftClient client, EntityGroups groups)
    {
        Client = client;
        Groups = groups;
    }

    /// <summary>
    /// The group's client, for administrative requests such as membership changes. With partitions, this is the client of the
    /// group that replicates the partition map, whose membership determines the servers of all partitions.
    /// </summary>
    public RaftClient Client { get; }

    /// <summary>
    /// The client for inspecting partitions and draining servers; null if a single group stores all entities.
    /// </summary>
    public PartitionClient? Partitions => Groups.Partitions;

    internal EntityGroups Groups { get; }

    /// <summary>
    /// An Akka <c>Setup</c> that replaces the runtime's <see cref="EntityStore"/> for one actor system. Tests use it to
    /// inject faults.
    /// </summary>
    internal sealed class Override(EntityStore store) : Akka.Actor.Setup.Setup
    {
        public EntityStore Store => store;
    }
}
