namespace Raft.Tables.Tables;

/// <summary>This server's view of the rows and index entries that another build has written.</summary>
internal interface ILocalIndexes
{
    /// <summary>Returns whether this build has checked all rows of a table, or the root row if that is null.</summary>
    bool IsChecked(TableDefinition? table);

    /// <summary>Returns what an index is waiting for; null if its entries are this build's.</summary>
    string? FindDelay(TableDefinition table, IndexDefinition index);

    /// <summary>Returns a number that changes whenever a release has changed the order of an index.</summary>
    ulong GetGeneration(IndexDefinition index);

    /// <summary>Describes a row whose value in an index cannot be computed; null if the index lacks no row.</summary>
    string? FindMissingRow(TableDefinition table, IndexDefinition index);

    /// <summary>Returns whether this build was found unable to use a row.</summary>
    bool HasFinding(ReadOnlySpan<byte> key);

    /// <summary>Returns the index keys under which this server lists a row; null if they are the stored ones.</summary>
    ReadOnlyMemory<byte>[]? FindLocalKeys(TableDefinition table, ReadOnlySpan<byte> key, RowValue row);
}
