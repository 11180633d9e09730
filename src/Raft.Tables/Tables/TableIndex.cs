using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Common.Logging;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft;

/// <summary>
/// A secondary index: the rows of a table, ordered by a value that is computed from each, and then by their keys. Declare it with
/// <see cref="TypedStateMachine{TState}.Index"/>, and read it in handlers. It includes the running command's own changes.
/// </summary>
/// <typeparam name="TValue">The type of the indexed value. It may be any type that a table's key may be.</typeparam>
/// <typeparam name="TKey">The type of the table's keys.</typeparam>
/// <typeparam name="TRow">The type of the rows.</typeparam>
public sealed class TableIndex<TValue, TKey, TRow> : RowRange<TValue, TKey, TRow>
    where TKey : notnull
    where TRow : notnull
{
    private readonly IndexDefinition _definition;

    internal TableIndex(TableHandle table, IndexDefinition index)
        : base(table, index, KeyRange.All) => _definition = index;

    /// <summary>The indexed values in order, each once, such as all tags. It deserializes no row.</summary>
    /// <remarks>A command reads them all when its loop begins, so the loop does not see its own changes.</remarks>
    public IEnumerable<TValue> DistinctValues
    {
        get
        {
            var table = Handle.Open();
            var values = ReadDistinctValues(table);
            foreach (var value in table.IsReadOnly ? values : values.ToList())
            {
                yield return value;
            }
        }
    }

    /// <summary>Returns the rows that have a value. There are none for null.</summary>
    /// <param name="value">The indexed value.</param>
    public RowRange<TValue, TKey, TRow> this[TValue value] => EqualTo(value);

    /// <summary>Returns whether any row has a value.</summary>
    /// <param name="value">The indexed value.</param>
    public bool Contains(TValue value) => this[value].Keys.Any();

    /// <summary>Gets the only row that has a value, and returns whether there is one.</summary>
    /// <param name="value">The indexed value.</param>
    /// <param name="row">The row.</param>
    /// <exception cref="InvalidOperationException">Several rows have the value.</exception>
    public bool TryGetValue(TValue value, [MaybeNullWhen(false)] out TRow row)
    {
        var found = this[value].Take(2).ToList();
        if (found.Count > 1)
        {
            throw new InvalidOperationException(
                $"several rows of {Handle.Definition.Name} have that value; enumerate index[value] to get all of them")
                .WithKey(value);
        }

        row = found.FirstOrDefault().Value;
        return found.Count == 1;
    }

    private IEnumerable<TValue> ReadDistinctValues(OpenTable table)
    {
        var rest = KeyRange.All;
        while (table.Indexes.Read(_definition, rest).Take(1).ToList() is [var (position, row)])
        {
            var value = position[..^(row.Key.Length - table.Definition.Prefix.Length)].ToArray();
            yield return (TValue)_definition.Keys.Decode(value);
            rest = KeyRange.All.WithPrefix(value).Before is { } next ? rest.StartingAt(next) : rest.EndingBefore([]);
        }
    }
}
