using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Tables;

namespace Raft.Actors.Typed.Releases;

/// <summary>
/// A state's rows and local indexes at one moment, for a query on another thread. That query has its own instance of the state
/// machine, so tables and indexes are found by their names.
/// </summary>
internal sealed class CheckedView : ILocalIndexes, IDisposable
{
    private readonly IStoreView _store;
    private readonly IndexCorrections.View? _corrections;
    private readonly ImmutableArray<string> _uncheckedTables = [];
    private readonly ImmutableDictionary<(string Table, string Index), string> _missingRows = [];

    public CheckedView(IStoreView store, IndexCorrections.View? corrections, DataCheck check, List<TableDefinition> tables)
    {
        _store = store;
        _corrections = corrections;
        if (check.AreRowsChecked && check.Findings.Count == 0)
        {
            return;
        }

        _uncheckedTables = [.. tables.Where(table => !check.IsChecked(table)).Select(static table => table.Name)];
        foreach (var table in tables)
        {
            foreach (var index in table.Indexes)
            {
                if (check.FindMissingRow(table, index) is { } missing)
                {
                    _missingRows = _missingRows.Add((table.Name, index.Name), missing);
                }
            }
        }
    }

    public IRowReader Rows => _corrections is null ? _store : _corrections;

    public bool IsChecked(TableDefinition table) => !_uncheckedTables.Contains(table.Name);

    public string? FindMissingRow(TableDefinition table, IndexDefinition index) =>
        _missingRows.GetValueOrDefault((table.Name, index.Name));

    // Only the rows of the initial state are written on a view, and a state without stored rows has no findings.
    public bool HasFinding(ReadOnlySpan<byte> key) => false;

    public ReadOnlyMemory<byte>[]? FindLocalKeys(TableDefinition table, ReadOnlySpan<byte> key, RowValue row) =>
        _corrections?.FindKeys(key);

    public void Dispose()
    {
        _store.Dispose();
        _corrections?.Dispose();
    }
}
