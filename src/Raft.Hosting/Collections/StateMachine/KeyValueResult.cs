using System.Text;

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

    /// <summary>The command could not be decoded; nothing was changed.</summary>
    Malformed = 4,

    /// <summary>All conditions of a transaction held, and its changes were applied; or the quota was set.</summary>
    Committed = 5,

    /// <summary>The command would have increased the usage beyond the quota; nothing was changed.</summary>
    QuotaExceeded = 6,
}

/// <summary>A command's result.</summary>
/// <param name="Kind">The outcome.</param>
/// <param name="Existed">Whether the key existed before the command.</param>
/// <param name="Version">The revision of a write or removal; otherwise the key's version, or 0 if it does not exist.</param>
/// <param name="Reason">The error message for <see cref="KeyValueResultKind.Malformed"/>; otherwise empty.</param>
internal sealed record KeyValueResult(KeyValueResultKind Kind, bool Existed, long Version, string Reason = "")
{
    private const byte FormatVersion = 1;
    private const int MaxReasonBytes = 1024;

    /// <summary>The failure for <see cref="KeyValueResultKind.QuotaExceeded"/>; otherwise null.</summary>
    public QuotaExceeded? Refusal { get; private init; }

    public static KeyValueResult Refused(QuotaExceeded refusal) =>
        new(KeyValueResultKind.QuotaExceeded, Existed: false, Version: 0) { Refusal = refusal };

    public byte[] Encode()
    {
        var reason = Encoding.UTF8.GetBytes(Reason);
        var bytes = new byte[3 + sizeof(long) + ByteWriter.SizeOf(reason) + (Refusal is null ? 0 : 3 * sizeof(long))];
        var writer = new ByteWriter(bytes);
        writer.WriteByte(FormatVersion);
        writer.WriteByte((byte)Kind);
        writer.WriteByte(Existed ? (byte)1 : (byte)0);
        writer.WriteInt64(Version);
        writer.WriteBytes(reason);
        if (Refusal is not null)
        {
            writer.WriteInt64(Refusal.UsedBytes);
            writer.WriteInt64(Refusal.AddedBytes);
            writer.WriteInt64(Refusal.QuotaBytes);
        }

        return bytes;
    }

    /// <summary>Decodes a result, or returns null if the bytes are malformed.</summary>
    public static KeyValueResult? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        QuotaExceeded? refusal = null;
        return reader.TryReadByte(out var format) && format == FormatVersion
            && reader.TryReadByte(out var kind)
            && kind is >= (byte)KeyValueResultKind.Written and <= (byte)KeyValueResultKind.QuotaExceeded
            && reader.TryReadByte(out var existed) && existed <= 1
            && reader.TryReadInt64(out var version) && version >= 0
            && reader.TryReadBytes(0, MaxReasonBytes, out var reason)
            && (kind != (byte)KeyValueResultKind.QuotaExceeded || (refusal = ReadRefusal(ref reader)) is not null)
            && reader.AtEnd
                ? new KeyValueResult((KeyValueResultKind)kind, existed == 1, version, Encoding.UTF8.GetString(reason.Span))
                {
                    Refusal = refusal,
                }
                : null;
    }

    private static QuotaExceeded? ReadRefusal(ref ByteReader reader) =>
        reader.TryReadInt64(out var used) && reader.TryReadInt64(out var added) && reader.TryReadInt64(out var quota)
            ? new QuotaExceeded(used, added, quota)
            : null;
}
