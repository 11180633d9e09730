namespace Raft.Tables.Formats;

/// <summary>A row that a transaction has written.</summary>
/// <param name="Key">The row's key.</param>
/// <param name="Value">The new value; null if the row is deleted.</param>
internal readonly record struct RowWrite(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte>? Value);

/// <summary>The data of an <see cref="EntryKind.Transaction"/> entry: what a handler did on the leader.</summary>
/// <param name="Id">The transaction's ID.</param>
/// <param name="Predecessor">The transaction whose rows the handler saw. It must be the last one applied.</param>
/// <param name="Name">The command's type, for operators.</param>
/// <param name="Writes">The rows, in the order of their keys.</param>
/// <param name="Result">The handler's result.</param>
internal sealed record TransactionRecord(
    TransactionId Id, TransactionId Predecessor, string Name, RowWrite[] Writes, EncodedPayload Result)
{
    /// <summary>The wall time that the handler saw, in milliseconds since the Unix epoch.</summary>
    public long Timestamp { get; init; }

    /// <summary>The response in place of the result; null if the handler succeeded.</summary>
    public CommandFailed? Failure { get; init; }

    /// <summary>Whether the rows read as they did before, so that watchers need not know.</summary>
    public bool IsBackfill { get; init; }
}
