namespace Raft.Tables.Rows;

/// <summary>The row that <see cref="IRowReader.Seek"/> returns, relative to a key.</summary>
internal enum SeekMode
{
    At,
    AtOrAfter,
    After,
    Before,
}

/// <summary>
/// Reads rows in the order of their keys' bytes. Rows may change between two calls, and a search near the last one is cheap.
/// </summary>
internal interface IRowReader
{
    /// <summary>Returns the row at a key, or the nearest one in a direction; null if there is none.</summary>
    /// <exception cref="StateDamagedException">The result cannot be trusted.</exception>
    StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode);

    /// <summary>Lazily reads a range that has an upper end. Only a reader whose rows never change may read ahead.</summary>
    /// <inheritdoc cref="Seek" path="/exception"/>
    IEnumerable<StoredRow> ReadRange(KeyRange range) => range.SeekEach(this);

    /// <summary>Returns ascending keys within a range, about a number of rows apart. Only a view finds any.</summary>
    IEnumerable<byte[]> FindCuts(KeyRange range, int rows) => [];
}

/// <summary>The rows of a store at one moment. Until it is disposed, changes of the store cost more.</summary>
internal interface IStoreView : IRowReader, IDisposable
{
    /// <summary>Returns all rows in order, without verifying their values.</summary>
    /// <exception cref="StateDamagedException">A key is damaged.</exception>
    /// <exception cref="IOException">The view has expired, because too many rows have changed.</exception>
    IEnumerable<StoredRow> Read();
}

/// <summary>
/// Holds the applied rows of a typed state machine. Nothing above this interface knows that they are in memory.
/// </summary>
internal interface IRowStore : IRowReader
{
    /// <summary>The space that the rows take, in bytes.</summary>
    long Bytes { get; }

    /// <summary>Stores a row, and returns the space of the one that it replaces; 0 if there is none.</summary>
    int Put(StoredRow row);

    /// <summary>Deletes a row, and returns its space; 0 if there is none.</summary>
    int Delete(ReadOnlySpan<byte> key);

    /// <summary>Opens a view of the rows as they are now. Another thread may read it while this store changes.</summary>
    IStoreView TakeView();
}
