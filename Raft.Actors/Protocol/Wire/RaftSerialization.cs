using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.Protocol.Wire;

/// <summary>
/// Locates and validates RaftAkka's serializer in an actor system. reference.conf registers it and binds it to the library's
/// message and event interfaces. It must be registered by configuration, because Akka recreates its serializers whenever an
/// extension such as Akka.Persistence adds configuration, and drops those added at run time.
/// </summary>
internal static class RaftSerialization
{
    /// <summary>
    /// Returns the codec for application objects. The actor system must include the library's configuration.
    /// </summary>
    public static PayloadCodec CodecOf(ActorSystem system) =>
        ((RaftMessageSerializer)system.Serialization.FindSerializerForType(typeof(IJournalEvent))).Codec;

    /// <summary>Returns the codec of an actor's system, or null if that system lacks the library's configuration.</summary>
    public static PayloadCodec? FindCodecOf(IActorRef actor)
    {
        var system = actor is IInternalActorRef known && !actor.IsNobody() ? known.Provider.Guardian.Underlying.System : null;
        return (system?.Serialization.FindSerializerForType(typeof(IJournalEvent)) as RaftMessageSerializer)?.Codec;
    }

    /// <summary>Checks that no other serializer replaces the library's, and that local messages are not serialized.</summary>
    /// <exception cref="RaftConfigurationException">A setting conflicts with the library; the message names it.</exception>
    public static void Require(ActorSystem system)
    {
        if (system.Settings.SerializeAllMessages)
        {
            throw new RaftConfigurationException(
                "akka.actor.serialize-messages = 'on': set it to off, because the library's actors exchange local messages "
                + "that cannot be serialized");
        }

        var bound = system.Serialization.FindSerializerForType(typeof(IJournalEvent));
        if (bound is not RaftMessageSerializer serializer)
        {
            throw new RaftConfigurationException(
                $"akka.actor.serializers.raft = '{bound.GetType()}': this name is reserved by the library; rename your "
                    + "serializer");
        }

        RequireUniqueIdentifier(system, serializer);
    }

    // Akka.NET has no API to look up a serializer by ID, so test with a round trip. Another serializer may throw any
    // exception on these bytes.
    private static void RequireUniqueIdentifier(ActorSystem system, RaftMessageSerializer serializer)
    {
        var conflictMessage =
            $"akka.actor.serializers: another serializer has the Identifier {serializer.Identifier}, which is reserved by the "
                + "library; change its Identifier";
        var sample = new GetLeader();
        object read;
        try
        {
            read = system.Serialization.Deserialize(
                serializer.ToBinary(sample), serializer.Identifier, serializer.Manifest(sample));
        }
        catch (Exception exception)
        {
            throw new RaftConfigurationException(conflictMessage, exception);
        }

        if (read is not GetLeader)
        {
            throw new RaftConfigurationException(conflictMessage);
        }
    }
}
