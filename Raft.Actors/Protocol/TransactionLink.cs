namespace Raft.Actors.Protocol;

/// <summary>
/// Identifies a transaction. Each transaction also carries the ID of its predecessor, and is applied only directly after that one
/// (docs/internals/applying.md, The chain of transactions).
/// </summary>
/// <param name="Term">The term of the leader that evaluated the transaction.</param>
/// <param name="Counter">A number that this leader never uses again, also if the transaction is discarded.</param>
internal readonly record struct TransactionId(long Term, long Counter)
{
    /// <summary>
    /// Returns the ID that counts as the last applied transaction after an entry has changed the state in another way, such as a
    /// restore. No leader has term 0, so no transaction that was evaluated before that entry names this ID as its predecessor.
    /// </summary>
    public static TransactionId OfEntry(long index) => new(0, index);
}

/// <summary>All that the core knows of an <see cref="EntryKind.Transaction"/> entry.</summary>
/// <param name="Id">The transaction's ID.</param>
/// <param name="Predecessor">The transaction after which it was evaluated. It must be the last one applied.</param>
/// <param name="Data">The entry's data. What follows the two IDs is opaque.</param>
internal sealed record TransactionLink(TransactionId Id, TransactionId Predecessor, EncodedPayload Data);
