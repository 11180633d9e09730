using Raft.Actors.Protocol.Primitives;

namespace Raft.Tables.Formats;

/// <summary>Encodes the commands that change or pause pending messages and timers; see <see cref="EffectFormat"/>.</summary>
internal static class EffectChangeFormat
{
    public const byte ChangeTag = 0xE2;
    public const byte PauseTag = 0xE6;

    private const int MinimumChangeSize = 3;

    /// <summary>Writes a command whose result is the number of changes that had an effect.</summary>
    public static byte[] WriteChanges(IReadOnlyCollection<EffectChange> changes)
    {
        var writer = new WireWriter(32 * (changes.Count + 1));
        writer.Byte(ChangeTag);
        writer.Index(changes.Count);
        foreach (var change in changes)
        {
            writer.Bytes(change.Key.Span);
            writer.Byte((byte)change.Action);
            writer.Index(change.TimerNumber);
            if (change.Action == EffectAction.Record)
            {
                Write(ref writer, change.Record);
            }
            else if (change.Action == EffectAction.Cancel)
            {
                writer.OptionalText(change.TimerType);
            }
        }

        return writer.ToArray();
    }

    /// <summary>Returns null if the bytes are not such a command.</summary>
    public static EffectChange[]? ReadChanges(ReadOnlyMemory<byte> bytes)
    {
        if (bytes.Span is not [ChangeTag, ..])
        {
            return null;
        }

        try
        {
            var reader = new WireReader(bytes[1..]);
            var changes = new EffectChange[reader.Count(MinimumChangeSize)];
            for (var i = 0; i < changes.Length; i++)
            {
                changes[i] = ReadChange(ref reader);
            }

            reader.End();
            return changes;
        }
        catch (MalformedMessageException)
        {
            // These are an application's own bytes, which happen to start with the tag.
            return null;
        }
    }

    public static byte[] WritePause(EffectKinds kinds, bool isPaused) => [PauseTag, (byte)kinds, Convert.ToByte(isPaused)];

    /// <summary>Returns null if the bytes are not such a command.</summary>
    public static (EffectKinds Kinds, bool IsPaused)? ReadPause(ReadOnlySpan<byte> bytes) =>
        bytes is [PauseTag, <= (byte)EffectKinds.All and var kinds, <= 1 and var flag] ? ((EffectKinds)kinds, flag == 1) : null;

    public static void Write(ref WireWriter writer, AttemptRecord record)
    {
        writer.Index(record.Version);
        writer.Index(record.Attempts);
        writer.Index(record.Unfinished);
        writer.Bool(record.IsParked);
        writer.OptionalText(record.LastError);
    }

    public static AttemptRecord ReadRecord(ref WireReader reader)
    {
        var record = new AttemptRecord(reader.Int(), reader.Int(), reader.Int(), reader.Bool(), reader.OptionalText());

        // Nearly all timers have this one, and share it.
        return record == AttemptRecord.None ? AttemptRecord.None : record;
    }

    private static EffectChange ReadChange(ref WireReader reader)
    {
        var change = new EffectChange(reader.Bytes(), (EffectAction)reader.Choice((byte)EffectAction.Cancel, "action"))
        {
            TimerNumber = reader.Index(),
        };
        return change.Action switch
        {
            EffectAction.Record => change with { Record = ReadRecord(ref reader) },
            EffectAction.Cancel => change with { TimerType = reader.OptionalText() },
            _ => change,
        };
    }
}
