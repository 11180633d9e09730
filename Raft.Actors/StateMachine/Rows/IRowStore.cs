namespace Raft.Actors.StateMachine.Rows;

/// <summary>The row that <see cref="IRowReader.Seek"/> returns, relative to a key.</summary>
internal enum SeekMode
{
    At,
    AtOrAfter,
    After,
    Before,
}

/// <summary>Reads rows in the order of their keys' bytes. It has no cursors, so rows may change between two calls.</summary>
internal interface IRowReader
{
    /// <summary>Returns the row at a key, or the nearest one in a direction; null if there is none.</summary>
    /// <exception cref="StateDamagedException">The result cannot be trusted.</exception>
    StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode);
}

/// <summary>
/// Holds the applied rows of a typed state machine. Nothing above this interface knows that they are in memory.
/// </summary>
internal interface IRowStore : IRowReader
{
    /// <summary>The space that the rows take, in bytes.</summary>
    long Bytes { get; }

    /// <summary>Stores a row, and returns the one that it replaces.</summary>
    StoredRow? Put(StoredRow row);

    /// <summary>Deletes a row, and returns it.</summary>
    StoredRow? Delete(ReadOnlySpan<byte> key);

    /// <summary>Returns all rows as they are now, in order. Another thread may read them while this store changes.</summary>
    IEnumerable<StoredRow> TakeView();
}
