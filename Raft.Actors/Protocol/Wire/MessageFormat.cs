using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Wire;

internal delegate void WriteMessage<in T>(ref WireWriter writer, T message);

internal delegate void WriteMessageWithPayload<in T>(ref WireWriter writer, T message, PayloadCodec codec);

internal delegate object ReadMessage(ref WireReader reader);

internal delegate object ReadMessageWithPayload(ref WireReader reader, PayloadCodec codec);

internal delegate IPeerMessage ReadPeerMessage(ref WireReader reader, PeerHeader header);

internal delegate IPeerMessage ReadPeerMessageWithPayload(ref WireReader reader, PeerHeader header, PayloadCodec codec);

/// <summary>The manifest, writer and reader of one message type.</summary>
internal sealed class MessageFormat
{
    private MessageFormat(
        string manifest,
        Type type,
        WriteMessageWithPayload<object> write,
        ReadMessageWithPayload read,
        Func<object, int>? sizeHint = null)
    {
        Manifest = manifest;
        Type = type;
        Write = write;
        Read = read;
        SizeHint = sizeHint ?? (static _ => 0);
    }

    /// <summary>
    /// The name that identifies the type on the wire and in the journal. It is never reused for another type.
    /// </summary>
    public string Manifest { get; }

    public Type Type { get; }

    public WriteMessageWithPayload<object> Write { get; }

    public ReadMessageWithPayload Read { get; }

    /// <summary>Estimates a message's serialized size in bytes.</summary>
    public Func<object, int> SizeHint { get; }

    /// <summary>Creates the format of a peer message from its declaration.</summary>
    public static MessageFormat Peer<T>(string manifest)
        where T : IPeerMessage
    {
        var record = RecordOf<T>();
        return Peer<T>(
            manifest,
            (ref writer, message) => record.Value.Write(ref writer, message, sizeHint: 0),
            (ref reader, header) => (IPeerMessage)record.Value.Read(ref reader, header));
    }

    public static MessageFormat Peer<T>(
        string manifest, WriteMessage<T> write, ReadPeerMessage read, Func<T, int>? sizeHint = null)
        where T : IPeerMessage =>
        PeerWithPayload<T>(
            manifest,
            (ref writer, message, _) => write(ref writer, message),
            (ref reader, header, _) => read(ref reader, header),
            sizeHint);

    public static MessageFormat PeerWithPayload<T>(
        string manifest, WriteMessageWithPayload<T> write, ReadPeerMessageWithPayload read, Func<T, int>? sizeHint = null)
        where T : IPeerMessage =>
        new(
            manifest,
            typeof(T),
            (ref writer, message, codec) =>
            {
                var peerMessage = (T)message;
                if (peerMessage.Header.Version != ProtocolVersion.Current)
                {
                    throw new ArgumentException(
                        $"cannot write a message of protocol version {peerMessage.Header.Version}; this library writes "
                        + $"version {ProtocolVersion.Current}",
                        nameof(message));
                }

                PeerFormat.Write(ref writer, peerMessage.Header);
                write(ref writer, peerMessage, codec);
            },
            (ref reader, codec) =>
            {
                var header = PeerFormat.ReadHeader(ref reader);
                return ProtocolVersion.IsSupported(header.Version)
                    ? read(ref reader, header, codec)
                    : new UnknownVersionMessage(header, manifest);
            },
            sizeHint is null ? null : message => sizeHint((T)message));

    public static MessageFormat Request<T>(string manifest, WriteMessageWithPayload<T> write, ReadMessageWithPayload read)
        where T : IRaftRequest =>
        Versioned(manifest, RequestFormat.Version, write, read);

    public static MessageFormat Request<T>(string manifest, WriteMessage<T> write, ReadMessage read)
        where T : IRaftRequest =>
        Request<T>(manifest, (ref writer, message, _) => write(ref writer, message), (ref reader, _) => read(ref reader));

    /// <summary>Creates the format of a request from its declaration.</summary>
    public static MessageFormat Request<T>(string manifest)
        where T : IRaftRequest =>
        Declared<T>(manifest, RequestFormat.Version, sizeHint: null);

    public static MessageFormat Reply<T>(string manifest, WriteMessageWithPayload<T> write, ReadMessageWithPayload read)
        where T : notnull =>
        Versioned(manifest, ReplyFormat.Version, write, read);

    public static MessageFormat Reply<T>(string manifest, WriteMessage<T> write, ReadMessage read)
        where T : notnull =>
        Reply<T>(manifest, (ref writer, message, _) => write(ref writer, message), (ref reader, _) => read(ref reader));

    /// <summary>Creates the format of a reply from its declaration.</summary>
    public static MessageFormat Reply<T>(string manifest, Func<T, int>? sizeHint = null)
        where T : notnull =>
        Declared(manifest, ReplyFormat.Version, sizeHint);

    /// <summary>Creates the format of a journal event, which writes and checks its own version.</summary>
    public static MessageFormat JournalEvent<T>(string manifest, WriteMessage<T> write, ReadMessage read, Func<T, int> sizeHint)
        where T : IJournalEvent =>
        Stored(manifest, write, read, sizeHint);

    /// <summary>Creates the format of a snapshot store row, which writes and checks its own version.</summary>
    public static MessageFormat SnapshotRecord<T>(string manifest, WriteMessage<T> write, ReadMessage read, Func<T, int> sizeHint)
        where T : ISnapshotRecord =>
        Stored(manifest, write, read, sizeHint);

    // A process sends few of the types, so each is inspected at its first use.
    private static Lazy<RecordFormat> RecordOf<T>() =>
        new(static () => new RecordFormat(typeof(T)), LazyThreadSafetyMode.PublicationOnly);

    private static MessageFormat Declared<T>(string manifest, byte version, Func<T, int>? sizeHint)
        where T : notnull
    {
        var record = RecordOf<T>();
        return Versioned<T>(
            manifest,
            version,
            (ref writer, message, _) => record.Value.Write(ref writer, message, sizeHint?.Invoke(message) ?? 0),
            (ref reader, _) => record.Value.Read(ref reader, header: null));
    }

    private static MessageFormat Stored<T>(string manifest, WriteMessage<T> write, ReadMessage read, Func<T, int> sizeHint)
        where T : notnull =>
        new(
            manifest,
            typeof(T),
            (ref writer, message, _) => write(ref writer, (T)message),
            (ref reader, _) => read(ref reader),
            message => sizeHint((T)message));

    private static MessageFormat Versioned<T>(
        string manifest, byte version, WriteMessageWithPayload<T> write, ReadMessageWithPayload read) =>
        new(
            manifest,
            typeof(T),
            (ref writer, message, codec) =>
            {
                writer.Byte(version);
                write(ref writer, (T)message, codec);
            },
            (ref reader, codec) =>
            {
                var found = reader.Byte();
                return found == version
                    ? read(ref reader, codec)
                    : throw new MalformedMessageException(
                        $"{typeof(T).Name} was received in format {found}, but this version of RaftAkka reads format {version}");
            });
}
