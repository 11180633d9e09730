using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Releases;

/// <summary>
/// Checks whether this build can use all data of one state (docs/internals/typed-releases.md, Releases). It tracks which data is
/// still unchecked, which data the build cannot use (the <i>findings</i>), and where the build's index entries differ from the
/// stored ones. It scans the state once. After that, a key that is written and needs another check is <i>marked</i>, which queues
/// it for that check. Nothing here is replicated.
/// </summary>
/// <remarks>A handler that reads a row which is unchecked, or has a finding, verifies it as it is read.</remarks>
internal sealed class DataCheck : ILocalIndexes
{
    private static readonly byte[][] EffectRanges = [[(byte)RowKind.Timer], [(byte)RowKind.Outbox]];
    private static readonly byte[] RootRange = [.. RowKeys.Root];

    private readonly IRowReader _store;
    private readonly StateSchema _schema;
    private readonly ScanPosition _effectScan = new(EffectRanges);
    private readonly HashSet<TableDefinition> _outdated = [];
    private readonly Dictionary<TableDefinition, (long Rows, long Bytes)> _indexGrowth = [];
    private readonly RowSet _timedOut = new();
    private ImmutableHashSet<ulong> _differing = [];
    private string _overriddenDefaults;
    private ScanPosition _rowScan;
    private IndexCorrections _corrections;
    private long _checkedRows;
    private long _growthBytes;

    // The rows that another build has written after the scan passed them. Until they are checked, their tables' indexes cannot be
    // used.
    private RowSet _foreign = new();

    // The other keys that need a check although the scans have passed them: timers, messages, unique values, and rows whose index
    // entries are known to be right.
    private RowSet _marked = new();

    // Whether the scan only confirms what the backfill has stored, so that the unchanged indexes stay usable.
    private bool _isConfirming;

    /// <param name="store">The applied rows.</param>
    /// <param name="schema">This build's declarations.</param>
    /// <param name="build">See <see cref="WriterStamp.Build"/>.</param>
    public DataCheck(IRowReader store, StateSchema schema, ulong build)
    {
        _store = store;
        _schema = schema;
        _corrections = new IndexCorrections(store);
        Build = build;
        Findings = new Findings(schema);
        Stamp = WriterStamp.Read(store);
        _overriddenDefaults = FindOverriddenDefaults();
        _rowScan = new ScanPosition(IsVerified ? [] : ListRanges());

        // A new state, and one that is verified and has no timers or messages, needs no step.
        _ = _rowScan.FindNext(store);
        _ = _effectScan.FindNext(store);
    }

    public ulong Build { get; }

    /// <summary>The applied stamp; null in a new state.</summary>
    public WriterStamp? Stamp { get; private set; }

    public Findings Findings { get; }

    /// <summary>The number of applied transactions that may have changed anything here.</summary>
    public long Changes { get; private set; }

    /// <summary>The applied rows, with this build's index entries.</summary>
    public IRowReader Rows => _corrections.IsEmpty ? _store : _corrections;

    public bool HasCorrections => !_corrections.IsEmpty;

    /// <summary>Whether the local indexes were dropped for lack of memory, so that they wait for the backfill.</summary>
    public bool IsDeferred { get; private set; }

    public IndexGenerations Generations => new(Build, Stamp, _differing);

    /// <summary>The memory that the check takes, in bytes.</summary>
    public long Bytes => _corrections.Bytes + Findings.Bytes + _foreign.Bytes + _marked.Bytes;

    /// <inheritdoc cref="WriterStamp.MigrationGrowth"/>
    public long MigrationGrowth => IsVerified ? Stamp!.MigrationGrowth : 1000 * _growthBytes / Math.Max(1, _checkedRows);

    public bool IsScanning => !_rowScan.HasEnded || !_effectScan.HasEnded;

    /// <summary>Whether this build has computed the index values of all rows.</summary>
    public bool AreRowsChecked => _rowScan.HasEnded && _foreign.IsEmpty;

    /// <summary>Whether all applied data has been checked, so that no finding is missing.</summary>
    public bool IsComplete => !IsScanning && _foreign.IsEmpty && _marked.IsEmpty;

    private bool IsVerified => Stamp is { IsVerified: true } && Stamp.Build == Build;

    public bool IsChecked(TableDefinition? table)
    {
        var prefix = table?.Prefix ?? RootRange;
        var marks = table is null ? _marked : _foreign;
        return (_isConfirming || _rowScan.HasFinished(prefix)) && marks.FindFirst(prefix) is null;
    }

    public string? FindDelay(TableDefinition table, IndexDefinition index)
    {
        if (IsAwaitingBackfill(index))
        {
            return "a leader of this release has stored it, because it does not fit into memory beside the rows";
        }

        var isConfirmed = _rowScan.HasFinished(table.Prefix) || !_differing.Contains(index.Id);
        return IsChecked(table) && isConfirmed ? null : "this server has checked the rows of another release";
    }

    public ulong GetGeneration(IndexDefinition index) => Generations.Of(index.Id);

    /// <summary>Estimates the bytes by which some rows of a table grow when they get this build's index entries.</summary>
    public long MeasureIndexGrowth(TableDefinition table, long rows) =>
        _indexGrowth.TryGetValue(table, out var seen) ? (long)((double)seen.Bytes / seen.Rows * Math.Max(0, rows)) : 0;

    /// <summary>Returns whether a row of a table was seen with entries that this build would not write.</summary>
    public bool IsOutdated(TableDefinition table) => _outdated.Contains(table);

    /// <summary>Returns whether the scan of the rows has yet to pass a key.</summary>
    public bool WillScan(ReadOnlySpan<byte> key) => _rowScan.WillReach(key);

    public bool HasFinding(ReadOnlySpan<byte> key) => Findings.Contains(key);

    public string? FindMissingRow(TableDefinition table, IndexDefinition index)
    {
        if (Findings.Count == 0)
        {
            return null;
        }

        // An unreadable row keeps its stored entry. That entry counts only if the index is the same for all other rows.
        return Findings.FindUnindexed(index) ?? (Generations.IsUnchanged(index.Id) ? null : Findings.FindUnreadable(table));
    }

    public ReadOnlyMemory<byte>[]? FindLocalKeys(TableDefinition table, ReadOnlySpan<byte> key, RowValue row)
    {
        if (table.Indexes.Count == 0 || (AreRowsChecked && _corrections.IsEmpty && !IsDeferred))
        {
            return null;
        }

        // A row that differs from the applied one is from a pending transaction, and so from this build.
        if (_store.Seek(key, SeekMode.At) is not { } applied || !applied.Value.Span.SequenceEqual(row.Encode()))
        {
            return null;
        }

        // The check may reach the row before the write is applied, so the write must cover the entries that it will add.
        var isUnchecked = IsDeferred || _rowScan.WillReach(key) || _foreign.Contains(key);
        return isUnchecked ? RowCheck.Run(_schema, _store, applied, long.MaxValue).LocalKeys : _corrections.FindKeys(key);
    }

    /// <summary>Adds what is known now to a view of the applied rows.</summary>
    public CheckedView Extend(IStoreView rows) =>
        new(rows, HasCorrections ? _corrections.TakeView(rows) : null, this, _schema.Tables);

    /// <summary>Estimates the number of the tables' rows that are left to check.</summary>
    public long CountUnchecked(TableSizes sizes)
    {
        var count = _foreign.Count;
        foreach (var table in _schema.Tables.Where(table => !_rowScan.HasFinished(table.Prefix)))
        {
            count += sizes.CountRows(table.Prefix) - (_rowScan.IsIn(table.Prefix) ? _rowScan.Rows : 0);
        }

        return count;
    }

    /// <summary>Frees the local indexes. Those that have no corrections stay usable.</summary>
    public void Defer()
    {
        IsDeferred = true;
        _corrections = new IndexCorrections(_store);
        Changes++;
    }

    /// <summary>Checks the rows again on which the application's code has timed out.</summary>
    public void RetryTimeouts()
    {
        while (_timedOut.First is { } row)
        {
            _marked.Add(row.KeySpan);
            _timedOut.Remove(row.KeySpan);
            Changes++;
        }
    }

    /// <summary>Starts again if the leader has stored another default than this process has used, such as another time.</summary>
    public void OnSchemasChanged()
    {
        var overridden = FindOverriddenDefaults();
        if (overridden != _overriddenDefaults && !IsVerified)
        {
            Rescan(isConfirming: false);
        }

        _overriddenDefaults = overridden;
    }

    /// <summary>
    /// Queues the keys that an applied transaction has written for a check, where they need one. This runs none of the
    /// application's code.
    /// </summary>
    public void OnApplied(TransactionRecord transaction, WriterStamp? stamp)
    {
        var wasVerified = IsVerified;
        var isNewStamp = !ReferenceEquals(stamp, Stamp);
        Stamp = stamp;

        // This build verifies what it writes. But it may only have moved a row, or postponed a timer, that it cannot use.
        // A backfill writes only rows that its leader has checked.
        var isOwn = stamp?.Build == Build;

        var isTrusted = isOwn && (AreRowsChecked || transaction.IsBackfill) && Findings.Count == 0;
        if (isTrusted && !isNewStamp && AreRowsChecked && _corrections.Bytes == 0)
        {
            return;
        }

        Changes++;
        foreach (var write in transaction.Writes)
        {
            OnWritten(write, isOwn, isTrusted);
        }

        MarkUndescribed();
        if (IsDeferred && isOwn && transaction.IsBackfill && stamp!.BackfillFrom is null)
        {
            // The backfill has ended, but it may have skipped rows, and nobody has seen yet whether unique values repeat.
            Rescan(isConfirming: _isConfirming || _rowScan.HasEnded);
        }

        if (IsVerified && !wasVerified)
        {
            OnVerified();
        }
    }

    /// <summary>Checks the next row, timer, message or unique value, if there is one.</summary>
    /// <param name="judge">Runs the application's code. If it returns null, nothing is touched, and the step stays due.</param>
    /// <returns>False if <paramref name="judge"/> has returned null.</returns>
    public bool TryStep(Func<StoredRow, RowVerdict?> judge)
    {
        var marks = _foreign.IsEmpty ? _marked : _foreign;
        if (marks.First is { } mark)
        {
            return TryCheckMarked(marks, mark, judge);
        }

        var scan = _rowScan.HasEnded ? _effectScan : _rowScan;
        if (scan.FindNext(Rows) is not { } row)
        {
            return true;
        }

        if (RowKeys.KindOf(row.KeySpan) == RowKind.Index)
        {
            var value = row.KeySpan[..^IndexDefinition.RowKeyOf(row).Length];
            if (scan.Last.Span.StartsWith(value))
            {
                CheckUnique(value);
            }
        }
        else if (judge(row) is { } verdict)
        {
            Record(row, verdict);
        }
        else
        {
            return false;
        }

        scan.Pass(row);
        return true;
    }

    /// <summary>The unique indexes come last, because their entries are right only once the rows are checked.</summary>
    private IEnumerable<byte[]> ListRanges()
    {
        var unique = _schema.Tables.SelectMany(static table => table.Indexes).Where(static index => index.IsUnique);
        var ranges = _schema.Tables.Select(static table => table.Prefix).Concat(unique.Select(static index => index.Prefix));
        return _schema.Root is null ? ranges : ranges.Prepend(RootRange);
    }

    private bool IsAwaitingBackfill(IndexDefinition index) => IsDeferred && _differing.Contains(index.Id);

    private string FindOverriddenDefaults() => string.Concat(_schema.Tables.Where(static table => table.Indexes.Count > 0)
        .SelectMany(table => _schema.GetDefaults(table, _store).Values, static (_, defaults) => defaults.Overrides));

    private void Rescan(bool isConfirming)
    {
        _isConfirming = isConfirming;
        _rowScan = new ScanPosition(ListRanges());
        _corrections = new IndexCorrections(_store);
        _indexGrowth.Clear();
        Findings.RemoveDuplicates();
        IsDeferred = false;
        Changes++;
    }

    /// <summary>A leader with this build has checked the same rows, and has stored their entries.</summary>
    private void OnVerified()
    {
        // The leader could use all rows, but this server may have a finding of its own, for example after a timeout. In that case
        // it keeps its own results.
        if (!Findings.ConcernRows)
        {
            _rowScan = new ScanPosition([]);
            _foreign = new RowSet();
            _corrections = new IndexCorrections(_store);
            _outdated.Clear();
            _differing = [];
            IsDeferred = false;
            var effects = EffectRanges.SelectMany(prefix => KeyRange.All.Read(_marked, prefix)).ToList();
            _marked = new RowSet();
            effects.ForEach(_marked.Put);
        }
    }

    private void OnWritten(RowWrite write, bool isOwn, bool isTrusted)
    {
        var key = write.Key.Span;
        var marks = _marked;
        switch (RowKeys.KindOf(key))
        {
            case RowKind.Index:
                MarkIfDuplicate(key);
                return;
            case RowKind.Table when _schema.FindTable(key) is not null:
                RemoveCorrection(key, write.Value);
                marks = isOwn ? _marked : _foreign;
                break;
            case RowKind.Root when _schema.Root is not null:
            case RowKind.Timer or RowKind.Outbox:
                break;
            default:
                return;
        }

        _foreign.Remove(key);
        if (write.Value is null)
        {
            _marked.Remove(key);
            Findings.Remove(key);
        }
        else if (!isTrusted)
        {
            Mark(marks, key);
        }
    }

    private void Mark(RowSet marks, ReadOnlySpan<byte> key)
    {
        if (!_rowScan.WillReach(key) && !_effectScan.WillReach(key))
        {
            marks.Add(key);
        }
    }

    private void MarkIfDuplicate(ReadOnlySpan<byte> indexKey)
    {
        if (Findings.FindDuplicate(indexKey) is { } duplicate)
        {
            _marked.Add(duplicate.KeySpan);
        }
    }

    private void MarkUndescribed()
    {
        if (Findings.Undescribed is { } finding)
        {
            _marked.Add(finding.KeySpan);
        }
    }

    private void RemoveCorrection(ReadOnlySpan<byte> key, ReadOnlyMemory<byte>? value)
    {
        if (Findings.Count > 0)
        {
            Array.ForEach(_corrections.FindKeys(key) ?? [], indexKey => MarkIfDuplicate(indexKey.Span));
        }

        _corrections.Remove(key, value);
    }

    private bool TryCheckMarked(RowSet marks, StoredRow mark, Func<StoredRow, RowVerdict?> judge)
    {
        if (RowKeys.KindOf(mark.KeySpan) == RowKind.Index)
        {
            CheckUnique(mark.KeySpan);
        }
        else if (_store.Seek(mark.KeySpan, SeekMode.At) is { } row)
        {
            if (judge(row) is not { } verdict)
            {
                return false;
            }

            if (RowKeys.KindOf(row.KeySpan) == RowKind.Table)
            {
                RemoveCorrection(row.KeySpan, row.Value);
            }

            Record(row, verdict);
        }

        marks.Remove(mark.KeySpan);
        MarkUndescribed();
        return true;
    }

    private void Record(StoredRow row, RowVerdict verdict)
    {
        Findings.Set(row.KeySpan, verdict);
        if (verdict.IsTimeout)
        {
            _timedOut.Add(row.KeySpan);
        }

        if (verdict.IsUnreadable || _schema.FindTable(row.KeySpan) is not { } table)
        {
            return;
        }

        _checkedRows++;
        _growthBytes += verdict.Growth;
        var stored = RowValue.Decode(row.Value);
        var storedKeys = stored.IndexKeys;
        var growth = RowSize.MeasureGrowth(table, row, stored, verdict.LocalKeys ?? storedKeys);
        var seen = _indexGrowth.GetValueOrDefault(table);
        _indexGrowth[table] = (seen.Rows + 1, seen.Bytes + growth);
        if (verdict.LocalKeys is { } localKeys)
        {
            var differing = table.Indexes.Where(index => !index.HasSameKeys(storedKeys, index.SelectOwn(localKeys)));
            _differing = _differing.Union(differing.Select(static index => index.Id));
            _outdated.Add(table);
            Array.ForEach(storedKeys, indexKey => MarkIfDuplicate(indexKey.Span));
            if (!IsDeferred)
            {
                _corrections.Add(table, row, localKeys);
            }
        }

        foreach (var indexKey in verdict.LocalKeys ?? storedKeys)
        {
            if (table.FindIndex(indexKey.Span) is not { } index)
            {
                _outdated.Add(table);
            }
            else if (index.IsUnique)
            {
                Mark(_marked, indexKey.Span);
            }
        }
    }

    private void CheckUnique(ReadOnlySpan<byte> value)
    {
        foreach (var table in _schema.Tables)
        {
            if (table.FindIndex(value) is { } index)
            {
                var duplicate = IsAwaitingBackfill(index) ? null : table.FindDuplicate(Rows, index, value.ToArray());
                Findings.Set(value, new(duplicate is null ? null : $"{duplicate}. Roll back, or change or remove one of them"));
            }
        }
    }
}
