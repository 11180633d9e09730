using System.Runtime.CompilerServices;
using Raft.Tables.Rows;

namespace Raft.Simulation.Product;

/// <summary>Reaches the memory in which a store keeps its rows, in order to damage it. The store hands out only copies.</summary>
internal static class StoreMemory
{
    /// <summary>Returns the rows in place, damaged or not. They are valid until the store changes.</summary>
    public static List<StoredRow> RowsOf(IRowStore store) => [.. TreeOf((MemoryRowStore)store).Scan()];

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_rows")]
    private static extern ref RowTree TreeOf(MemoryRowStore store);
}
