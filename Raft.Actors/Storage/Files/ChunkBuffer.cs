using System.Collections.Concurrent;

namespace Raft.Actors.Storage.Files;

/// <summary>The memory of a snapshot's chunk, which is reused if it is disposed.</summary>
/// <remarks>
/// <c>ArrayPool</c> would round a chunk up to 1 MiB, where the host's large object heap begins, and most readers return none.
/// </remarks>
internal sealed class ChunkBuffer(int length) : IDisposable
{
    private const int PooledBytes = 964 * 1024;
    private const int MaxPooled = 4;

    private static readonly ConcurrentQueue<byte[]> Pool = new();

    private byte[]? _array = Take(length);

    public Memory<byte> Memory => _array?.AsMemory(0, length) ?? throw new ObjectDisposedException(nameof(ChunkBuffer));

    public static ChunkBuffer Rent(int length) => new(length);

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _array, null) is { Length: PooledBytes } array && Pool.Count < MaxPooled)
        {
            Pool.Enqueue(array);
        }
    }

    private static byte[] Take(int length)
    {
        if (length is < PooledBytes / 2 or > PooledBytes)
        {
            return GC.AllocateUninitializedArray<byte>(length);
        }

        return Pool.TryDequeue(out var array) ? array : GC.AllocateUninitializedArray<byte>(PooledBytes);
    }
}
