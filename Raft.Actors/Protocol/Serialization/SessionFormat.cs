namespace Raft.Actors.Protocol.Serialization;

/// <summary>Serializes a command's session information, in requests and log entries.</summary>
internal static class SessionFormat
{
    /// <summary>
    /// Writes the session ID, the sequence number and the lowest pending sequence number, which is encoded as a difference
    /// from the sequence number to save space.
    /// </summary>
    public static void Write(ref WireWriter writer, CommandSession session)
    {
        writer.Index(session.SessionId);
        writer.Index(session.Sequence);
        writer.Signed(session.Sequence - session.LowestPendingSequence);
    }

    public static CommandSession ReadSession(ref WireReader reader)
    {
        var id = reader.Index();
        var sequence = reader.Index();
        var distance = reader.Signed();
        return new CommandSession(id, sequence, sequence - distance);
    }

    public static void WriteOptional(ref WireWriter writer, CommandSession? session)
    {
        writer.Bool(session is not null);
        if (session is not null)
        {
            Write(ref writer, session);
        }
    }

    public static CommandSession? ReadOptional(ref WireReader reader) => reader.Bool() ? ReadSession(ref reader) : null;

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
