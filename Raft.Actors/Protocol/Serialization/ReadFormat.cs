namespace Raft.Actors.Protocol.Serialization;

/// <summary>Serializes the read index request and its response.</summary>
internal static class ReadFormat
{
    public static void Write(ref WireWriter writer, RequestReadIndex message) => writer.Index(message.Sequence);

    public static RequestReadIndex ReadRequestReadIndex(ref WireReader reader, PeerHeader header) => new(header, reader.Index());

    public static void Write(ref WireWriter writer, ReadIndexResponse message)
    {
        writer.Index(message.Sequence);
        writer.Index(message.Index);
    }

    public static ReadIndexResponse ReadReadIndexResponse(ref WireReader reader, PeerHeader header) =>
        new(header, reader.Index(), reader.Index());
}
