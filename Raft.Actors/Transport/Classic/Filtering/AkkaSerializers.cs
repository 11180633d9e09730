namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>The IDs of the Akka.NET serializers that the inbound filter recognizes.</summary>
internal static class AkkaSerializers
{
    /// <summary>The ID of the serializer for null.</summary>
    public const int Null = 0;

    /// <summary>The ID of Akka.Cluster's serializer.</summary>
    public const int Cluster = 5;

    /// <summary>The ID of the serializer for actor selection messages, which wrap another message.</summary>
    public const int Selection = 6;

    /// <summary>
    /// The ID of the serializer for Identify, PoisonPill, Status.Failure, routers and other built-in messages.
    /// </summary>
    public const int Miscellaneous = 16;

    /// <summary>The ID of the serializer for strings and numbers.</summary>
    public const int Primitive = 17;

    /// <summary>The ID of the serializer for system messages, such as watch, termination and supervision.</summary>
    public const int SystemMessages = 22;
}
