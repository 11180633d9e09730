using Akka.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Wire;

/// <summary>
/// The Akka serializer for everything that RaftAkka sends and stores. A malformed request becomes an
/// <see cref="UnreadableRequest"/>, so that the node can respond to it. Any other malformed network message becomes a
/// <see cref="MalformedMessage"/> and is dropped, because Akka.Remote would log every exception and let a sender flood the
/// log. Malformed stored data throws <see cref="MalformedMessageException"/>.
/// </summary>
internal sealed class RaftMessageSerializer : SerializerWithStringManifest
{
    private readonly MalformedMessageLog _malformed;

    /// <summary>
    /// The serializer's Akka ID, which accompanies every message and journal row and must never change. The value is "RA" in
    /// ASCII; Akka reserves 0 to 40.
    /// </summary>
    public const int FixedIdentifier = 0x5241;

    /// <summary>
    /// Creates the serializer. Akka calls this constructor when it loads reference.conf, and again whenever an extension adds
    /// configuration.
    /// </summary>
    /// <exception cref="RaftConfigurationException">
    /// <c>raft.types</c> lists a type that does not exist or cannot be serialized.
    /// </exception>
    public RaftMessageSerializer(ExtendedActorSystem system)
        : this(system, PayloadCodec.Of(system.Settings.Config))
    {
    }

    internal RaftMessageSerializer(ExtendedActorSystem system, PayloadCodec codec)
        : base(system)
    {
        Codec = codec;
        _malformed = new MalformedMessageLog(system);
    }

    /// <inheritdoc />
    public override int Identifier => FixedIdentifier;

    /// <summary>The codec for application objects.</summary>
    public PayloadCodec Codec { get; }

    /// <inheritdoc />
    public override string Manifest(object o) => FormatOf(o).Manifest;

    /// <inheritdoc />
    public override byte[] ToBinary(object obj) => Write(obj).ToArray();

    /// <summary>
    /// Serializes a message like <see cref="ToBinary"/>, but into a pooled buffer that the caller must return.
    /// </summary>
    public PooledBytes ToPooled(object obj) => Write(obj).ToPooled();

    /// <summary>
    /// Deserializes a message. The message takes ownership of the bytes, which must not be modified afterwards.
    /// </summary>
    /// <exception cref="MalformedMessageException">Stored data is malformed or was written by a later version.</exception>
    public override object FromBinary(byte[] bytes, string manifest) => FromBinary(bytes.AsMemory(), manifest);

    /// <inheritdoc cref="FromBinary(byte[], string)" />
    public object FromBinary(ReadOnlyMemory<byte> bytes, string manifest, ReadOnlySpan<byte> sender = default)
    {
        try
        {
            return Read(bytes, manifest);
        }
        catch (Exception exception) when (
            exception is MalformedMessageException or PayloadException && MessageTable.IsWireManifest(manifest.AsSpan()))
        {
            return _malformed.Report(manifest, exception.Message, sender);
        }
    }

    /// <summary>
    /// Deserializes a message like <see cref="FromBinary(byte[], string)"/>, but throws on a malformed network message, for
    /// callers that need the error.
    /// </summary>
    /// <exception cref="MalformedMessageException">The data is malformed or was written by a later version.</exception>
    /// <exception cref="PayloadException">An embedded object cannot be deserialized.</exception>
    internal object Read(ReadOnlyMemory<byte> bytes, string manifest)
    {
        if (manifest.StartsWith(MessageTable.RequestPrefix, StringComparison.Ordinal))
        {
            return MessageTable.ReadRequest(manifest, bytes, Codec);
        }

        var reader = new WireReader(bytes);
        if (MessageTable.ByManifest.TryGetValue(manifest, out var format))
        {
            return format.Read(ref reader, Codec);
        }

        // A peer message type from a later version: the header is still readable, so the node can report which sender it
        // rejected.
        return manifest.StartsWith(MessageTable.PeerPrefix, StringComparison.Ordinal)
            ? new UnknownVersionMessage(PeerFormat.ReadHeader(ref reader), manifest)
            : throw new MalformedMessageException(
                $"this version of RaftAkka does not support the message '{manifest}'; a later version may have written it");
    }

    /// <summary>Deserializes a stored object, without copying its bytes if it is one of ours.</summary>
    internal static object ReadStored(ActorSystem system, ReadOnlyMemory<byte> bytes, int serializer, string manifest) =>
        system.Serialization.FindSerializerForType(typeof(IJournalEvent)) is RaftMessageSerializer ours
            && ours.Identifier == serializer
            ? ours.FromBinary(bytes, manifest)
            : system.Serialization.Deserialize(bytes.ToArray(), serializer, manifest);

    private WireWriter Write(object message)
    {
        var format = FormatOf(message);
        var writer = new WireWriter(format.SizeHint(message));
        format.Write(ref writer, message, Codec);
        return writer;
    }

    private static MessageFormat FormatOf(object message) =>
        MessageTable.ByType.TryGetValue(message.GetType(), out var format)
            ? format
            : throw new ArgumentException($"{message.GetType().Name} has no wire or storage format", nameof(message));
}
