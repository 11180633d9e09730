using Raft.Actors.Protocol.Primitives;

namespace Raft.Collections.StateMachine;

/// <summary>
/// The rules of the store's quota, and the command that sets it. The constants decide which writes a replica refuses, so
/// changing one needs a new state machine version. The command's layout is: format version, <see cref="Kind"/>, and the quota.
/// </summary>
internal static class KeyValueQuota
{
    /// <summary>The quota of a store whose quota was never set (docs/guide/collections.md, Quota).</summary>
    public const long DefaultBytes = 64L * 1024 * 1024;

    /// <summary>
    /// The bytes that each entry counts for besides its key and value: in a 64-bit process, a tree node of 48, a
    /// <see cref="KeyValueEntry"/> of 56, and two array headers of 24 with their padding.
    /// </summary>
    public const int EntryOverhead = 160;

    /// <summary>The further bytes of a key with a time to live: its expiry, and its node in <see cref="KeyExpiry"/>.</summary>
    public const int ExpiryOverhead = 56;

    // Stored in the byte where a single command has its KeyValueCommandKind.
    private const byte Kind = 129;

    public static bool IsCommand(ReadOnlySpan<byte> bytes) => KeyValueCommandCodec.Is(Kind, bytes);

    /// <summary>Returns the bytes by which a command changes the usage, given its key's current entry.</summary>
    public static long GrowthOf(in KeyValueCommand command, KeyValueEntry? current)
    {
        var wasExpiring = current is ExpiringEntry;
        var isExpiring = command.TimeToLive > 0 || (command.TimeToLive == KeyValueCommand.KeepTimeToLive && wasExpiring);
        var before = current is null ? 0 : current.Size + OverheadOf(wasExpiring);
        return command.Kind switch
        {
            KeyValueCommandKind.Put => command.Key.Length + command.Value.Length + OverheadOf(isExpiring) - before,
            KeyValueCommandKind.Delete => -before,
            KeyValueCommandKind.Renew when !wasExpiring => ExpiryOverhead,
            _ => 0,
        };

        static int OverheadOf(bool isExpiring) => EntryOverhead + (isExpiring ? ExpiryOverhead : 0);
    }

    /// <summary>Creates the request that sets the quota.</summary>
    public static Apply CreateRequest(long quotaBytes)
    {
        var writer = new WireWriter(0);
        writer.Byte(KeyValueCommandCodec.FormatVersion);
        writer.Byte(Kind);
        writer.Signed(quotaBytes);
        return new Apply(writer.ToArray());
    }

    /// <summary>Decodes bytes for which <see cref="IsCommand"/> returns true.</summary>
    public static bool TryDecode(ReadOnlyMemory<byte> bytes, out long quotaBytes)
    {
        quotaBytes = KeyValueFields.ReadOrDefault(
            bytes, KeyValueCommandCodec.FormatVersion, static (ref reader) => reader.Byte() == Kind ? reader.Signed() : 0);
        return quotaBytes > 0;
    }
}
