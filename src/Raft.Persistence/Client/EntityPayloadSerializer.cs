using Akka.Actor;
using Akka.Configuration;
using Akka.Delivery;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Serialization;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Serializes and deserializes events and snapshots with the serializers of the application's actor system.
/// </summary>
/// <param name="system">The application's actor system.</param>
/// <param name="plugin">The plugin's configuration, which may name a serializer for types without a binding.</param>
/// <param name="check">Verifies what is written; null for data that is only copied.</param>
internal sealed class EntityPayloadSerializer(ActorSystem system, Config? plugin = null, RoundTripCheck? check = null)
{
    private readonly string? _fallbackSerializer = plugin?.GetString("serializer") is { Length: > 0 } name ? name : null;

    public (int Serializer, string Manifest, byte[] Bytes) Write(object payload)
    {
        var serializer = system.Serialization.FindSerializerFor(payload, _fallbackSerializer);
        if (serializer is NewtonSoftJsonSerializer && payload.GetType().DeclaringType == typeof(DurableProducerQueue))
        {
            throw new RaftPersistenceException(
                $"Akka's JSON serializer would lose the content of a '{payload.GetType()}'. Use Akka.Cluster, which supplies the "
                + "serializer of reliable delivery's durable queue.");
        }

        // With the transport information set, actor references in the payload are serialized with their full address.
        var bytes = Serialization.WithTransport(
            (ExtendedActorSystem)system, (serializer, payload), static work => work.serializer.ToBinary(work.payload));

        // Akka's serializer for byte arrays returns the caller's own array, which a retry would read after it was reused.
        bytes = ReferenceEquals(bytes, payload) ? [.. bytes] : bytes;
        var manifest = Serialization.ManifestFor(serializer, payload) ?? string.Empty;
        if (check?.IsDue(payload.GetType()) == true)
        {
            check.Verify(payload, serializer, () => Read(serializer.Identifier, manifest, bytes));
        }

        return (serializer.Identifier, manifest, bytes);
    }

    /// <summary>Serializes an event after its write adapter has run. The timestamp is in UTC ticks.</summary>
    public EventData Write(IPersistentRepresentation adapted, long timestamp)
    {
        var (payload, tags) = adapted.Payload is Tagged tagged
            ? (tagged.Payload, tagged.Tags.Order(StringComparer.Ordinal).ToImmutableArray())
            : (adapted.Payload, []);
        var (serializer, manifest, bytes) = Write(payload);
        return new EventData(adapted.SequenceNr, timestamp, serializer, manifest, adapted.Manifest ?? string.Empty, bytes, tags);
    }

    public object Read(int serializer, string manifest, byte[] bytes) =>
        system.Serialization.Deserialize(bytes, serializer, manifest);

    /// <summary>Deserializes an event, without applying its read adapter.</summary>
    public IPersistentRepresentation Read(StoredEvent stored)
    {
        var data = stored.Data;
        try
        {
            var payload = Read(data.Serializer, data.SerializerManifest, data.Payload.ToArray());
            return new Persistent(
                payload, data.Number, stored.Entity, data.AdapterManifest, writerGuid: stored.Writer, timestamp: data.Timestamp);
        }
        catch (Exception error)
        {
            throw new RaftPersistenceException(
                $"Serializer {data.Serializer} cannot read event {data.Number} of '{stored.Entity}': {error.Message}",
                cause: error);
        }
    }
}
