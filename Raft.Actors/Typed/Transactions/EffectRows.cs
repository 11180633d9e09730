using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Typed.Formats;
using Raft.Actors.Typed.Outbox;
using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Schemas;
using Raft.Actors.Typed.Timers;

namespace Raft.Actors.Typed.Transactions;

/// <summary>Converts timers and outbox messages to rows, and back. Their payloads are slices of the rows.</summary>
internal static class EffectRows
{
    private const int PositionOffset = 1 + sizeof(long);
    private const int TimestampOffset = PositionOffset + sizeof(int);
    private const int MessageKeyLength = TimestampOffset + sizeof(long);

    private enum TimerClock : byte
    {
        Delay,
        Wall,
        Backoff,
    }

    public static byte[] TimerKey(string name) => RowKeys.Named(RowKind.Timer, name);

    public static string TimerNameOf(ReadOnlySpan<byte> key) => Utf8.IsValid(key[1..])
        ? Encoding.UTF8.GetString(key[1..])
        : throw new InvalidDataException("the name of a timer is not UTF-8");

    public static StoredRow ToRow(PendingTimer timer)
    {
        var writer = new WireWriter(timer.Command.Length + 48);
        writer.Index(timer.Id.Number);
        writer.Index(timer.Id.Position);
        writer.Signed(timer.Due);
        writer.Byte((byte)ClockOf(timer));
        writer.Payload(timer.Command);
        WriteSchemaId(ref writer, timer.SchemaId);
        writer.Signed(timer.ScheduledAt);
        writer.OptionalText(timer.TraceParent);
        EffectChangeFormat.Write(ref writer, timer.Record);
        writer.Bool(timer.Recurrence is not null);
        if (timer.Recurrence is { } recurrence)
        {
            writer.Text(recurrence.Cron);
            writer.Text(recurrence.TimeZone);
            writer.Byte((byte)recurrence.Missed);
        }

        return StoredRow.Of(TimerKey(timer.Name), writer.ToArray());
    }

    public static PendingTimer ReadTimer(StoredRow row)
    {
        var reader = new WireReader(row.Value);
        var id = new TimerId(reader.Index(), reader.Int());
        var due = reader.Signed();
        var clock = (TimerClock)reader.Choice((byte)TimerClock.Backoff, "clock of a timer");
        return new PendingTimer(id, TimerNameOf(row.KeySpan), due, clock == TimerClock.Wall, reader.Payload())
        {
            WasWallClock = clock == TimerClock.Backoff,
            SchemaId = reader.Bool() ? reader.Hash() : null,
            ScheduledAt = reader.Signed(),
            TraceParent = reader.OptionalText(),
            Record = EffectChangeFormat.ReadRecord(ref reader),
            Recurrence = reader.Bool() ? ReadRecurrence(ref reader) : null,
        };
    }

    /// <summary>Returns a key that sorts in the order sent.</summary>
    public static byte[] MessageKey(OutboxId id)
    {
        var key = new byte[MessageKeyLength];
        key[0] = (byte)RowKind.Outbox;
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(1), id.Number);
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(PositionOffset), id.Position);
        BinaryPrimitives.WriteInt64BigEndian(key.AsSpan(TimestampOffset), id.Timestamp);
        return key;
    }

    public static OutboxId MessageIdOf(ReadOnlySpan<byte> key) => key.Length == MessageKeyLength
        ? new OutboxId(
            BinaryPrimitives.ReadInt64BigEndian(key[1..]),
            BinaryPrimitives.ReadInt32BigEndian(key[PositionOffset..]),
            BinaryPrimitives.ReadInt64BigEndian(key[TimestampOffset..]))
        : throw new InvalidDataException($"the key of an outbox message has {key.Length} bytes, not {MessageKeyLength}");

    public static StoredRow ToRow(PendingMessage message)
    {
        var writer = new WireWriter(message.Payload.Length + 48);
        writer.Text(message.Group);
        writer.Text(message.Key);
        writer.Payload(message.Payload);
        WriteSchemaId(ref writer, message.SchemaId);
        writer.Bool(message.HadHandler);
        writer.OptionalText(message.TraceParent);
        return StoredRow.Of(MessageKey(message.Id), writer.ToArray());
    }

    public static PendingMessage ReadMessage(StoredRow row)
    {
        var reader = new WireReader(row.Value);
        return new PendingMessage(MessageIdOf(row.KeySpan), reader.Text(), reader.Text(), reader.Payload())
        {
            SchemaId = reader.Bool() ? reader.Hash() : null,
            HadHandler = reader.Bool(),
            TraceParent = reader.OptionalText(),
        };
    }

    /// <summary>Reads a message together with its schema.</summary>
    public static PendingMessage ReadMessage(StoredRow row, IRowReader rows)
    {
        var message = ReadMessage(row);
        return message.SchemaId is { } id ? message with { Schema = SchemaRows.Read(rows, id) } : message;
    }

    public static byte[] RecordKey(OutboxId id) => [(byte)RowKind.Attempts, .. MessageKey(id).AsSpan(1)];

    public static StoredRow ToRow(OutboxId id, AttemptRecord record)
    {
        var writer = new WireWriter(64);
        EffectChangeFormat.Write(ref writer, record);
        return StoredRow.Of(RecordKey(id), writer.ToArray());
    }

    public static AttemptRecord ReadRecord(IRowReader rows, OutboxId id) =>
        rows.Seek(RecordKey(id), SeekMode.At) is { } row ? ReadRecord(row) : AttemptRecord.None;

    public static AttemptRecord ReadRecord(StoredRow row)
    {
        var reader = new WireReader(row.Value);
        return EffectChangeFormat.ReadRecord(ref reader);
    }

    private static TimerClock ClockOf(PendingTimer timer) => timer switch
    {
        { IsWallClock: true } => TimerClock.Wall,
        { WasWallClock: true } => TimerClock.Backoff,
        _ => TimerClock.Delay,
    };

    private static void WriteSchemaId(ref WireWriter writer, ulong? id)
    {
        writer.Bool(id is not null);
        if (id is not null)
        {
            writer.Hash(id.Value);
        }
    }

    private static Recurrence ReadRecurrence(ref WireReader reader) =>
        new(reader.Text(), reader.Text(), (MissedRuns)reader.Choice((byte)MissedRuns.Skip, "rule for missed runs"));
}
