using System.Collections;
using Raft.Tables.Keys;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft;

/// <summary>
/// Rows in the order of a table's keys, or of an index. The methods narrow the range without reading a row, and can be chained.
/// A loop meets the rows that were in the range when it began, with their current values. It skips those that the handler has
/// since removed or moved to another position, and meets none that were added.
/// </summary>
/// <typeparam name="TOrder">The type that orders the rows: the table's key, or the indexed value.</typeparam>
/// <typeparam name="TKey">The type of the table's keys.</typeparam>
/// <typeparam name="TRow">The type of the rows.</typeparam>
/// <example><code>byCustomer.Prefix(get.Customer).Reverse().Page(get.Cursor, limit: 50)</code></example>
public class RowRange<TOrder, TKey, TRow> : IEnumerable<KeyValuePair<TKey, TRow>>
    where TKey : notnull
    where TRow : notnull
{
    private readonly IndexDefinition? _index;
    private readonly KeyRange _range;
    private readonly Projection<TRow>? _projection;
    private TableHandle? _handle;

    internal RowRange(TableHandle? handle, IndexDefinition? index, KeyRange range, Projection<TRow>? projection = null)
    {
        _projection = projection;
        _handle = handle;
        _index = index;
        _range = range;
    }

    /// <summary>The table's keys of the rows, in this range's order. It deserializes no row.</summary>
    public IEnumerable<TKey> Keys
    {
        get
        {
            var table = Handle.Open();
            foreach (var row in ReadRows(table))
            {
                yield return (TKey)table.DecodeKey(row);
            }
        }
    }

    /// <summary>The rows, in this range's order.</summary>
    public IEnumerable<TRow> Values
    {
        get
        {
            var table = Handle.Open();
            foreach (var row in ReadRows(table))
            {
                yield return Load(table, row);
            }
        }
    }

    /// <summary>The keys of this range; null if it is a range of an index, or has a smaller record.</summary>
    internal KeyRange? TableKeys => _index is null && _projection is null ? _range : null;

    private protected TableHandle Handle
    {
        get => _handle ??= TableHandle.CreateDetached(typeof(TKey), typeof(TRow));
        set => _handle = value;
    }

    private KeyCodec Order => _index?.Keys ?? Handle.Definition.Keys;

    /// <summary>Returns the rows at and above a value.</summary>
    /// <param name="first">The lowest value to include. No row needs to have it.</param>
    public RowRange<TOrder, TKey, TRow> From(TOrder first) => With(_range.StartingAt(Encode(first)));

    /// <summary>Returns the rows below a value.</summary>
    /// <param name="end">The lowest value to exclude. No row needs to have it.</param>
    public RowRange<TOrder, TKey, TRow> Before(TOrder end) => With(_range.EndingBefore(Encode(end)));

    /// <summary>Returns the rows whose tuple or record begins with the given parts.</summary>
    /// <typeparam name="TParts">The type of the first part, or a tuple of the first parts.</typeparam>
    /// <param name="parts">The parts. Each must be equal; for the start of a string, use <see cref="StartsWith"/>.</param>
    /// <exception cref="ArgumentException"><typeparamref name="TOrder"/> has no such first parts.</exception>
    public RowRange<TOrder, TKey, TRow> Prefix<TParts>(TParts parts)
    {
        var codec = RequireFirstParts(typeof(TParts));
        if (typeof(TOrder) == typeof(string))
        {
            throw new ArgumentException("a string has no parts; use StartsWith for the strings that begin with a text");
        }

        return With(_range.WithPrefix(codec.Encode(parts)));
    }

    /// <summary>Returns the rows whose string, or whose first part, starts with a text. The case matters.</summary>
    /// <param name="text">The text.</param>
    /// <exception cref="ArgumentException"><typeparamref name="TOrder"/> does not begin with a string.</exception>
    public RowRange<TOrder, TKey, TRow> StartsWith(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return KeyPrefixes.BeginsWithText(Order)
            ? With(_range.WithPrefix(SimpleKeys.EncodeStart(text)))
            : throw WrongPrefix(KeyCodec.Of(typeof(string)));
    }

    /// <summary>Returns the same rows in the opposite order.</summary>
    public RowRange<TOrder, TKey, TRow> Reverse() => With(_range with { IsDescending = !_range.IsDescending });

    /// <summary>
    /// Returns the same rows as a smaller record, so that a query decodes only the properties that it needs. They have the values
    /// that the whole row has, whichever release wrote it.
    /// </summary>
    /// <typeparam name="TPart">
    /// A type with one public constructor, whose parameters have the names and types of some properties of the table's rows.
    /// </typeparam>
    /// <exception cref="ArgumentException"><typeparamref name="TPart"/> does not fit the rows.</exception>
    /// <remarks>
    /// A row is still decoded whole if it awaits a migration or lacks one of the properties, or if one of them is computed or has
    /// none of the simplest types (docs/internals/rows.md).
    /// </remarks>
    /// <example><code>State.Orders.As&lt;Due&gt;().Values.Sum(due => due.Amount)</code></example>
    public RowRange<TOrder, TKey, TPart> As<TPart>()
        where TPart : notnull => new(Handle, _index, _range, Projection<TPart>.Of(Handle.Definition.Rows));

    /// <summary>
    /// Cuts the range into consecutive parts, aggregates them on several threads, and combines their results in the range's
    /// order. All parts show the query's one state. A small range, and any range in a command, is one part.
    /// </summary>
    /// <typeparam name="TResult">The type of the result.</typeparam>
    /// <param name="aggregate">
    /// Computes the result of a part, which may be empty. It runs on several threads at once, and so do the table's migrations.
    /// </param>
    /// <param name="combine">
    /// Combines the result so far with that of the next part. Where the range is cut may differ from call to call, so a sum of
    /// floating-point numbers may be rounded differently.
    /// </param>
    /// <exception cref="InvalidOperationException">In a query, a function uses the state other than through its part.</exception>
    /// <example><code>State.Orders.AggregateInParallel(part => part.Values.Sum(o => o.Amount), (a, b) => a + b)</code></example>
    public TResult AggregateInParallel<TResult>(
        Func<RowRange<TOrder, TKey, TRow>, TResult> aggregate, Func<TResult, TResult, TResult> combine)
    {
        ArgumentNullException.ThrowIfNull(aggregate);
        ArgumentNullException.ThrowIfNull(combine);
        if (!Handle.Open().IsReadOnly)
        {
            return aggregate(this);
        }

        var definition = Handle.Definition;
        var scan = new ParallelScan<TResult>(Handle.Transaction, _range, _index?.Prefix ?? definition.Prefix, AggregatePart);
        return scan.Run(combine);

        TResult AggregatePart(Transaction part, KeyRange range) =>
            aggregate(new(new TableHandle(definition, () => part), _index, range, _projection));
    }

    /// <summary>
    /// Reads the next rows. The cursor is a position, so a row that keeps its place is neither missed nor repeated while others
    /// change. Two pages are not one snapshot.
    /// </summary>
    /// <param name="cursor">The previous page's <see cref="RowPage{TKey, TRow}.Next"/>; null or empty for the first page.</param>
    /// <param name="limit">The maximum number of rows. Must be positive.</param>
    /// <exception cref="ArgumentOutOfRangeException">The limit is not positive.</exception>
    /// <exception cref="InvalidCursorException">
    /// The cursor is malformed or belongs to another range. Only the bound at which the range ends may differ between pages. A
    /// release that changes an index's function, or migrates its table, ends that index's cursors.
    /// </exception>
    public RowPage<TKey, TRow> Page(string? cursor, int limit)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
        var table = Handle.Open();
        var cursors = new PageCursor(table, _index, _range);
        var range = string.IsNullOrEmpty(cursor) ? _range : cursors.Resume(cursor);
        var rows = new List<KeyValuePair<TKey, TRow>>();
        var last = ReadOnlyMemory<byte>.Empty;
        foreach (var (position, row) in Read(table, range))
        {
            if (rows.Count == limit)
            {
                return new RowPage<TKey, TRow>(rows, cursors.Encode(last.Span));
            }

            rows.Add(new((TKey)table.DecodeKey(row), Load(table, row)));
            last = position;
        }

        return new RowPage<TKey, TRow>(rows, Next: null);
    }

    /// <summary>Enumerates the rows with their table's keys.</summary>
    public IEnumerator<KeyValuePair<TKey, TRow>> GetEnumerator()
    {
        var table = Handle.Open();
        foreach (var row in ReadRows(table))
        {
            yield return new((TKey)table.DecodeKey(row), Load(table, row));
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private protected RowRange<TOrder, TKey, TRow> EqualTo(TOrder value) =>
        With(value is null ? _range.EndingBefore([]) : _range.WithPrefix(Encode(value)));

    private byte[] Encode(TOrder value) => Order.Encode(value ?? throw new ArgumentNullException(nameof(value)));

    private RowRange<TOrder, TKey, TRow> With(KeyRange range) => new(Handle, _index, range, _projection);

    private TRow Load(OpenTable table, StoredRow row) =>
        _projection is null ? (TRow)table.Load(row) : _projection.Read(table, row);

    private IEnumerable<StoredRow> ReadRows(OpenTable table) =>
        _index is null ? table.Scan(_range) : table.Indexes.Read(_index, _range).Select(static entry => entry.Row);

    private KeyCodec RequireFirstParts(Type parts)
    {
        var codec = KeyCodec.Of(parts);
        return KeyPrefixes.BeginsWith(Order, codec) ? codec : throw WrongPrefix(codec);
    }

    private ArgumentException WrongPrefix(KeyCodec prefix) => new(
        $"{_index?.Name ?? Handle.Definition.Name} is ordered by {KeyPrefixes.Describe(Order)}, which does not begin with "
        + $"{KeyPrefixes.Describe(prefix)}; pass its first parts with their declared types, or declare another index");

    private IEnumerable<(ReadOnlyMemory<byte> Position, StoredRow Row)> Read(OpenTable table, KeyRange range) => _index is null
        ? table.Scan(range).Select(row => (row.Key[table.Definition.Prefix.Length..], row))
        : table.Indexes.Read(_index, range);
}

/// <summary>A part of a range, from <see cref="RowRange{TOrder, TKey, TRow}.Page"/>. It can be a query's result.</summary>
/// <typeparam name="TKey">The type of the table's keys.</typeparam>
/// <typeparam name="TRow">The type of the rows.</typeparam>
/// <param name="Rows">The rows with their keys, in the range's order.</param>
/// <param name="Next">The cursor for the next page; null on the last. It is safe in a URL, but not encrypted.</param>
public sealed record RowPage<TKey, TRow>(IReadOnlyList<KeyValuePair<TKey, TRow>> Rows, string? Next);
