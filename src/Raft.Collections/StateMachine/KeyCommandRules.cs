namespace Raft.Collections.StateMachine;

/// <summary>What the leader and the tools need to know of a key-value command without applying it.</summary>
internal static class KeyCommandRules
{
    /// <summary>Returns the level that introduced a command.</summary>
    public static int LevelOf(ReadOnlySpan<byte> command) =>
        KeyIncrement.IsCommand(command) || PrefixDeletion.IsCommand(command) ? GroupLevel.ExactExpiry : GroupLevel.First;

    /// <summary>Returns whether a command sets no value.</summary>
    public static bool StoresNothing(ReadOnlyMemory<byte> command) =>
        KeyValueQuota.IsCommand(command.Span) || KeyExpiry.IsCommand(command.Span) || PrefixDeletion.IsCommand(command.Span)
        || FindChanges(command)?.All(static change => change.Kind != KeyValueCommandKind.Put) is true;

    public static string? Describe(ReadOnlyMemory<byte> command)
    {
        if (KeyExpiry.IsCommand(command.Span))
        {
            return "Delete expired keys";
        }

        if (KeyIncrement.Decode(command) is { } increment)
        {
            return $"Increment {Text(increment.Key)} by {Text(KeyIncrement.Format(increment.Delta))}{For(increment.TimeToLive)}";
        }

        if (PrefixDeletion.Decode(command) is { } deletion)
        {
            return $"Delete prefix {Text(deletion.Prefix)}";
        }

        return FindChanges(command) is { } changes ? string.Join(", ", changes.Select(DescribeChange)) : null;
    }

    private static ImmutableArray<KeyValueCommand>? FindChanges(ReadOnlyMemory<byte> command)
    {
        if (KeyValueTransaction.IsTransaction(command.Span))
        {
            return KeyValueTransaction.TryDecode(command, out var changes, out _) ? changes : null;
        }

        return KeyValueCommandCodec.TryDecode(command, out var single, out _) ? [single] : null;
    }

    private static string DescribeChange(KeyValueCommand change) =>
        $"{change.Kind} {Text(change.Key)}{(change.Condition == default ? null : " (conditional)")}{For(change.TimeToLive)}";

    private static string Text(ReadOnlyMemory<byte> bytes) => KeySpelling.Format(bytes.Span);

    private static string? For(long timeToLive) => timeToLive > 0 ? $" for {timeToLive} ms" : null;
}
