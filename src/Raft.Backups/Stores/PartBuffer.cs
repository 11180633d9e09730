using System.Buffers;

namespace Raft.Backups.Stores;

/// <summary>
/// The body of one upload request, in pooled segments, so that no object needs a large array. A provider's client reads it as a
/// seekable stream, to sign it and to send it again. Disposal does nothing.
/// </summary>
internal sealed class PartBuffer : Stream
{
    private const int SegmentBytes = 64 * 1024;

    private readonly List<byte[]> _segments = [];
    private long _length;

    /// <summary>Called for each read, which shows that the request makes progress.</summary>
    public Action? OnRead { get; set; }

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => _length;

    public override long Position { get; set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var offset = (int)(_length % SegmentBytes);
            if (offset == 0)
            {
                _segments.Add(ArrayPool<byte>.Shared.Rent(SegmentBytes));
            }

            var count = Math.Min(bytes.Length, SegmentBytes - offset);
            bytes[..count].CopyTo(_segments[^1].AsSpan(offset));
            bytes = bytes[count..];
            _length += count;
        }
    }

    /// <summary>Returns the segments to the pool. Call it only after a success: an abandoned request may still read.</summary>
    public void Release()
    {
        _segments.ForEach(static segment => ArrayPool<byte>.Shared.Return(segment));
        _segments.Clear();
    }

    public override int Read(Span<byte> buffer)
    {
        OnRead?.Invoke();
        var total = 0;
        while (total < buffer.Length && Position < _length)
        {
            var offset = (int)(Position % SegmentBytes);
            var count = (int)Math.Min(Math.Min(buffer.Length - total, SegmentBytes - offset), _length - Position);
            _segments[(int)(Position / SegmentBytes)].AsSpan(offset, count).CopyTo(buffer[total..]);
            Position += count;
            total += count;
        }

        return total;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        new(Read(buffer.Span));

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        Task.FromResult(Read(buffer, offset, count));

    public override long Seek(long offset, SeekOrigin origin) =>
        Position = offset + origin switch { SeekOrigin.Begin => 0, SeekOrigin.Current => Position, _ => _length };

    public override void Flush()
    {
    }

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
}
