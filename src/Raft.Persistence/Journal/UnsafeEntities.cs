using Akka.Actor;
using Akka.Persistence.Delivery;
using Akka.Persistence.Fsm;

namespace Raft.Persistence.Journal;

/// <summary>Refuses the kinds of entity with which Akka.NET would lose data that the journal has stored.</summary>
internal static class UnsafeEntities
{
    // The queue's actor is internal, and has the name of its factory.
    private static readonly string QueueName = $"{typeof(EventSourcedProducerQueue).FullName}`1";

    /// <param name="entity">The actor that is about to recover.</param>
    /// <param name="queueProblem">Why a durable queue must not run; null if it may.</param>
    /// <exception cref="RaftConfigurationException">The entity must not recover.</exception>
    public static void Check(IActorRef entity, string? queueProblem)
    {
        if (entity is not ActorRefWithCell { Underlying.Props.Type: { } actorType })
        {
            return;
        }

        for (var type = actorType; type is not null; type = type.BaseType)
        {
            var definition = type.IsGenericType ? type.GetGenericTypeDefinition() : type;
            if (definition == typeof(PersistentFSM<,,>))
            {
                CheckData(actorType, type.GenericTypeArguments[1]);
            }
            else if (queueProblem is not null && definition.FullName == QueueName)
            {
                throw new RaftConfigurationException(queueProblem);
            }
        }
    }

    // Akka takes the default value of the data's type for "unchanged"
    // (test/Workarounds/akka-persistent-fsm-ignores-default-data.sh).
    private static void CheckData(Type actorType, Type dataType)
    {
        if (dataType.IsValueType && Nullable.GetUnderlyingType(dataType) is null)
        {
            throw new RaftConfigurationException(
                $"{actorType} is a PersistentFSM whose data is the value type {dataType}. Akka.NET would store an event that "
                + "brings this data to its default value, such as 0, but keep the earlier data. Make the data a class, such as "
                + "a record that holds the value. If the actor has deleted events, also convert its old snapshots in "
                + "ReceiveRecover, because Akka.NET ignores those of another type (docs/guide/entities.md, PersistentFSM).");
        }
    }
}
