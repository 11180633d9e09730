using Raft.Actors.Common;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol;

/// <summary>
/// Decides when the next chunk of a snapshot or a state may be sent to a follower, and whether it is compressed. Compression
/// would slow a fast transfer down, so it begins only once the transfer has proved to be slow.
/// </summary>
internal sealed class ChunkThrottle(RaftSettings settings)
{
    // About 200 Mbit/s. One core compresses several times as fast.
    private const double SlowBytesPerSecond = 24 << 20;

    // After a chunk that did not shrink, this many are sent without trying.
    private const int ChunksToSkip = 15;

    private static readonly TimeSpan TrialTime = TimeSpan.FromSeconds(1);

    private readonly LinkWindow _window = new(settings.Replication.MinBytesInFlight);
    private readonly ByteRateLimiter _rate = new(settings.Snapshots.MaxTransferRate);
    private (long Offset, TimeSpan At)? _firstAcknowledged;
    private bool _isSlow;
    private bool _acceptsCompression;
    private int _chunksToSkip;

    /// <inheritdoc cref="LinkWindow.ExpectedTime"/>
    public TimeSpan ExpectedTime => _window.ExpectedTime;

    public bool MaySend(TimeSpan now) => _window.HasRoom && _rate.GetDelay(now) is null;

    /// <summary>Returns how long the rate limit holds the next chunk back; null if it does not.</summary>
    public TimeSpan? GetDelay(TimeSpan now) => _rate.GetDelay(now);

    /// <summary>Records that a chunk is being sent. Returns its compressed form; empty if it is to be sent as it is.</summary>
    public ReadOnlyMemory<byte> Pack(long offset, ReadOnlyMemory<byte> chunk, TimeSpan now)
    {
        var compressed = ReadOnlyMemory<byte>.Empty;
        if (_isSlow && _acceptsCompression && --_chunksToSkip < 0)
        {
            compressed = ChunkCompression.TryCompress(chunk.Span);
            _chunksToSkip = compressed.IsEmpty ? ChunksToSkip : 0;
        }

        var bytes = compressed.IsEmpty ? chunk.Length : compressed.Length;
        _window.OnSent(offset + chunk.Length, bytes, now);
        _rate.Consume(bytes, now);
        return compressed;
    }

    /// <summary>Handles a follower's response.</summary>
    /// <param name="offset">The number of bytes that the follower has.</param>
    /// <param name="acceptsCompression">Whether its release can read compressed chunks.</param>
    /// <param name="now">The current time.</param>
    public void OnAcknowledged(long offset, bool acceptsCompression, TimeSpan now)
    {
        _acceptsCompression = acceptsCompression;
        _window.OnAcknowledged(offset, now);
        if (_firstAcknowledged is not { } first || offset < first.Offset)
        {
            _firstAcknowledged = offset > 0 ? (offset, now) : null;
        }
        else if (now - first.At >= TrialTime)
        {
            _isSlow |= offset - first.Offset < SlowBytesPerSecond * (now - first.At).TotalSeconds;
        }
    }

    /// <inheritdoc cref="LinkWindow.Clear"/>
    public void Clear() => _window.Clear();
}
