using Akka.Actor;
using Raft.AkkaCluster.Leases;

namespace Raft.Locks;

/// <summary>Gives a cluster singleton or a sharded entity the fencing token of its lease (docs/guide/akka-leases.md).</summary>
public static class FencingExtensions
{
    /// <summary>
    /// Returns the fencing token of the lease under which an actor runs: that of its singleton or its shard. The token is higher
    /// than that of every earlier holder. Read it when the actor starts, and send it with each write to a resource that
    /// remembers the highest token, and rejects lower ones.
    /// </summary>
    /// <param name="context">The context of a singleton, of an entity, or of one of their descendants.</param>
    /// <returns>The token. If the lease was lost a moment ago, it is that lease's outdated token.</returns>
    /// <exception cref="InvalidOperationException">
    /// The actor runs under no Raft lease, because its singleton or shard region has no <c>LeaseImplementation</c>.
    /// </exception>
    public static long GetFencingToken(this IActorContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        var users = LeaseUsers.Get(context.System);

        // The root guardian is its own parent.
        var parent = (IInternalActorRef)context.Parent;
        for (var actor = parent; actor is ActorRefWithCell { Path: not RootActorPath }; actor = actor.Parent)
        {
            var leases = users.LeasesOf(actor);
            if (leases.Count > 1)
            {
                throw new InvalidOperationException(
                    $"{context.Self.Path} has no single fencing token, because {actor.Path} has acquired {leases.Count} leases; "
                    + $"read {nameof(RaftLease)}.{nameof(RaftLease.Token)} of the one that you mean.");
            }

            if (leases.SingleOrDefault()?.LastToken is { } token)
            {
                return token;
            }
        }

        throw new InvalidOperationException(
            $"{context.Self.Path} has no fencing token, because none of its ancestors holds a Raft lease; pass the "
            + $"{nameof(RaftLeaseOption)} of AddAkkaLease as the LeaseImplementation of its singleton or shard region.");
    }
}
