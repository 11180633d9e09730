using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Timers;

namespace Raft.Tables.Inspection;

/// <summary>Describes a transaction for an operator, without the application's code.</summary>
internal static class TransactionText
{
    private const string Removed = "removed";

    /// <summary>Returns the command's type, and its failure or the rows, timers and messages that it wrote.</summary>
    /// <param name="data">The data of a log entry.</param>
    /// <param name="rows">Has seen the catalog rows before this entry, and is shown those in it.</param>
    public static string Of(EncodedPayload data, RowText rows)
    {
        try
        {
            return TransactionFormat.Decode(data) switch
            {
                null => "(not run: a duplicate, or refused by its session)",
                { Failure: { } failure } failed => $"{failed.Name} failed with {failure.ExceptionType}: {failure.Reason}",
                var done => string.Join(' ', done.Writes.Select(row => Describe(row, rows)).OfType<string>().Prepend(done.Name)),
            };
        }
        catch (Exception cause) when (IsUnreadable(cause))
        {
            return $"(unreadable: {cause.Message})";
        }
    }

    /// <summary>Returns whether a transaction has begun an epoch, or has fitted the stored data to the release.</summary>
    public static bool IsMaintenance(EncodedPayload data)
    {
        try
        {
            return TransactionFormat.Decode(data) is { } done
                && (done.IsBackfill || done.Name == EffectFormat.NameOf(EffectFormat.WriteMaintenance(isBackfill: false)));
        }
        catch (Exception cause) when (IsUnreadable(cause))
        {
            return false;
        }
    }

    /// <summary>Returns whether the library ran a transaction by itself, and left the application's data as it was.</summary>
    public static bool IsBookkeeping(EncodedPayload data)
    {
        try
        {
            // An epoch runs the application's handler, which may write rows.
            return TransactionFormat.Decode(data) is { Failure: null } done && EffectFormat.IsBookkeeping(done.Name)
                && (done.IsBackfill || done.Writes.All(static row => RowKeys.TablePrefixOf(row.Key.Span).IsEmpty));
        }
        catch (Exception cause) when (IsUnreadable(cause))
        {
            return false;
        }
    }

    private static bool IsUnreadable(Exception cause) =>
        cause is MalformedMessageException or InvalidDataException or PayloadException or ArgumentException;

    private static string? Describe(RowWrite write, RowText rows)
    {
        rows.Observe(write);
        var key = write.Key.Span;
        var name = RowKeys.KindOf(key) switch
        {
            RowKind.Root => StateSchema.WholeState,
            RowKind.Table => $"{RowKeys.TableOf(key)}[{rows.KeyOf(key)}]",
            RowKind.Timer => $"timer[{TimerRows.TimerNameOf(key)}]",
            RowKind.Outbox => $"message[{NumberOf(key)}]",
            RowKind.Attempts => $"attempts[{NumberOf(key)}]",
            RowKind.EffectControl => "paused",
            _ => null,
        };
        return name is null ? null : $"{name}={(write.Value is { } value ? Describe(StoredRow.Of(key, value.Span)) : Removed)}";
    }

    /// <summary>Returns the end of a message's ID. Its row's key does not name the group.</summary>
    private static string NumberOf(ReadOnlySpan<byte> key)
    {
        var id = MessageRows.MessageIdOf(key);
        return $"{id.Number}-{id.Position}";
    }

    private static string Describe(StoredRow row)
    {
        switch (RowKeys.KindOf(row.KeySpan))
        {
            case RowKind.Timer:
                var timer = TimerRows.ReadTimer(row);
                return $"{PayloadText.Of(timer.Command)} due {RowText.TimeOf(timer.ScheduledAt):u}";
            case RowKind.Outbox:
                var message = MessageRows.ReadMessage(row);
                return $"{PayloadText.Of(message.Payload) ?? RowText.BodyOf(message.Payload).Text} for key '{message.Key}'";
            case RowKind.Attempts:
                var record = MessageRows.ReadRecord(row);
                return $"{record.Attempts}{(record.IsParked ? ", parked" : null)} ({record.LastError ?? "no error"})";
            case RowKind.EffectControl:
                return EffectControl.Decode(row).Paused.ToString();
            default:
                return RowText.ValueOf(row.Value).Text;
        }
    }
}
