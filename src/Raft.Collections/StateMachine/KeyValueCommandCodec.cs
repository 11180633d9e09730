using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Collections.StateMachine;

/// <summary>
/// Encodes and decodes commands. The layout is: format version, command kind, condition kind, key, the condition's version or
/// value, the value of a put, and any time to live. Logs store these bytes indefinitely, so a new layout requires a new format
/// version. The error messages become command results that must be identical on all replicas, so they are part of the format too.
/// </summary>
internal static class KeyValueCommandCodec
{
    /// <summary>The format version, stored in the first byte.</summary>
    public static byte FormatVersion => StoredFormats.KeyCommand.Written;

    /// <summary>Returns whether bytes begin a command of a kind, without decoding them.</summary>
    public static bool Is(byte kind, ReadOnlySpan<byte> bytes) =>
        bytes is [var version, var found, ..] && version == FormatVersion && found == kind;

    public static byte[] Encode(in KeyValueCommand command)
    {
        var condition = command.Condition;
        var writer = new WireWriter(command.Key.Length + command.Value.Length + 32);
        writer.Byte(FormatVersion);
        writer.Byte((byte)command.Kind);
        writer.Byte((byte)condition.Kind);
        writer.Bytes(command.Key.Span);
        switch (condition.Kind)
        {
            case ConditionKind.Version:
                writer.Signed(condition.Version);
                break;
            case ConditionKind.Value:
                writer.Bytes(condition.Value.Span);
                break;
        }

        if (command.Kind == KeyValueCommandKind.Put)
        {
            writer.Bytes(command.Value.Span);
        }

        if (command.TimeToLive != 0)
        {
            writer.Signed(command.TimeToLive);
        }

        return writer.ToArray();
    }

    /// <summary>Decodes a command. Its fields are slices of the input, not copies.</summary>
    /// <param name="bytes">The encoded command.</param>
    /// <param name="command">The decoded command.</param>
    /// <param name="error">
    /// The reason why decoding failed. It depends only on the input, so it is identical on every replica.
    /// </param>
    public static bool TryDecode(ReadOnlyMemory<byte> bytes, out KeyValueCommand command, out string error)
    {
        var decoded = KeyValueFields.ReadOrDefault(bytes, FormatVersion, Read);
        command = decoded.GetValueOrDefault();
        error = decoded is null
            ? $"the bytes are not a command of format {FormatVersion} within the store's limits"
            : string.Empty;
        return decoded is not null;
    }

    private static KeyValueCommand? Read(ref WireReader reader)
    {
        var kind = (KeyValueCommandKind)reader.Byte();
        var condition = (ConditionKind)reader.Choice((byte)ConditionKind.Value, "condition");
        var key = reader.Key();
        var expectedVersion = condition == ConditionKind.Version ? reader.Signed() : 0;
        var expectedValue = condition == ConditionKind.Value ? reader.Bytes(0, KeyValueLimits.MaxExpectedValueBytes) : default;
        var value = kind == KeyValueCommandKind.Put ? reader.Value() : default;
        long? timeToLive = reader.Remaining > 0 ? reader.Signed() : null;
        var hasTime = timeToLive is > 0 and <= KeyValueLimits.MaxTimeToLive;
        var isValid = kind switch
        {
            KeyValueCommandKind.Put => hasTime || timeToLive is null or KeyValueCommand.KeepTimeToLive,
            KeyValueCommandKind.Renew => hasTime,
            KeyValueCommandKind.Delete or KeyValueCommandKind.Check => timeToLive is null,
            _ => false,
        };
        var command = new KeyValueCommand(kind, key, value, new KeyValueCondition(condition, expectedVersion, expectedValue));
        return isValid ? command with { TimeToLive = timeToLive ?? 0 } : null;
    }
}
