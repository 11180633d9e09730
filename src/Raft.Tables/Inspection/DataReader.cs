using Raft.Tables.Formats;
using Raft.Tables.Keys;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;

namespace Raft.Tables.Inspection;

/// <summary>Reads the applied rows for an operator's query.</summary>
internal sealed class DataReader(TypedStateMachine machine, DataQuery query)
{
    private AppliedRows Rows => machine.Rows;

    private RowText Text => field ??= ReadCatalog();

    private string Table => query.Table ?? RowKeys.RootTable;

    public DataSummary Summarize(RaftSettings settings)
    {
        var stored = Rows.Sizes.All
            .Select(size => new TableSummary(size.Name, Text.FindKeyType(size.Name)?.ToString(), size.Rows, size.Bytes));
        var declared = machine.Schema.Tables
            .Select(static table => new TableSummary(table.Name, table.Keys.Signature, 0, 0));
        var tables = stored.Concat(declared).Append(new TableSummary(RowKeys.RootTable, null, 0, 0))
            .DistinctBy(static table => table.Name)
            .OrderBy(static table => table.Name, StringComparer.Ordinal);
        return new DataSummary(
            [.. tables],
            Rows.QuotaBytes,
            Count(EffectKinds.Timers, Rows.Timers.Count, Rows.Timers.ParkedCount, settings.Timers.Paused),
            Count(EffectKinds.Outbox, Rows.Outbox.Count, Rows.Outbox.ParkedCount, settings.Outbox.Paused))
        {
            IdempotencyKeys = Rows.KeyCount,
        };

        EffectSummary Count(EffectKinds kind, int count, int parked, bool isPausedBySetting)
        {
            var isPaused = Rows.Control.Paused.HasFlag(kind);
            return new EffectSummary(count, parked, isPaused, isPaused && Rows.Control.IsCopy, isPausedBySetting);
        }
    }

    /// <summary>Lazily reads the rows that the query may select, in the order of their keys.</summary>
    /// <exception cref="FormatException">The query's key is not one of its table.</exception>
    public IEnumerable<StoredRow> Scan()
    {
        if (FindPrefix() is not [var kind, .. var rest])
        {
            return [];
        }

        var range = query.Id is null ? KeyRange.All.WithPrefix(rest) : new KeyRange(rest, [.. rest, 0]);
        if (query.After is [_, .. var after])
        {
            range = range.ResumingAfter(after);
        }

        return range.Read(Rows.Store, [kind]);
    }

    /// <summary>Returns what the operator sees of a row; null if the query's filters exclude it.</summary>
    /// <param name="row">A result of <see cref="Scan"/>.</param>
    /// <param name="clockOffset">The wall time minus the group's log time.</param>
    public object? Describe(StoredRow row, long clockOffset) => query.Subject switch
    {
        DataSubject.Timers => DescribeTimer(row, clockOffset),
        DataSubject.Outbox => DescribeMessage(row),
        _ => Text.Describe(row),
    };

    /// <summary>Returns the start of the selected keys, or the whole key of a single row; null if there can be none.</summary>
    public byte[]? FindPrefix() => query switch
    {
        { Subject: DataSubject.Timers } => TimerRows.TimerKey(query.Id ?? query.Prefix ?? string.Empty),
        { Subject: DataSubject.Outbox, Id: { } text } => OutboxId.Parse(text) is { } id ? MessageRows.MessageKey(id) : null,
        { Subject: DataSubject.Outbox } => [(byte)RowKind.Outbox],
        _ when Table == RowKeys.RootTable => [.. RowKeys.Root],
        { Id: null } => RowKeys.TablePrefix(Table),
        _ => Text.FindKeyType(Table) is { } type ? [.. RowKeys.TablePrefix(Table), .. KeyText.Parse(type, query.Id)] : null,
    };

    private RowText ReadCatalog()
    {
        var text = new RowText();
        foreach (var row in KeyRange.All.Read(Rows.Store, [(byte)RowKind.Catalog]))
        {
            text.Observe(row.ToWrite());
        }

        return text;
    }

    private EffectView? DescribeTimer(StoredRow row, long clockOffset)
    {
        var timer = TimerRows.ReadTimer(row);
        if (Select(timer.Name, timer.Type, timer.Record, timer.Command) is not { } view)
        {
            return null;
        }

        var isPostponed = timer is { IsWallClock: false, Record: { IsParked: false, LastError: not null } };
        return view with
        {
            DueAt = RowText.TimeOf(isPostponed ? timer.Due + clockOffset : timer.ScheduledAt),
            Recurrence = timer.Recurrence is { } rule ? $"{rule.Cron} ({rule.TimeZone}; missed runs: {rule.Missed})" : null,
            TimerNumber = timer.Id.Number,
        };
    }

    private EffectView? DescribeMessage(StoredRow row)
    {
        var message = MessageRows.ReadMessage(row);
        var queued = Rows.Outbox.Find(message.Id)!;
        if ((query.OrderingKey is { } key && key != message.Key)
            || Select(message.FormatId(), queued.Type, queued.Record, message.Payload) is not { } view)
        {
            return null;
        }

        var isNext = Rows.Outbox.WithKey(message.Key).First().Id == message.Id;
        return view with
        {
            State = isNext ? view.State : "waiting",
            OrderingKey = message.Key,
            SentAt = RowText.TimeOf(message.Id.SentAt(message.Group)),
        };
    }

    private EffectView? Select(string id, string type, AttemptRecord record, EncodedPayload body)
    {
        var hasType = query.Type is null || query.Type == type || query.Type == type.Split('.', '+')[^1];
        if (!hasType || (query.Id is not null && query.Id != id) || (query.IsParked && !record.IsParked))
        {
            return null;
        }

        var state = record switch
        {
            { IsParked: true } => "parked",
            { LastError: not null } => "failing",
            _ => "pending",
        };
        return new EffectView(id, type, state, record.Attempts, record.LastError)
        {
            Body = query.OmitsBodies ? null : RowText.BodyOf(body),
        };
    }
}
