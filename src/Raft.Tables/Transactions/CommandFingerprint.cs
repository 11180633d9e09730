namespace Raft.Tables.Transactions;

/// <summary>Recognizes the repeat of a command, also in a later release.</summary>
/// <param name="Full">The hash of all its values, which stays if a release changes a default.</param>
/// <param name="WithoutDefaults">The hash of those that are no defaults, which stays if a release adds a property.</param>
internal readonly record struct CommandFingerprint(ReadOnlyMemory<byte> Full, ReadOnlyMemory<byte> WithoutDefaults)
{
    /// <summary>Returns the fingerprint of a command whose defaults are unknown.</summary>
    public static CommandFingerprint Of(string text)
    {
        var hash = IdempotencyRecord.Hash(text);
        return new CommandFingerprint(hash, hash);
    }

    public bool Matches(CommandFingerprint other) =>
        Full.Span.SequenceEqual(other.Full.Span) || WithoutDefaults.Span.SequenceEqual(other.WithoutDefaults.Span);
}
