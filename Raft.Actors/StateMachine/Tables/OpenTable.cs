using System.Buffers.Binary;
using Raft.Actors.StateMachine.Rows;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>
/// A table within one transaction. It remembers the objects that it has handed out, like Entity Framework's change tracker, so a
/// handler gets the same object for the same key, and a change in place is saved. All keys include the table's prefix.
/// </summary>
internal sealed class OpenTable
{
    private const int MaxRowsPerBackfill = 512;

    private readonly Transaction _transaction;
    private readonly Dictionary<ReadOnlyMemory<byte>, TrackedRow> _tracked = new(BytesComparer.Instance);

    // The rows whose objects may differ from what is stored.
    private readonly List<TrackedRow> _unsaved = [];
    private CatalogEntry? _catalog;

    /// <exception cref="NotSupportedException">This release would misread the stored table.</exception>
    public OpenTable(Transaction transaction, TableDefinition definition)
    {
        _transaction = transaction;
        Definition = definition;
        Indexes = new OpenIndexes(transaction, this);
        _catalog = definition.ReadCatalog(transaction);
        if (_catalog is null)
        {
            definition.RequireNotRenamed(transaction);
        }
        else if (_catalog.KeyType != Definition.KeyType && Count > 0)
        {
            throw new NotSupportedException(
                $"the table {definition.Name} has keys of type {_catalog.KeyType}, but this release declares "
                + $"{definition.KeyType}; roll back, or add a table with another name and move the rows with commands");
        }
        else
        {
            definition.Layouts.RequireCompatible(transaction);
        }
    }

    public TableDefinition Definition { get; }

    public OpenIndexes Indexes { get; }

    public int Count => _transaction.Seek(Definition.CountKey, SeekMode.At) is { } row
        ? BinaryPrimitives.ReadInt32LittleEndian(row.Value.Span)
        : 0;

    private CatalogEntry Target => Definition.GetTarget(_transaction.Level);

    public bool IsComplete(IndexDefinition index) => _catalog?.CompleteIndexes.Contains(index.Id) != false;

    public bool Contains(byte[] key) => _transaction.Seek(key, SeekMode.At) is not null;

    public IEnumerable<StoredRow> Read(KeyRange range) => range.Read(_transaction, Definition.Prefix);

    public object? Find(byte[] key) => _transaction.Seek(key, SeekMode.At) is { } row ? Load(row) : null;

    /// <summary>Returns the object of a row for the handler.</summary>
    public object Load(StoredRow row)
    {
        if (_tracked.TryGetValue(row.Key, out var tracked))
        {
            return tracked.Value;
        }

        var value = Decode(row);
        if (!_transaction.IsReadOnly)
        {
            tracked = new TrackedRow(row.Key, value) { Stored = RowValue.Decode(row.Value), WasLoaded = true };
            tracked.AsLoaded = Definition.Rows.Codec.Remember(value);
            _transaction.OnLoaded(value, Definition.Rows, tracked.Stored.Value);
            _tracked.Add(row.Key, tracked);
            if (!Definition.Rows.Codec.IsImmutable)
            {
                MarkUnsaved(tracked);
            }
        }

        return value;
    }

    /// <summary>Returns a new object for a row that is saved.</summary>
    public object Decode(StoredRow row)
    {
        try
        {
            return Definition.Rows.Read(RowValue.Decode(row.Value));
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
            tracked = new TrackedRow(key, value);
            if (_transaction.Seek(key, SeekMode.At) is { } row)
            {
                tracked.Stored = RowValue.Decode(row.Value);
            }
            else
            {
                // The handler may still change the object, so an empty row holds its place in ranges until it is saved.
                _transaction.Put(key, []);
                AddToCount(1);
            }

            _tracked.Add(key, tracked);
        }

        tracked.Value = value;
        tracked.Origin = _transaction.FindOrigin(value, Definition.Rows);
        MarkUnsaved(tracked);
    }

    public bool Remove(ReadOnlyMemory<byte> key)
    {
        _transaction.RequireWritable();
        if (_transaction.Seek(key.Span, SeekMode.At) is not { } row)
        {
            return false;
        }

        _tracked.Remove(key, out var tracked);
        tracked?.IsUnsaved = false;
        if (!row.Value.IsEmpty)
        {
            var stored = RowValue.Decode(row.Value);
            Indexes.Update(key.Span, stored, after: null);
            if (tracked is { WasLoaded: true })
            {
                _transaction.UnknownData.Add(Definition.Rows, stored, after: null);
            }
        }

        AdoptPlan();
        _transaction.Delete(key.Span);
        AddToCount(-1);
        return true;
    }

    /// <summary>Writes the rows and index entries of the objects that have changed.</summary>
    /// <param name="onlyFor">
    /// An index that is about to be read, so that only rows which have moved in it matter; null at the transaction's end.
    /// </param>
    public void Save(IndexDefinition? onlyFor = null)
    {
        // Immutable objects are compared only at the end, or each read of an index would visit them all.
        if (onlyFor is null && Definition.Rows.Codec.MayChangeInPlace)
        {
            foreach (var tracked in _tracked.Values)
            {
                MarkUnsaved(tracked);
            }
        }

        for (var i = 0; i < _unsaved.Count; i++)
        {
            if (_unsaved[i].IsUnsaved && (onlyFor is null || !KeepsItsPlace(_unsaved[i], onlyFor)))
            {
                Save(_unsaved[i]);
            }
        }

        _unsaved.RemoveAll(static row => !row.IsUnsaved);
    }

    /// <summary>Migrates and indexes the next rows that an earlier release has written.</summary>
    /// <param name="maxBytes">The size of the rows after which to stop.</param>
    /// <param name="isTimeUp">Returns whether to stop, because the application's functions may be slow.</param>
    public void Backfill(int maxBytes, Func<bool> isTimeUp)
    {
        AdoptPlan();
        var count = 0;
        var readBytes = 0L;
        foreach (var row in _catalog!.BackfillFrom is { } from ? Read(KeyRange.All.StartingAt(from)) : [])
        {
            readBytes += row.Bytes.Length;
            var isFull = count == MaxRowsPerBackfill || Math.Max(readBytes, _transaction.Bytes) > maxBytes;
            if (count > 0 && (isFull || isTimeUp()))
            {
                SetCatalog(_catalog with { BackfillFrom = row.KeySpan[Definition.Prefix.Length..].ToArray() });
                return;
            }

            Backfill(row);
            count++;
        }

        SetCatalog(Target);
    }

    private static bool KeepsItsPlace(TrackedRow row, IndexDefinition index) =>
        row.Stored is { } stored && index.FindKey(row.Value) is { } key && stored.HasIndexKey(key);

    private void Backfill(StoredRow row)
    {
        var stored = RowValue.Decode(row.Value);
        var version = _transaction.Level.Version;
        var isMigrationDue = stored.Version < Definition.Rows.GetWrittenVersion(version);
        var value = isMigrationDue || Definition.Indexes.Count > 0 ? Decode(row) : null;
        try
        {
            var next = isMigrationDue ? Definition.Rows.Convert(value!, stored, version)!.Value : stored;
            next = next with { IndexKeys = value is null ? [] : Indexes.GetKeys(value) };
            var bytes = next.Encode();
            if (!row.Value.Span.SequenceEqual(bytes))
            {
                Indexes.Update(row.KeySpan, stored, next);
                Definition.Layouts.Record(_transaction, next);
                _transaction.Put(row.KeySpan, bytes);
            }

            Indexes.NoteDuplicates(next);
        }
        catch (Exception cause)
        {
            throw Unstorable(row.KeySpan, cause);
        }
    }

    private void Save(TrackedRow row)
    {
        try
        {
            var version = _transaction.Level.Version;
            var isOwnRow = row.Origin?.Json.Equals(row.Stored?.Json) == true;
            var moved = isOwnRow ? null : row.Origin;
            var updated = moved is null ? Definition.Rows.TryUpdate(row.Value, row.AsLoaded, row.Stored) : null;
            if ((updated ?? Definition.Rows.Write(row.Value, moved ?? row.Stored, version) ?? moved) is { } changed)
            {
                var next = changed with { IndexKeys = Indexes.GetKeys(row.Value) };
                AdoptPlan();
                Definition.Layouts.Record(_transaction, next);
                Indexes.Update(row.Key.Span, row.Stored, next);
                Indexes.CheckLater(row.Stored, next);
                _transaction.Put(row.Key.Span, next.Encode());
                var before = row.WasLoaded || moved is null ? row.Stored : null;
                _transaction.UnknownData.Add(Definition.Rows, before, next, mayHaveUnknown: updated is null);
                row.Stored = next;
                row.Origin = null;
                row.AsLoaded = null;
            }

            row.IsUnsaved = !Definition.Rows.Codec.IsImmutable;
        }
        catch (Exception cause)
        {
            // Reading an index saves rows, so a handler could catch this and continue with half of a row's entries.
            throw _transaction.Abort(Unstorable(row.Key.Span, cause));
        }
    }

    private Exception Unstorable(ReadOnlySpan<byte> key, Exception cause) => cause is CommandRefusedException
        ? cause
        : new NotSupportedException($"{Definition.DescribeRow(key)} cannot be stored: {cause.Message}", cause);

    private void MarkUnsaved(TrackedRow row)
    {
        if (!row.IsUnsaved)
        {
            row.IsUnsaved = true;
            _unsaved.Add(row);
        }
    }

    private void AddToCount(int change)
    {
        Span<byte> count = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(count, checked(Count + change));
        _transaction.Put(Definition.CountKey, count);
    }

    /// <summary>Records in the catalog how this server writes rows. Every change of a row begins with it.</summary>
    private void AdoptPlan()
    {
        // The key's type can differ only if the table was empty.
        if (_catalog?.KeyType != Definition.KeyType)
        {
            SetCatalog(Target);
        }
        else if (_catalog.Plan != Target.Plan)
        {
            SetCatalog(_catalog.SwitchTo(Target));
        }
    }

    private void SetCatalog(CatalogEntry entry)
    {
        _transaction.Put(Definition.CatalogKey, entry.Encode());
        _catalog = entry;
    }

    private sealed class TrackedRow(ReadOnlyMemory<byte> key, object value)
    {
        public ReadOnlyMemory<byte> Key => key;

        public object Value { get; set; } = value;

        /// <summary>The row as it was last saved; null if it is new.</summary>
        public RowValue? Stored { get; set; }

        /// <summary>The object as it was read from <see cref="Stored"/>; null if that is not known.</summary>
        public object? AsLoaded { get; set; }

        /// <summary>The row from which an assigned object was read. Its unknown properties follow the object.</summary>
        public RowValue? Origin { get; set; }

        /// <summary>Whether the handler has read the row, and so may have moved a part of it elsewhere.</summary>
        public bool WasLoaded { get; init; }

        public bool IsUnsaved { get; set; }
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
