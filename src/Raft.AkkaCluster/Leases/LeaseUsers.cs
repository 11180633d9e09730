using System.Collections.Immutable;
using Akka.Actor;
using Raft.Locks;

namespace Raft.AkkaCluster.Leases;

/// <summary>
/// Records which actor acquires each lease of an actor system: a singleton's manager, or a shard. Their descendants then find
/// their lease without knowing how Akka names it. Thread-safe.
/// </summary>
internal sealed class LeaseUsers : IExtension
{
    private readonly Lock _lock = new();
    private readonly Dictionary<RaftLease, IActorRef> _actors = [];
    private readonly Dictionary<IActorRef, ImmutableHashSet<RaftLease>> _leases = [];

    public static LeaseUsers Get(ActorSystem system) => system.WithExtension<LeaseUsers, Provider>();

    /// <summary>Records the actor that is running on this thread, if there is one, in place of the lease's last user.</summary>
    public void AddCurrentActor(RaftLease lease)
    {
        if (ActorCell.GetCurrentSelfOrNoSender() is not { } actor)
        {
            return;
        }

        lock (_lock)
        {
            Remove(lease);
            _actors[lease] = actor;
            _leases[actor] = LeasesOf(actor).Add(lease);
        }
    }

    public void Remove(RaftLease lease)
    {
        lock (_lock)
        {
            if (!_actors.Remove(lease, out var actor))
            {
                return;
            }

            _leases[actor] = _leases[actor].Remove(lease);
            if (_leases[actor].IsEmpty)
            {
                _leases.Remove(actor);
            }
        }
    }

    public ImmutableHashSet<RaftLease> LeasesOf(IActorRef actor)
    {
        lock (_lock)
        {
            return _leases.GetValueOrDefault(actor, []);
        }
    }

    private sealed class Provider : ExtensionIdProvider<LeaseUsers>
    {
        public override LeaseUsers CreateExtension(ExtendedActorSystem system) => new();
    }
}
