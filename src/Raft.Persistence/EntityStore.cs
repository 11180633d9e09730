using Raft.Persistence.Client;

namespace Raft.Persistence;

/// <summary>
/// This process's connection to the group that stores the entities. Inject it, or get it from
/// <see cref="RaftPersistence"/>, for imports and administration. It has the same lifetime as its runtime. Thread-safe.
/// </summary>
public sealed class EntityStore
{
    internal EntityStore(RaftClient client, EntityClient group)
    {
        Client = client;
        Group = group;
    }

    /// <summary>The group's client, for administrative requests such as membership changes.</summary>
    public RaftClient Client { get; }

    internal EntityClient Group { get; }

    /// <summary>
    /// An Akka <c>Setup</c> that replaces the runtime's <see cref="EntityStore"/> for one actor system. Tests use it to
    /// inject faults.
    /// </summary>
    internal sealed class Override(EntityStore store) : Akka.Actor.Setup.Setup
    {
        public EntityStore Store => store;
    }
}
