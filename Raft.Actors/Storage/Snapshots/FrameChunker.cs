namespace Raft.Actors.Storage.Snapshots;

/// <summary>Cuts the frames of a state into chunks for a receiver that waits for each one.</summary>
/// <remarks>
/// A state machine may scan much data and yield little. A chunk is therefore returned before it is full once
/// <paramref name="maxFillTime"/> has passed, or the receiver would time out.
/// </remarks>
/// <param name="frames">The frames, which are read lazily and only once.</param>
/// <param name="chunkBytes">The maximum size of a chunk, in bytes.</param>
/// <param name="maxFillTime">The time after which no further frame is added to a chunk.</param>
/// <param name="clock">A monotonic clock.</param>
internal sealed class FrameChunker(
    IEnumerable<ReadOnlyMemory<byte>> frames, int chunkBytes, TimeSpan maxFillTime, Func<TimeSpan> clock) : IDisposable
{
    private readonly IEnumerator<ReadOnlyMemory<byte>> _frames = frames.GetEnumerator();
    private ReadOnlyMemory<byte> _remainder;

    /// <summary>Whether the last chunk has been read.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>Returns the next chunk, which is empty only if it is the last. The frames' exceptions propagate.</summary>
    public ReadOnlyMemory<byte> ReadChunk()
    {
        var bytes = GC.AllocateUninitializedArray<byte>(chunkBytes);
        var length = 0;
        var dueAt = clock() + maxFillTime;
        while (length < bytes.Length && !IsAtEnd && (length == 0 || clock() < dueAt))
        {
            if (_remainder.IsEmpty)
            {
                IsAtEnd = !_frames.MoveNext();
                _remainder = IsAtEnd ? default : _frames.Current;
            }

            var count = Math.Min(_remainder.Length, bytes.Length - length);
            _remainder[..count].CopyTo(bytes.AsMemory(length));
            _remainder = _remainder[count..];
            length += count;
        }

        return bytes.AsMemory(0, length);
    }

    /// <inheritdoc />
    public void Dispose() => _frames.Dispose();
}
