namespace Raft.Actors.Typed.Tables;

/// <summary>What this server knows about index entries that another build has written, whose functions may differ.</summary>
internal interface ILocalIndexes
{
    /// <summary>Returns whether this build has computed the index values of all rows of a table.</summary>
    bool IsChecked(TableDefinition table);

    /// <summary>Describes a row whose value in an index cannot be computed; null if the index lacks no row.</summary>
    string? FindMissingRow(TableDefinition table, IndexDefinition index);

    /// <summary>Returns whether this build was found unable to use a row.</summary>
    bool HasFinding(ReadOnlySpan<byte> key);

    /// <summary>Returns the index keys under which this server lists a row; null if they are the stored ones.</summary>
    ReadOnlyMemory<byte>[]? FindLocalKeys(TableDefinition table, ReadOnlySpan<byte> key, RowValue row);
}
