using Raft.Actors.Protocol.Serialization;

namespace Raft.Actors.Typed.Formats;

/// <summary>Serializes the data of <see cref="EntryKind.Transaction"/> entries.</summary>
internal static class TransactionFormat
{
    /// <summary>The maximum length of a command's name, and of an exception's type.</summary>
    public const int MaxNameLength = 200;

    /// <summary>The maximum length of an exception's message.</summary>
    public const int MaxReasonLength = 1000;

    /// <summary>An upper bound on the size of all but the writes and the result, in bytes.</summary>
    public const int MaxOverhead = 80 + (3 * (MaxNameLength + MaxNameLength + MaxReasonLength));

    private const byte Version = 3;

    // One byte each for the key's length and the value's presence.
    private const int MinimumWriteSize = 2;

    public static EncodedPayload Encode(TransactionRecord transaction)
    {
        var writer = new WireWriter(1024);
        writer.Byte(Version);
        Write(ref writer, transaction.Id);
        Write(ref writer, transaction.Predecessor);
        writer.Text(transaction.Name);
        writer.Index(transaction.Writes.Length);
        foreach (var (key, value) in transaction.Writes)
        {
            writer.Bytes(key.Span);
            writer.Bool(value.HasValue);
            if (value is { } bytes)
            {
                writer.Bytes(bytes.Span);
            }
        }

        writer.Payload(transaction.Result);
        Write(ref writer, transaction.Failure);
        writer.Bool(transaction.IsBackfill);
        writer.Signed(transaction.Timestamp);
        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    /// <summary>Returns an entry's transaction, with slices of its data; null if the leader did not run the handler.</summary>
    /// <exception cref="MalformedMessageException">The data is malformed, or from another version.</exception>
    public static TransactionRecord? Decode(EncodedPayload data)
    {
        if (data.Length == 0)
        {
            return null;
        }

        var reader = new WireReader(data.Bytes);
        JournalFormat.CheckVersion(reader.Byte(), Version, "a transaction");
        var transaction = new TransactionRecord(
            ReadId(ref reader), ReadId(ref reader), reader.Text(), ReadWrites(ref reader), reader.Payload())
        {
            Failure = ReadFailure(ref reader),
            IsBackfill = reader.Bool(),
            Timestamp = reader.Signed(),
        };
        reader.End();
        return transaction;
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
        }
    }

    public static CommandFailed? ReadFailure(ref WireReader reader) => reader.Bool() ? new(reader.Text(), reader.Text()) : null;

    private static RowWrite[] ReadWrites(ref WireReader reader)
    {
        var writes = new RowWrite[reader.Count(MinimumWriteSize)];
        for (var i = 0; i < writes.Length; i++)
        {
            var key = reader.Bytes();
            writes[i] = reader.Bool() ? new RowWrite(key, reader.Bytes()) : new RowWrite(key, null);
        }

        return writes;
    }
}
