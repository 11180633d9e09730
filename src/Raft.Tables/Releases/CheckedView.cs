using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Releases;

/// <summary>
/// A state's rows, local indexes and findings at one moment, for a query on another thread. That query has its own instance of
/// the state machine, so tables are found by their names, and indexes by their IDs.
/// </summary>
internal sealed class CheckedView : ILocalIndexes, IDisposable
{
    private readonly IStoreView _store;
    private readonly IndexCorrections.View? _corrections;
    private readonly IStoreView? _findings;
    private readonly IndexGenerations _generations;
    private readonly ImmutableArray<string?> _unchecked = [];
    private readonly ImmutableDictionary<ulong, (string? Delay, string? MissingRow)> _indexes = [];

    public CheckedView(IStoreView store, IndexCorrections.View? corrections, DataCheck check, List<TableDefinition> tables)
    {
        _store = store;
        _corrections = corrections;
        _findings = check.Findings.TakeView();
        _generations = check.Generations;
        if (check is { AreRowsChecked: true, IsDeferred: false, Findings.Count: 0 })
        {
            return;
        }

        _unchecked = [.. tables.Append(null).Where(table => !check.IsChecked(table)).Select(static table => table?.Name)];
        var indexes = tables.SelectMany(static table => table.Indexes, static (table, index) => (table, index));
        _indexes = indexes.ToImmutableDictionary(
            static pair => pair.index.Id,
            pair => (check.FindDelay(pair.table, pair.index), check.FindMissingRow(pair.table, pair.index)));
    }

    public IRowReader Rows => _corrections is null ? _store : _corrections;

    public bool IsChecked(TableDefinition? table) => !_unchecked.Contains(table?.Name);

    public string? FindDelay(TableDefinition table, IndexDefinition index) => _indexes.GetValueOrDefault(index.Id).Delay;

    public ulong GetGeneration(IndexDefinition index) => _generations.Of(index.Id);

    public string? FindMissingRow(TableDefinition table, IndexDefinition index) =>
        _indexes.GetValueOrDefault(index.Id).MissingRow;

    public bool HasFinding(ReadOnlySpan<byte> key) => _findings?.Seek(key, SeekMode.At) is not null;

    // Only the rows of the initial state are written on a view, and this build has computed their keys.
    public ReadOnlyMemory<byte>[]? FindLocalKeys(TableDefinition table, ReadOnlySpan<byte> key, RowValue row) => null;

    public void Dispose()
    {
        _store.Dispose();
        _corrections?.Dispose();
        _findings?.Dispose();
    }
}
