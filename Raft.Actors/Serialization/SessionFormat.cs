namespace Raft.Actors.Serialization;

/// <summary>A command's session, in its request and in its entry.</summary>
internal static class SessionFormat
{
    /// <summary>
    /// A command's session; three numbers. The lowest unanswered sequence is written as its distance, which is short.
    /// </summary>
    public static void Write(ref WireWriter writer, CommandSession session)
    {
        writer.Index(session.SessionId);
        writer.Index(session.Sequence);
        writer.Signed(session.Sequence - session.LowestUnanswered);
    }

    public static CommandSession ReadSession(ref WireReader reader)
    {
        var (id, sequence, distance) = (reader.Index(), reader.Index(), reader.Signed());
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
}
