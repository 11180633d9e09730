using Akka.Persistence;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>Encodes and decodes a record's body: the serializer id, manifest, writer GUID and serialized event.</summary>
internal sealed class EventCodec(ExtendedActorSystem system)
{
    private const int MetadataSizeHint = 128;

    /// <summary>
    /// Encodes an event. After the write, call <see cref="PooledBytes.Return"/> on the result's pooled buffer.
    /// </summary>
    public EventBody Encode(IPersistentRepresentation persistent)
    {
        var serializer = system.Serialization.FindSerializerFor(persistent.Payload);
        if (serializer is RaftMessageSerializer raftSerializer)
        {
            var bytes = raftSerializer.ToPooled(persistent.Payload);
            var writer = persistent.WriterGuid ?? string.Empty;
            return Body(raftSerializer.Identifier, raftSerializer.Manifest(persistent.Payload), writer, bytes.Memory) with
            {
                Pooled = bytes,
            };
        }

        var payload = Akka.Serialization.Serialization.WithTransport(system, () => serializer.ToBinary(persistent.Payload));
        var manifest = Akka.Serialization.Serialization.ManifestFor(serializer, persistent.Payload);
        return Body(serializer.Identifier, manifest, persistent.WriterGuid ?? string.Empty, payload);
    }

    /// <summary>Decodes a record body into a row, without deserializing the event.</summary>
    public static JournalRow ReadRow(long sequenceNr, ReadOnlyMemory<byte> body)
    {
        var reader = new WireReader(body);
        var serializer = reader.SignedInt();
        var manifest = reader.Text();
        var writer = reader.Text();
        return new JournalRow(sequenceNr, serializer, manifest, reader.Bytes(), writer);
    }

    public IPersistentRepresentation Decode(string persistenceId, long sequenceNr, ReadOnlyMemory<byte> body)
    {
        var reader = new WireReader(body);
        var serializer = reader.SignedInt();
        var manifest = reader.Text();
        var writer = reader.Text();
        var payload = RaftMessageSerializer.ReadStored(system, reader.Bytes(), serializer, manifest);
        return new Persistent(payload, sequenceNr, persistenceId, manifest, isDeleted: false, ActorRefs.NoSender, writer);
    }

    public static EventBody Body(int serializer, string manifest, string writer, ReadOnlyMemory<byte> payload)
    {
        var metadata = new WireWriter(MetadataSizeHint);
        metadata.Signed(serializer);
        metadata.Text(manifest);
        metadata.Text(writer);
        metadata.Index(payload.Length);
        return new EventBody(metadata.ToArray(), payload);
    }
}
