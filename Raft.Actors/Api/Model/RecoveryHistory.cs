namespace Raft.Messages;

/// <summary>A forced recovery: its term, and the last entry of the log that it kept.</summary>
internal readonly record struct ForcedRecovery(long Term, long LastLogTerm, long LastLogIndex);

/// <summary>
/// A group's forced recoveries, oldest first. They tell a server that was absent whether its log has entries that the group has
/// abandoned, which may have been acknowledged.
/// </summary>
internal sealed class RecoveryHistory(ImmutableArray<ForcedRecovery> all) : IEquatable<RecoveryHistory>
{
    /// <summary>
    /// Every peer message carries the history, so only this many recoveries are kept. A server that has missed more of them
    /// rejects the group's terms as implausible, and so keeps its entries too.
    /// </summary>
    public const int MaxLength = 260;

    public static RecoveryHistory None { get; } = new([]);

    public ImmutableArray<ForcedRecovery> All => all;

    /// <summary>The term of the newest recovery; 0 if there is none.</summary>
    public long Term => all.IsEmpty ? 0 : all[^1].Term;

    public RecoveryHistory Add(ForcedRecovery recovery) => new([.. all.TakeLast(MaxLength - 1), recovery]);

    /// <summary>Returns whether a log has entries that these recoveries have abandoned.</summary>
    /// <param name="theirs">The recoveries in that log.</param>
    /// <param name="lastLogTerm">The term of its last entry.</param>
    /// <param name="lastLogIndex">The index of its last entry.</param>
    public bool Abandons(RecoveryHistory theirs, long lastLogTerm, long lastLogIndex)
    {
        if (lastLogTerm >= Term || (all.Length == MaxLength && theirs.Term < all[0].Term))
        {
            return false;
        }

        // Two servers were recovered, and each has continued its own log.
        if (theirs.All is [.., var newest] && !all.Contains(newest))
        {
            return true;
        }

        // A log that the kept one could have won an election against has no committed entry that the kept one lacks.
        var missed = all.First(recovery => recovery.Term > lastLogTerm);
        return (lastLogTerm, lastLogIndex).CompareTo((missed.LastLogTerm, missed.LastLogIndex)) > 0;
    }

    public bool Equals(RecoveryHistory? other) => other is not null && all.SequenceEqual(other.All);

    public override bool Equals(object? obj) => Equals(obj as RecoveryHistory);

    public override int GetHashCode() => Term.GetHashCode();
}
