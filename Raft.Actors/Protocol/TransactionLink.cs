namespace Raft.Actors.Protocol;

/// <summary>Identifies a link in a group's chain of transactions (docs/internals/architecture.md, The seam).</summary>
/// <param name="Term">The term of the leader that evaluated the transaction.</param>
/// <param name="Counter">A number that this leader never uses again, also if the transaction is discarded.</param>
internal readonly record struct TransactionId(long Term, long Counter)
{
    /// <summary>Returns the head after an entry that changes the state outside of a transaction. No leader has term 0.</summary>
    public static TransactionId OfEntry(long index) => new(0, index);
}

/// <summary>All that the core knows of an <see cref="EntryKind.Transaction"/> entry.</summary>
/// <param name="Id">The transaction's ID.</param>
/// <param name="Predecessor">The transaction after which it was evaluated. It must be the last one applied.</param>
/// <param name="Data">The entry's data. What follows the two IDs is opaque.</param>
internal sealed record TransactionLink(TransactionId Id, TransactionId Predecessor, EncodedPayload Data);
