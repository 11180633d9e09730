namespace Raft.Actors.Protocol;

/// <summary>
/// Bounds on plausible terms. An election raises the term by one (Raft paper, figure 2), and a forced recovery by about
/// four billion. A message with a far higher term is invalid: adopting it could exhaust the range of terms, and no leader
/// could be elected again.
/// </summary>
internal static class TermLimits
{
    /// <summary>The term of bootstrap votes and of a group's first entry. It never has a leader.</summary>
    public const long BootstrapTerm = 1;

    /// <summary>
    /// The highest valid term. Reaching it would take a hundred thousand years at a million elections per second.
    /// </summary>
    public const long MaxTerm = 1L << 62;

    /// <summary>
    /// The maximum amount by which a message's term may exceed the receiver's. Even a server that was offline for years lags
    /// less.
    /// </summary>
    public const long MaxIncrease = 1L << 40;

    /// <summary>
    /// The number of low bits of a term that count elections. A forced recovery increments the bits above them, which
    /// elections never do: at one per second, that would take over a century.
    /// </summary>
    public const int ElectionBits = 32;

    /// <summary>Returns whether the group was forcibly recovered from a single server between two terms.</summary>
    public static bool IsRecoveryBetween(long term, long otherTerm) => term >> ElectionBits != otherTerm >> ElectionBits;

    /// <summary>Returns the reason why a message's term is implausible, or null if it is valid.</summary>
    /// <param name="term">The message's term.</param>
    /// <param name="current">The receiver's term.</param>
    /// <param name="hasEntries">Whether the receiver has a log. An empty server cannot know its group's term.</param>
    public static string? GetInvalidReason(long term, long current, bool hasEntries)
    {
        if (term < 0)
        {
            return $"its term {term} is negative";
        }

        if (term > MaxTerm)
        {
            return $"its term {term} exceeds the highest valid term";
        }

        if (hasEntries && term - current > MaxIncrease)
        {
            return $"its term {term} is too far ahead of this server's term {current}";
        }

        return null;
    }
}
