using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Common.Logging;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft;

/// <summary>
/// A sorted dictionary in the state of a <see cref="TypedStateMachine{TState}"/>, whose rows are stored one by one. A command
/// costs only the rows that it uses (docs/guide/tables.md).
/// </summary>
/// <typeparam name="TKey">
/// A string, number, enum, <see cref="Guid"/>, date or time, or a tuple or record of these. Strings sort by code point, and their
/// case matters. Times are returned in UTC.
/// </typeparam>
/// <typeparam name="TRow">Any type that can be stored as JSON (docs/guide/serialization.md).</typeparam>
/// <remarks>
/// A table is the state itself, or one of its properties, and is stored under that property's name. A row that a command changes
/// in place is saved; a query gets copies. Rows share no objects, so refer to another row by its key.
/// </remarks>
[SuppressMessage("Naming", "CA1710", Justification = "Table is the term of databases.")]
public sealed class Table<TKey, TRow> : RowRange<TKey, TKey, TRow>, IReadOnlyDictionary<TKey, TRow>, IUntypedTable
    where TKey : notnull
    where TRow : notnull
{
    /// <summary>Creates an empty table. The rows that it has in the initial state are stored once, in a new group.</summary>
    public Table()
        : base(handle: null, index: null, KeyRange.All)
    {
    }

    /// <summary>The number of rows. It is stored, so no row is read.</summary>
    public int Count => Handle.Open().Count;

    TableHandle IUntypedTable.Handle
    {
        get => Handle;
        set => Handle = value;
    }

    /// <summary>Gets a row, or adds or replaces it.</summary>
    /// <param name="key">The row's key.</param>
    /// <exception cref="KeyNotFoundException">The row to get does not exist.</exception>
    public TRow this[TKey key]
    {
        get => TryGetValue(key, out var row)
            ? row
            : throw new KeyNotFoundException($"{Handle.Definition.Name} has no row with that key").WithKey(key);
        set => Handle.Open().Set(Encode(key), value ?? throw new ArgumentNullException(nameof(value)));
    }

    /// <summary>Returns whether a row exists, without deserializing it.</summary>
    /// <param name="key">The row's key.</param>
    public bool ContainsKey(TKey key) => Handle.Open().Contains(Encode(key));

    /// <summary>Gets a row, and returns whether it exists.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="value">The row. Within one command, it is always the same object.</param>
    public bool TryGetValue(TKey key, [MaybeNullWhen(false)] out TRow value)
    {
        var found = Handle.Open().Find(Encode(key));
        value = found is null ? default : (TRow)found;
        return found is not null;
    }

    /// <summary>Adds a row.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="row">The row. It is saved as it is when the handler returns.</param>
    /// <exception cref="ArgumentException">The key is in use.</exception>
    public void Add(TKey key, TRow row)
    {
        if (!TryAdd(key, row))
        {
            throw new ArgumentException($"{Handle.Definition.Name} already has a row with that key").WithKey(key);
        }
    }

    /// <summary>Adds a row unless its key is in use, and returns whether it did.</summary>
    /// <inheritdoc cref="Add" path="/param"/>
    public bool TryAdd(TKey key, TRow row)
    {
        var table = Handle.Open();
        var encoded = Encode(key);
        if (table.Contains(encoded))
        {
            return false;
        }

        table.Insert(encoded, row ?? throw new ArgumentNullException(nameof(row)));
        return true;
    }

    /// <summary>Removes a row without deserializing it, and returns whether it existed.</summary>
    /// <param name="key">The row's key.</param>
    public bool Remove(TKey key) => Handle.Open().Remove(Encode(key));

    /// <summary>Removes a row, and returns whether it existed.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="row">The removed row.</param>
    public bool Remove(TKey key, [MaybeNullWhen(false)] out TRow row) => TryGetValue(key, out row) && Remove(key);

    /// <summary>
    /// Removes all rows. Their keys count toward <c>raft.transactions.max-bytes</c>, so empty a large table in several commands.
    /// </summary>
    public void Clear()
    {
        var table = Handle.Open();
        foreach (var row in table.Read(KeyRange.All))
        {
            table.Remove(row.Key);
        }
    }

    private byte[] Encode(TKey key) =>
        Handle.Definition.Keys.Encode(key ?? throw new ArgumentNullException(nameof(key)), Handle.Definition.Prefix);
}
