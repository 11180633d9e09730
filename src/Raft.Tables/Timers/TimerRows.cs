using System.Text;
using System.Text.Unicode;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;

namespace Raft.Tables.Timers;

/// <summary>Converts timers to rows, and back. Their commands are slices of the rows.</summary>
internal static class TimerRows
{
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
        SchemaRows.WriteId(ref writer, timer.SchemaId);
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

    private static TimerClock ClockOf(PendingTimer timer) => timer switch
    {
        { IsWallClock: true } => TimerClock.Wall,
        { WasWallClock: true } => TimerClock.Backoff,
        _ => TimerClock.Delay,
    };

    private static Recurrence ReadRecurrence(ref WireReader reader) =>
        new(reader.Text(), reader.Text(), (MissedRuns)reader.Choice((byte)MissedRuns.Skip, "rule for missed runs"));
}
