using System.Runtime.CompilerServices;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;
using Raft.Tables.Timers;

namespace Raft.Tables.Transactions;

/// <summary>
/// A replica's rows, and the queues of timers and messages that follow from them. Nothing here runs the application's code, so
/// every release computes the same state from the same log.
/// </summary>
internal sealed class AppliedRows
{
    // The last transaction number before the latest load, which an older backup must not rewind.
    private long _numberBeforeLoad;
    private EffectControl _controlBeforeLoad;
    private WriterStamp? _stampBeforeLoad;

    public IRowStore Store { get; private set; } = new MemoryRowStore();

    /// <summary>Identifies <see cref="Store"/>, which a load replaces, without keeping it in memory.</summary>
    public object StoreIdentity { get; private set; } = new();

    public TimerTable Timers { get; private set; } = new();

    public OutboxTable Outbox { get; private set; } = new();

    public TableSizes Sizes { get; private set; } = new();

    /// <summary>The memory that counts toward the quota, in bytes. Messages have their own limits.</summary>
    public long QuotaBytes => Store.Bytes - Sizes.OutboxBytes + Timers.MemoryBytes;

    public StateHeader Header { get; private set; }

    public EffectControl Control { get; private set; }

    public WriterStamp? Stamp { get; private set; }

    /// <summary>The number of idempotency keys.</summary>
    public long KeyCount { get; private set; }

    /// <summary>When the oldest idempotency key was stored; null if there is none.</summary>
    public (long Timestamp, long LogTime)? OldestKeyAt { get; private set; }

    /// <summary>This build's data check of these rows; null since they were loaded, until it is needed.</summary>
    public DataCheck? Check { get; set; }

    /// <inheritdoc cref="DataCheck.Rows"/>
    public IRowReader Reader => Check?.Rows ?? Store;

    /// <summary>The group's version for which this release's schemas are known to be recorded; null if none.</summary>
    public int? RecordedVersion { get; set; }

    public SchemaUsage Schemas { get; private set; } = new();

    /// <inheritdoc cref="SchemaUsage.GetCatalog"/>
    public SchemaCatalog Catalog => Schemas.GetCatalog(Store);

    /// <summary>Returns the memory that a row takes once it is applied, in bytes, unless it belongs to the outbox.</summary>
    public static long Measure(StoredRow? row) => row switch
    {
        null or { IsTombstone: true } => 0,
        { } timer when RowKeys.KindOf(timer.KeySpan) == RowKind.Timer =>
            timer.MemoryBytes + TimerRows.ReadTimer(timer).MemoryBytes,
        { } other => other.MemoryBytes,
    };

    /// <summary>Applies a write, and returns the new row or a tombstone; null if there was nothing to delete.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public StoredRow? Apply(RowWrite write)
    {
        if (write.Value is not { } value)
        {
            return Delete(write.Key.Span);
        }

        var row = StoredRow.Of(write.Key.Span, value.Span);
        if (Store.Put(row) is > 0 and var replacedBytes)
        {
            Sizes.Remove(row.KeySpan, replacedBytes);
        }

        OnStored(row);
        return row;
    }

    /// <summary>Records a rewind. The next transaction passes it to the application.</summary>
    public void StartEpoch(Epoch epoch)
    {
        // A new state has no header, and so its epoch is due already.
        if (epoch.Cause == EpochCause.Bootstrap)
        {
            return;
        }

        // Only a restore's load happens at the same entry on every replica.
        var known = Header.LastNumber;
        if (epoch.Cause == EpochCause.Restore)
        {
            known = Math.Max(known, _numberBeforeLoad);
            Apply(_controlBeforeLoad.AfterRestore(Control, Header, epoch).ToRow().ToWrite());

            // The builds that have served since the backup have not become new ones.
            if (_stampBeforeLoad is { } before)
            {
                var restored = Stamp ?? new WriterStamp(Build: 0, Version: 0);
                Apply(restored.WithServed(before.ServedBuilds).ToRow().ToWrite());
                Check = null;
            }
        }

        var number = Math.Max(epoch.ContinueAfter(known), epoch.Revision);
        Apply(new StateHeader(Header.IsInitialized, number, epoch).ToRow().ToWrite());
    }

    /// <param name="findConflict">Returns why this release cannot use data of some schemas, for an operator's restore.</param>
    /// <param name="findDoubt">Returns why a deploy would be refused on such data, also for an operator's restore.</param>
    public IStateMachineRestore BeginLoad(
        Func<SchemaCatalog, string?>? findConflict = null, Func<IRowReader, SchemaCatalog, string?>? findDoubt = null)
    {
        var loaded = new AppliedRows();
        return new RowSnapshot.Reader(loaded.OnStored, Install)
        {
            Compare = store => findConflict?.Invoke(loaded.Schemas.GetCatalog(store)),
            CheckDeploy = store => findDoubt?.Invoke(store, loaded.Schemas.GetCatalog(store)),
        };

        void Install(IRowStore store)
        {
            _stampBeforeLoad = Stamp;
            StoreIdentity = new object();
            _numberBeforeLoad = Header.LastNumber;
            _controlBeforeLoad = Control;
            Store = store;
            Timers = loaded.Timers;
            Outbox = loaded.Outbox;
            Sizes = loaded.Sizes;
            Header = loaded.Header;
            Control = loaded.Control;
            Stamp = loaded.Stamp;
            KeyCount = loaded.KeyCount;
            OldestKeyAt = loaded.OldestKeyAt;
            Check = null;
            RecordedVersion = null;
            Schemas = loaded.Schemas;
        }
    }

    private StoredRow? Delete(ReadOnlySpan<byte> key)
    {
        var deletedBytes = Store.Delete(key);
        if (deletedBytes == 0)
        {
            return null;
        }

        Sizes.Remove(key, deletedBytes);
        switch (RowKeys.KindOf(key))
        {
            case RowKind.Timer:
                var name = TimerRows.TimerNameOf(key);
                Schemas.Count(RowKind.Timer, Timers.Find(name)?.SchemaId, change: -1);
                Timers.Remove(name);
                break;
            case RowKind.Outbox:
                var id = MessageRows.MessageIdOf(key);
                Schemas.Count(RowKind.Outbox, Outbox.Find(id)?.SchemaId, change: -1);
                Outbox.Remove(id);
                break;
            case RowKind.IdempotencyAge:
                KeyCount--;
                OldestKeyAt = IdempotencyRecord.ReadAges(Store).Select(IdempotencyRecord.TimesOf).Cast<(long, long)?>()
                    .FirstOrDefault();
                break;
        }

        return StoredRow.TombstoneOf(key);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void OnStored(StoredRow row)
    {
        Sizes.Add(row);
        switch (RowKeys.KindOf(row.KeySpan))
        {
            case RowKind.Header:
                Header = StateHeader.Decode(row);
                break;
            case RowKind.Catalog:
                // A backup with an unreadable entry is rejected here, before it replaces the state.
                _ = CatalogEntry.Decode(row.Value);
                break;
            case RowKind.Schema:
                SchemaRows.Validate(row);
                Schemas.OnSchemaStored(row);
                RecordedVersion = null;
                break;
            case RowKind.Writer:
                Stamp = WriterStamp.Decode(row.Value);
                break;
            case RowKind.Timer:
                var timer = TimerRows.ReadTimer(row);
                Schemas.Count(RowKind.Timer, timer.SchemaId, change: 1);
                Schemas.Count(RowKind.Timer, Timers.Find(timer.Name)?.SchemaId, change: -1);
                Timers.Set(timer);
                break;
            case RowKind.Outbox:
                var message = MessageRows.ReadMessage(row);
                Schemas.Count(RowKind.Outbox, message.SchemaId, change: 1);
                Outbox.Add(message);
                break;
            case RowKind.IdempotencyAge:
                KeyCount++;
                var storedAt = IdempotencyRecord.TimesOf(row);
                OldestKeyAt = OldestKeyAt is { } oldest && oldest.CompareTo(storedAt) < 0 ? oldest : storedAt;
                break;
            case RowKind.Attempts:
                Outbox.SetRecord(MessageRows.MessageIdOf(row.KeySpan), MessageRows.ReadRecord(row));
                break;
            case RowKind.EffectControl:
                Control = EffectControl.Decode(row);
                Timers.IsPaused = Control.Paused.HasFlag(EffectKinds.Timers);
                break;
        }
    }
}
