using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Collections.StateMachine;

/// <summary>The outcome of a command. The numeric values are part of the result format.</summary>
internal enum KeyValueResultKind : byte
{
    /// <summary>The value was written.</summary>
    Written = 1,

    /// <summary>The key was deleted, or did not exist.</summary>
    Deleted = 2,

    /// <summary>The condition failed; nothing was changed.</summary>
    ConditionFailed = 3,

    /// <summary>The command could not be decoded, or is ambiguous; nothing was changed.</summary>
    Malformed = 4,

    /// <summary>All conditions of a transaction held, and its changes were applied; or a renewal or a quota was set.</summary>
    Committed = 5,

    /// <summary>The command would have increased the usage beyond the quota; nothing was changed.</summary>
    QuotaExceeded = 6,

    /// <summary>The key was incremented to <see cref="KeyValueResult.Number"/>.</summary>
    Incremented = 7,

    /// <summary>The sum would have been out of range; the key still holds <see cref="KeyValueResult.Number"/>.</summary>
    OutOfRange = 8,

    /// <summary>The value to increment is no 64-bit integer; nothing was changed.</summary>
    NotANumber = 9,

    /// <summary>All keys with the prefix were deleted; <see cref="KeyValueResult.Number"/> counts them.</summary>
    PrefixDeleted = 10,

    /// <summary>More keys have the prefix than one command deletes; <see cref="KeyValueResult.Number"/> were deleted.</summary>
    PrefixHasMore = 11,
}

/// <summary>A command's result.</summary>
/// <param name="Kind">The outcome.</param>
/// <param name="Existed">Whether the key existed before the command.</param>
/// <param name="Version">The revision of a write or removal; otherwise the key's version, or 0 if it does not exist.</param>
/// <param name="Reason">The error message for <see cref="KeyValueResultKind.Malformed"/>; otherwise empty.</param>
internal sealed record KeyValueResult(KeyValueResultKind Kind, bool Existed, long Version, string Reason = "")
{
    private static byte FormatVersion => StoredFormats.KeyResult.Written;

    /// <summary>The failure for <see cref="KeyValueResultKind.QuotaExceeded"/>; otherwise null.</summary>
    public QuotaExceeded? Refusal { get; private init; }

    /// <summary>The number that the kinds from <see cref="KeyValueResultKind.Incremented"/> on describe; otherwise 0.</summary>
    public long Number { get; init; }

    /// <summary>The milliseconds that the key of an increment has left; null if it has no time.</summary>
    public long? TimeToLive { get; init; }

    /// <summary>Whether a conditional put was refused, because it does not say what becomes of its key's time.</summary>
    public bool LacksExpiryChoice => Kind == KeyValueResultKind.Malformed && Existed;

    /// <summary>Creates the result that <see cref="LacksExpiryChoice"/>, in a kind that all releases know.</summary>
    public static KeyValueResult RefuseUnstatedExpiry(long version) => new(
        KeyValueResultKind.Malformed, Existed: true, version,
        "nothing was written: a key expires, and its conditional write does not say what becomes of its time; give a time to "
        + "live, or pass keepTimeToLive: true to keep the time, or false to make the key permanent");

    public static KeyValueResult Refused(QuotaExceeded refusal) =>
        new(KeyValueResultKind.QuotaExceeded, Existed: false, Version: 0) { Refusal = refusal };

    public byte[] Encode()
    {
        var writer = new WireWriter(0);
        writer.Byte(FormatVersion);
        writer.Byte((byte)Kind);
        writer.Bool(Existed);
        writer.Signed(Version);
        writer.Text(Reason);
        if (Refusal is not null)
        {
            writer.Signed(Refusal.UsedBytes);
            writer.Signed(Refusal.AddedBytes);
            writer.Signed(Refusal.QuotaBytes);
        }

        if (Kind >= KeyValueResultKind.Incremented)
        {
            writer.Signed(Number);
            writer.Signed(TimeToLive ?? -1);
        }

        return writer.ToArray();
    }

    /// <summary>Decodes a result, or returns null if the bytes are malformed.</summary>
    public static KeyValueResult? Decode(ReadOnlyMemory<byte> bytes) => KeyValueFields.ReadOrDefault(bytes, FormatVersion, Read);

    private static KeyValueResult? Read(ref WireReader reader)
    {
        var kind = (KeyValueResultKind)reader.Byte();
        var result = new KeyValueResult(kind, reader.Bool(), reader.Signed(), reader.Text());
        if (kind == KeyValueResultKind.QuotaExceeded)
        {
            return result with { Refusal = new QuotaExceeded(reader.Signed(), reader.Signed(), reader.Signed()) };
        }

        if (kind >= KeyValueResultKind.Incremented)
        {
            result = result with { Number = reader.Signed(), TimeToLive = reader.TimeLeft() };
        }

        return Enum.IsDefined(kind) && result.Version >= 0 ? result : null;
    }
}
