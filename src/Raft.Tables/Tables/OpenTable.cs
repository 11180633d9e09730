using System.Buffers.Binary;
using System.Diagnostics;
using Raft.Actors.Serialization.Json;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Json;
using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>
/// A table within one transaction. It remembers the objects that it has handed out, like Entity Framework's change tracker, so a
/// handler gets the same object for the same key, and a change in place is saved. All keys include the table's prefix.
/// </summary>
internal sealed class OpenTable
{
    private readonly Transaction _transaction;
    private readonly Dictionary<ReadOnlyMemory<byte>, TrackedRow> _tracked = new(BytesComparer.Instance);
    private readonly ImmutableDictionary<int, StoredDefaults> _defaults;
    private readonly bool _isChecked;

    // One for each index that the handler has read.
    private ChangeTracker[] _changes = [];
    private CatalogEntry? _catalog;
    private int? _recordedVersion;

    // Null until a row is added or removed. It is written once, with the rows.
    private int? _changedCount;

    /// <exception cref="NotSupportedException">This release would misread the stored table.</exception>
    public OpenTable(Transaction transaction, TableDefinition definition)
    {
        _transaction = transaction;
        Definition = definition;
        Indexes = new OpenIndexes(transaction, this);
        _catalog = definition.ReadCatalog(transaction);
        _defaults = definition.Schemas.Open(transaction);
        if (!transaction.Level.HasServed && definition.FindDoubt(transaction) is { } doubt)
        {
            throw new NotSupportedException(doubt);
        }

        _isChecked = transaction.LocalIndexes?.IsChecked(definition) != false;
    }

    public TableDefinition Definition { get; }

    public OpenIndexes Indexes { get; }

    public bool IsReadOnly => _transaction.IsReadOnly;

    public int Count => _changedCount ?? StoredCount;

    /// <summary>The number of times that the transaction has added a row.</summary>
    public int Additions { get; private set; }

    private int StoredCount => _transaction.Seek(Definition.CountKey, SeekMode.At) is { } row
        ? BinaryPrimitives.ReadInt32LittleEndian(row.Value.Span)
        : 0;

    public bool Contains(byte[] key) => _transaction.Seek(key, SeekMode.At) is not null;

    public IEnumerable<StoredRow> Read(KeyRange range) => range.Read(_transaction, Definition.Prefix);

    /// <summary>Reads rows for a handler's loop, which does not meet those that are added from now on.</summary>
    public IEnumerable<StoredRow> Scan(KeyRange range)
    {
        var additions = Additions;
        return IsReadOnly
            ? Read(range)
            : Read(range).Where(row => Additions == additions || (FindTracked(row.Key)?.Addition ?? 0) <= additions);
    }

    public TrackedRow? FindTracked(ReadOnlyMemory<byte> key) => _tracked.GetValueOrDefault(key);

    /// <summary>Returns a row as it was last saved; null if it never was.</summary>
    public RowValue? FindSaved(byte[] key) =>
        _transaction.Seek(key, SeekMode.At) is { Value.IsEmpty: false } row ? RowValue.Decode(row.Value, _defaults) : null;

    public object? Find(byte[] key) => _transaction.Seek(key, SeekMode.At) is { } row ? Load(row) : null;

    /// <summary>Returns the object of a row for the handler.</summary>
    public object Load(StoredRow row)
    {
        if (_tracked.TryGetValue(row.Key, out var tracked))
        {
            MarkPossiblyMoved(tracked);
            return tracked.Value;
        }

        var value = Decode(row, out var stored);
        if (!_transaction.IsReadOnly)
        {
            tracked = new TrackedRow(row.Key, value, RowState.Loaded) { Stored = stored };
            tracked.AsLoaded = Definition.Rows.Codec.Remember(value);
            _transaction.OnLoaded(value, Definition.Rows, stored);
            _tracked.Add(row.Key, tracked);
            MarkPossiblyMoved(tracked);
        }

        return value;
    }

    /// <summary>
    /// Gets a row's JSON if its object is known to have the same values. The data check, or the write, has verified that. It does
    /// not hold before a migration, or in a command, which may have changed the object.
    /// </summary>
    public bool TryGetFaithfulJson(StoredRow row, out ReadOnlySpan<byte> json)
    {
        json = default;
        if (!IsReadOnly || IsInDoubt(row))
        {
            return false;
        }

        var stored = RowValue.Decode(row.Value);
        json = stored.Json.Span;
        return stored.Version == Definition.Rows.LatestVersion;
    }

    /// <summary>Returns a row's key for the handler.</summary>
    public object DecodeKey(StoredRow row)
    {
        if (IsInDoubt(row))
        {
            Definition.RequireSameKey(row.KeySpan);
        }

        return Definition.Keys.Decode(row.KeySpan[Definition.Prefix.Length..]);
    }

    /// <summary>Returns a new object for a row that is saved.</summary>
    public object Decode(StoredRow row, out RowValue stored)
    {
        var isInDoubt = IsInDoubt(row);
        try
        {
            stored = RowValue.Decode(row.Value, _defaults);
            var value = Definition.Rows.Read(stored, out var wasReadDirectly);
            if (isInDoubt)
            {
                Definition.Rows.RequireFaithful(stored, value);
            }

            stored = stored with { WasReadDirectly = wasReadDirectly };
            return value;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            throw new NotSupportedException($"{Definition.DescribeRow(row.KeySpan)} cannot be read: {cause.Message}", cause);
        }
    }

    public void Set(byte[] key, object value)
    {
        _transaction.RequireWritable();
        if (!_tracked.TryGetValue(key, out var tracked))
        {
            tracked = FindSaved(key) is { } stored ? new(key, value, RowState.Replaced) { Stored = stored } : Add(key, value);
            _tracked.Add(key, tracked);
        }

        Assign(tracked, value);
    }

    /// <summary>Adds a row whose key the caller has found unused, without searching for it again.</summary>
    public void Insert(byte[] key, object value)
    {
        _transaction.RequireWritable();
        var tracked = Add(key, value);
        _tracked.Add(key, tracked);
        Assign(tracked, value);
    }

    public bool Remove(ReadOnlyMemory<byte> key)
    {
        _transaction.RequireWritable();
        if (_transaction.Seek(key.Span, SeekMode.At) is not { } row)
        {
            return false;
        }

        if (_tracked.Remove(key, out var tracked))
        {
            Array.ForEach(_changes, changes => changes.Remove(tracked));
        }

        if (!row.Value.IsEmpty)
        {
            var stored = RowValue.Decode(row.Value);
            Indexes.Update(key.Span, stored, after: null);
        }

        _transaction.Delete(key.Span);
        _changedCount = Count - 1;
        return true;
    }

    /// <summary>Writes the rows and index entries of the objects that have changed.</summary>
    public void Save()
    {
        foreach (var row in _tracked.Values)
        {
            if (row.IsAssigned || Definition.Rows.Codec.MayChangeInPlace)
            {
                Save(row);
            }
        }
    }

    public void SaveCount()
    {
        if (_changedCount is { } count)
        {
            Span<byte> bytes = stackalloc byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(bytes, count);
            _transaction.Put(Definition.CountKey, bytes);
        }
    }

    /// <summary>Saves the rows that have moved in an index which is about to be read.</summary>
    public void SaveMoved(IndexDefinition index)
    {
        if (_tracked.Count == 0)
        {
            return;
        }

        if (Array.Find(_changes, candidate => candidate.Index == index) is not { } changes)
        {
            changes = new ChangeTracker(index, _tracked.Values, Definition.Rows.Codec.IsImmutable);
            _changes = [.. _changes, changes];
        }

        foreach (var row in changes.TakeCandidates())
        {
            SaveIfMoved(row, index);
        }
    }

    /// <summary>Saves a row only if an index needs that, because the handler may be halfway through changing it.</summary>
    public void SaveIfMoved(TrackedRow row, IndexDefinition index)
    {
        if (MayHaveMoved(row, index))
        {
            Save(row);
            _transaction.AddOrigins(row.Value, Definition.Rows, row.Stored!.Value);

            // The row's snapshots are older than its entries now, and would hide a change back.
            MarkPossiblyMoved(row);
        }
    }

    /// <summary>Estimates the bytes that a row's backfill writes, without running its migration.</summary>
    public long MeasureBackfill(StoredRow row)
    {
        var stored = RowValue.Decode(row.Value);
        var next = stored with { IndexKeys = Indexes.GetListedKeys(row.KeySpan, stored) };
        return RowSize.Measure(row.Key.Length, next, stored.IndexKeys);
    }

    /// <summary>Stores a row with this release's index entries, and converts it if its migration has begun.</summary>
    public void Backfill(StoredRow row)
    {
        var stored = RowValue.Decode(row.Value, _defaults);
        var version = _transaction.Level.Version;
        var isMigrationDue = stored.Version < Definition.Rows.GetWrittenVersion(version);
        try
        {
            var next = isMigrationDue ? Definition.Rows.Convert(Definition.Rows.Read(stored), stored, version)!.Value : stored;
            var keys = Indexes.GetListedKeys(row.KeySpan, stored);
            next = next with { IndexKeys = Array.FindAll(keys, key => Definition.FindIndex(key.Span) is not null) };
            var bytes = next.Encode();
            if (!row.Value.Span.SequenceEqual(bytes))
            {
                Indexes.Update(row.KeySpan, stored, next);
                RecordSchema(next);
                _transaction.Put(row.KeySpan, bytes);
            }
        }
        catch (Exception cause)
        {
            throw Unstorable(row.KeySpan, cause);
        }
    }

    /// <summary>Stores an operator's row as it is, with this release's index entries. Nothing of the old row is kept.</summary>
    public void Import(byte[] key, RowValue row)
    {
        var decodedKey = Definition.Keys.Decode(key.AsSpan(Definition.Prefix.Length));
        if (decodedKey is null || !Definition.Keys.Encode(decodedKey, Definition.Prefix).AsSpan().SequenceEqual(key))
        {
            throw new NotSupportedException("the key's type turns it into another, so no handler would find the row");
        }

        row = row with { Defaults = _defaults.GetValueOrDefault(row.Version) };
        var value = Definition.Rows.Read(row);
        Write(FindSaved(key) is { } stored ? new(key, value, RowState.Replaced) { Stored = stored } : Add(key, value), row);
    }

    /// <summary>The data check has verified every other row, so only these are checked as they are read.</summary>
    private bool IsInDoubt(StoredRow row) => !_isChecked || _transaction.LocalIndexes?.HasFinding(row.KeySpan) == true;

    private TrackedRow Add(byte[] key, object value)
    {
        Definition.Keys.RequireDecodable(key.AsSpan(Definition.Prefix.Length));

        // The handler may still change the object, so an empty row holds its position in ranges until it is saved.
        _transaction.Put(key, []);
        _changedCount = checked(Count + 1);
        Additions++;
        return new TrackedRow(key, value, RowState.Added) { Addition = Additions };
    }

    private void Assign(TrackedRow row, object value)
    {
        row.OnAssigned(value, _transaction.FindOrigin(value, Definition.Rows));
        MarkPossiblyMoved(row);
    }

    private void MarkPossiblyMoved(TrackedRow row)
    {
        foreach (var changes in _changes)
        {
            changes.Add(row);
        }
    }

    private bool MayHaveMoved(TrackedRow row, IndexDefinition index)
    {
        try
        {
            if (row.Stored is not { } stored)
            {
                return true;
            }

            var value = index.IsPure ? row.Value : Definition.Rows.CopyIfChanged(row.Value, stored);
            return value is not null && !index.HasSameKeys(Indexes.GetListedKeys(row.Key.Span, stored), index.FindKeys(value));
        }
        catch (RoundTripException cause)
        {
            throw _transaction.Abort(Unstorable(row.Key.Span, cause));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // Saving reports the error with the row's key, unless the row turns out to be unchanged.
            return true;
        }
    }

    private void Save(TrackedRow row)
    {
        try
        {
            if (Serialize(row) is { } changed)
            {
                Write(row, changed);
            }
        }
        catch (Exception cause)
        {
            // Reading an index saves rows, so a handler could catch this and continue with half of a row's entries.
            throw _transaction.Abort(Unstorable(row.Key.Span, cause));
        }
    }

    /// <summary>Returns the new value of a row, without its index keys; null if the row is unchanged.</summary>
    private RowValue? Serialize(TrackedRow row)
    {
        var type = Definition.Rows;
        var version = _transaction.Level.Version;
        var origins = _transaction.Origins;
        return row.State switch
        {
            RowState.Added => type.Write(row.Value, replaced: null, version, origins),
            RowState.Loaded => type.Update(row.Value, row.AsLoaded, row.Stored, version, origins),
            RowState.Replaced => type.Replace(row.Value, row.Stored!.Value, version, origins),
            RowState.Moved => type.Write(row.Value, row.Origin, version, origins)
                ?? new RowValue(row.Origin!.Value.Version, [], type.Complete(row.Origin.Value)),
            _ => throw new UnreachableException(),
        };
    }

    private void Write(TrackedRow row, RowValue changed)
    {
        // An index's function may fill a lazy property, so it never gets an object that the handler can still use.
        var needsCopy = Definition.Indexes.Exists(static index => !index.IsPure) && Definition.Rows.Codec.MayChangeWhenRead;
        var next = changed with { IndexKeys = Indexes.GetKeys(needsCopy ? Definition.Rows.Read(changed) : row.Value) };
        Indexes.OnSaving(row);
        RecordKeyType();
        RecordSchema(next);
        Indexes.Update(row.Key.Span, row.Stored, next);
        _transaction.Put(row.Key.Span, next.Encode());
        if (next.IndexKeys.Length > 0)
        {
            RowSize.RequireFit(RowSize.Measure(row.Key.Length, next, oldIndexKeys: []), _transaction.MaxBytes);
        }

        row.OnSaved(next);
    }

    private Exception Unstorable(ReadOnlySpan<byte> key, Exception cause) => cause is CommandRefusedException
        ? cause
        : new NotSupportedException($"{Definition.DescribeRow(key)} cannot be stored: {cause.Message}", cause);

    private void RecordSchema(RowValue written)
    {
        if (_recordedVersion != written.Version)
        {
            Definition.Schemas.Record(_transaction, written.Version);
            _recordedVersion = written.Version;
        }
    }

    private void RecordKeyType()
    {
        // The entry is missing before the first row, and outdated after a key was widened or wrapped.
        if (_catalog?.KeyType != Definition.KeyType)
        {
            _catalog = new CatalogEntry(Definition.KeyType);
            _transaction.Put(Definition.CatalogKey, _catalog.Encode());
        }
    }

    private sealed class BytesComparer : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public static readonly BytesComparer Instance = new();

        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

        public int GetHashCode(ReadOnlyMemory<byte> obj)
        {
            var hash = default(HashCode);
            hash.AddBytes(obj.Span);
            return hash.ToHashCode();
        }
    }
}
