using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>Serializes the parts of a transaction that the chain and the sessions keep.</summary>
internal static class LinkFormat
{
    /// <summary>Returns an entry's link; null if the leader did not evaluate the command.</summary>
    /// <exception cref="MalformedMessageException">The data is malformed, or from another version.</exception>
    public static TransactionLink? Decode(EncodedPayload data)
    {
        if (data.Length == 0)
        {
            return null;
        }

        var reader = new WireReader(data.Bytes);
        var (id, predecessor) = ReadHeader(ref reader);
        return new TransactionLink(id, predecessor, data);
    }

    public static void WriteHeader(ref WireWriter writer, TransactionId id, TransactionId predecessor)
    {
        writer.Byte(StoredFormats.Transaction.Written);
        Write(ref writer, id);
        Write(ref writer, predecessor);
    }

    public static (TransactionId Id, TransactionId Predecessor) ReadHeader(ref WireReader reader)
    {
        StoredFormats.Transaction.Check(reader.Byte());
        return (ReadId(ref reader), ReadId(ref reader));
    }

    public static void Write(ref WireWriter writer, TransactionId id)
    {
        writer.Index(id.Term);
        writer.Index(id.Counter);
    }

    public static TransactionId ReadId(ref WireReader reader) => new(reader.Index(), reader.Index());

    public static void Write(ref WireWriter writer, CommandFailed? failure)
    {
        writer.Bool(failure is not null);
        if (failure is not null)
        {
            writer.Text(failure.ExceptionType);
            writer.Text(failure.Reason);
            writer.OptionalText(failure.Details);
        }
    }

    public static CommandFailed? ReadFailure(ref WireReader reader) =>
        reader.Bool() ? new(reader.Text(), reader.Text()) { Details = reader.OptionalText() } : null;
}
