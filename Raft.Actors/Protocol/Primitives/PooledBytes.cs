using System.Buffers;

namespace Raft.Actors.Protocol.Primitives;

/// <summary>Bytes held in an array rented from the shared pool.</summary>
/// <param name="Array">The rented array, which may be longer than the data; null if there is no data.</param>
/// <param name="Length">The number of valid bytes.</param>
internal readonly record struct PooledBytes(byte[]? Array, int Length)
{
    public ReadOnlyMemory<byte> Memory => Array.AsMemory(0, Length);

    /// <summary>Returns the array to the pool. Call it only once, and do not use the bytes afterwards.</summary>
    public void Return()
    {
        if (Array is not null)
        {
            ArrayPool<byte>.Shared.Return(Array);
        }
    }
}
