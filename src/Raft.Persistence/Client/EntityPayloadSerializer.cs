using Akka.Actor;
using Akka.Configuration;
using Akka.Delivery;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Serialization;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Serializes and deserializes events and snapshots with the serializers of the application's actor system. It writes nothing
/// that would be recovered with another value.
/// </summary>
/// <param name="system">The application's actor system.</param>
/// <param name="plugin">The plugin's configuration, which may name a serializer for types without a binding.</param>
/// <param name="metrics">Counts the payloads that would change; null in an import or an export.</param>
internal sealed class EntityPayloadSerializer(ActorSystem system, Config? plugin = null, EntityMetrics? metrics = null)
{
    private readonly string? _fallbackSerializer = plugin?.GetString("serializer") is { Length: > 0 } name ? name : null;

    /// <summary>Serializes a snapshot.</summary>
    public (int Serializer, string Manifest, byte[] Bytes) Write(object snapshot) => Write(snapshot, isSnapshot: true);

    /// <summary>Serializes an event after its write adapter has run. The timestamp is in UTC ticks.</summary>
    public EventData Write(IPersistentRepresentation adapted, long timestamp)
    {
        var (payload, tags) = adapted.Payload is Tagged tagged
            ? (tagged.Payload, tagged.Tags.Order(StringComparer.Ordinal).ToImmutableArray())
            : (adapted.Payload, []);
        var (serializer, manifest, bytes) = Write(payload, isSnapshot: false);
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

    private (int Serializer, string Manifest, byte[] Bytes) Write(object payload, bool isSnapshot)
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
        Verify(payload, serializer, manifest, bytes, isSnapshot);
        return (serializer.Identifier, manifest, bytes);
    }

    private void Verify(object payload, Serializer serializer, string manifest, byte[] bytes, bool isSnapshot)
    {
        string? change;
        Exception? cause = null;
        try
        {
            // A serializer may work in place, as one that decrypts does, so it gets a copy.
            var read = Read(serializer.Identifier, manifest, [.. bytes]);
            change = RoundTripCheck.FindChange(payload, read, serializer, isSnapshot);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The failure's message may quote the payload's values.
            change = $"reading a '{payload.GetType()}' throws a {failure.GetType().Name}";
            cause = failure;
        }

        if (change is not null)
        {
            var kind = isSnapshot ? "snapshot" : "event";
            metrics?.RecordChangedPayload(kind);
            throw new RaftPersistenceException(
                $"The {kind} would not be recovered as it was written: {change}. {serializer.GetType().Name} wrote it. Remove "
                + "the member's initial value, or bind the type to a serializer that keeps it. If the entity changes this "
                + "object while it is being stored, pass a copy (docs/guide/entities.md, Serialization).",
                cause: cause);
        }
    }
}
