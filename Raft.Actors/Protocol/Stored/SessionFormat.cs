using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>Serializes a command's session information, in requests and log entries.</summary>
internal static class SessionFormat
{
    private const byte WithoutSession = 0;
    private const byte Unordered = 1;
    private const byte Ordered = 2;

    /// <summary>
    /// Writes the session ID, the sequence number and the lowest pending sequence number, which is encoded as a difference
    /// from the sequence number to save space. The previous sequence number follows in the same way; the caller records
    /// whether there is one.
    /// </summary>
    public static void Write(ref WireWriter writer, CommandSession session)
    {
        writer.Index(session.SessionId);
        writer.Index(session.Sequence);
        writer.Signed(session.Sequence - session.LowestPendingSequence);
        if (session.PreviousSequence is { } previous)
        {
            writer.Signed(session.Sequence - previous);
        }
    }

    public static CommandSession ReadSession(ref WireReader reader, bool isOrdered)
    {
        var id = reader.Index();
        var sequence = reader.Index();
        var distance = reader.Signed();
        return new CommandSession(id, sequence, sequence - distance)
        {
            PreviousSequence = isOrdered ? sequence - reader.Signed() : null,
        };
    }

    public static void WriteOptional(ref WireWriter writer, CommandSession? session)
    {
        if (session is null)
        {
            writer.Byte(WithoutSession);
            return;
        }

        writer.Byte(session.PreviousSequence is null ? Unordered : Ordered);
        Write(ref writer, session);
    }

    public static CommandSession? ReadOptional(ref WireReader reader)
    {
        var marker = reader.Choice(Ordered, "session marker");
        return marker == WithoutSession ? null : ReadSession(ref reader, isOrdered: marker == Ordered);
    }

    public static EncodedPayload Encode(EraseResults erase)
    {
        var writer = new WireWriter(16);
        writer.Index(erase.Index);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    public static EraseResults DecodeEraseResults(EncodedPayload data)
    {
        var reader = new WireReader(data.Bytes);
        var erase = new EraseResults(reader.Index());
        reader.End();
        return erase;
    }
}
