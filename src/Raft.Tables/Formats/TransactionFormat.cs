using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Tables.Formats;

/// <summary>Serializes the data of <see cref="EntryKind.Transaction"/> entries.</summary>
internal static class TransactionFormat
{
    /// <summary>The maximum length of a command's name, and of an exception's type.</summary>
    public const int MaxNameLength = 200;

    /// <summary>The maximum length of an exception's message.</summary>
    public const int MaxReasonLength = 1000;

    /// <summary>An upper bound on the size of all but the writes and the result, in bytes.</summary>
    public const int MaxOverhead = 88 + ExceptionDetails.MaxLength + (3 * (MaxNameLength + MaxNameLength + MaxReasonLength));

    // One byte each for the key's length and the value's presence.
    private const int MinimumWriteSize = 2;

    public static EncodedPayload Encode(TransactionRecord transaction)
    {
        var writer = new WireWriter(1024);
        LinkFormat.WriteHeader(ref writer, transaction.Id, transaction.Predecessor);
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
        LinkFormat.Write(ref writer, transaction.Failure);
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
        var (id, predecessor) = LinkFormat.ReadHeader(ref reader);
        var transaction = new TransactionRecord(id, predecessor, reader.Text(), ReadWrites(ref reader), reader.Payload())
        {
            Failure = LinkFormat.ReadFailure(ref reader),
            IsBackfill = reader.Bool(),
            Timestamp = reader.Signed(),
        };
        reader.End();
        return transaction;
    }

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
