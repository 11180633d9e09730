using System.Globalization;

namespace Raft;

/// <summary>The messages that commands have sent, and whose delivery is not confirmed yet.</summary>
internal interface IOutboxQueue
{
    OutboxLevel Level { get; }

    /// <summary>
    /// One sequence per ordering key, with its messages in the order sent. It is valid until the next command is applied.
    /// </summary>
    IEnumerable<IEnumerable<PendingMessage>> Sequences { get; }

    bool Contains(OutboxId id);

    /// <summary>Returns the commands that remove messages.</summary>
    IEnumerable<Apply> CreateRemovals(IEnumerable<OutboxId> ids);
}

/// <summary>Identifies an outbox message on all replicas, and across replays, restores and slot moves.</summary>
/// <param name="Number">The transaction number of the command that sent the message.</param>
/// <param name="Position">The number of messages that the command had sent before.</param>
/// <param name="Timestamp">The command's timestamp.</param>
/// <param name="Slot">The hash slot, because each slot counts its own transactions; 0 in an unpartitioned group.</param>
internal readonly record struct OutboxId(long Number, int Position, long Timestamp, int Slot = 0)
{
    /// <summary>Parses the output of <see cref="Format"/>. Returns null if the text is malformed.</summary>
    public static OutboxId? Parse(string text)
    {
        const NumberStyles Digits = NumberStyles.None;
        var culture = CultureInfo.InvariantCulture;
        return text.Split('-') is [_, .., var timestampText, var slotText, var numberText, var positionText]
            && long.TryParse(timestampText, Digits, culture, out var timestamp)
            && int.TryParse(slotText, Digits, culture, out var slot)
            && long.TryParse(numberText, Digits, culture, out var number)
            && int.TryParse(positionText, Digits, culture, out var position)
                ? new OutboxId(number, position, timestamp, slot)
                : null;
    }

    /// <summary>Returns the ID that handlers and operators see.</summary>
    public string Format(string group) => FormattableString.Invariant($"{group}-{Timestamp}-{Slot}-{Number}-{Position}");
}

/// <summary>A message in an outbox.</summary>
/// <param name="Id">The message's ID.</param>
/// <param name="Key">The ordering key.</param>
/// <param name="Payload">The serialized message.</param>
internal readonly record struct PendingMessage(OutboxId Id, string Key, EncodedPayload Payload)
{
    /// <summary>The CRC-32C of the payload when it was read from its row. A message may wait in memory for days.</summary>
    public uint Checksum { get; init; }

    /// <summary>The approximate size in memory, in bytes.</summary>
    public long Size => 256L + (2L * Key.Length) + Payload.Length;
}

/// <summary>How full an outbox is.</summary>
/// <param name="Count">The number of messages.</param>
/// <param name="Bytes">The sum of their <see cref="PendingMessage.Size"/>.</param>
/// <param name="Oldest">The message that has waited longest; null if there is none.</param>
internal readonly record struct OutboxLevel(int Count, long Bytes, OutboxId? Oldest);
