using System.Globalization;

namespace Raft;

/// <summary>Identifies an outbox message on all replicas, and across replays and restores.</summary>
/// <param name="Number">The transaction number of the command that sent the message.</param>
/// <param name="Position">The number of messages that the command had sent before.</param>
/// <param name="Timestamp">The command's timestamp.</param>
internal readonly record struct OutboxId(long Number, int Position, long Timestamp)
{
    /// <summary>Parses the output of <see cref="Format"/>. Returns null if the text is malformed.</summary>
    /// <remarks>The group's name may contain dashes and digits, so the numbers are taken from the end.</remarks>
    public static OutboxId? Parse(string text)
    {
        const NumberStyles Digits = NumberStyles.None;
        var culture = CultureInfo.InvariantCulture;
        return text.Split('-') is [_, .., var timestampText, var numberText, var positionText]
            && long.TryParse(timestampText, Digits, culture, out var timestamp)
            && long.TryParse(numberText, Digits, culture, out var number)
            && int.TryParse(positionText, Digits, culture, out var position)
                ? new OutboxId(number, position, timestamp)
                : null;
    }

    /// <summary>Parses an ID that a user has entered.</summary>
    /// <exception cref="RaftRequestException">The text is malformed.</exception>
    public static OutboxId Require(string text) => Parse(text) ?? throw new RaftRequestException(
        new InvalidRequest($"'{text}' is not the ID of an outbox message; copy one from 'raftctl outbox list'"));

    /// <summary>Returns when the message was sent, given the group's name in its row.</summary>
    /// <remarks>A message from a backup of format 3 has its time after its group's name, and 0 as its timestamp.</remarks>
    public long SentAt(string group) =>
        Timestamp == 0 && long.TryParse(group.Split('-')[^1], CultureInfo.InvariantCulture, out var time) ? time : Timestamp;

    /// <summary>Returns whether the text from which this ID was parsed names a group as the sender.</summary>
    public bool IsOf(string group, string text) => text == Format(group)
        || (Timestamp == 0 && text.Split('-') is [_, .., var time, _, _, _] && text == Format($"{group}-{time}"));

    /// <summary>Returns the ID that handlers and operators see.</summary>
    public string Format(string group) => FormattableString.Invariant($"{group}-{Timestamp}-{Number}-{Position}");
}
