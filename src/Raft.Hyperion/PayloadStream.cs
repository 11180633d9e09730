namespace Raft.Hyperion;

/// <summary>The output stream for Hyperion. It ends the serialization at the first write beyond a size limit.</summary>
internal sealed class PayloadStream(int limit) : Stream
{
    private byte[] _buffer = new byte[Math.Min(256, limit)];

    /// <summary>The total number of bytes written, including the write that exceeded the limit.</summary>
    public long Written { get; private set; }

    /// <summary>The written bytes, up to the limit.</summary>
    public ReadOnlyMemory<byte> Bytes => _buffer.AsMemory(0, (int)Math.Min(Written, limit));

    /// <inheritdoc />
    public override bool CanRead => false;

    /// <inheritdoc />
    public override bool CanSeek => false;

    /// <inheritdoc />
    public override bool CanWrite => true;

    /// <inheritdoc />
    public override long Length => Written;

    /// <inheritdoc />
    public override long Position
    {
        get => Written;
        set => throw new NotSupportedException();
    }

    /// <inheritdoc />
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc />
    public override void WriteByte(byte value) => Write([value]);

    /// <inheritdoc />
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        var start = Written;
        Written += buffer.Length;
        if (Written > limit)
        {
            throw new PayloadException(Written, limit);
        }

        if (Written > _buffer.Length)
        {
            Array.Resize(ref _buffer, (int)Math.Min(limit, Math.Max(Written, _buffer.Length * 2L)));
        }

        buffer.CopyTo(_buffer.AsSpan((int)start));
    }

    /// <inheritdoc />
    public override void Flush()
    {
    }

    /// <inheritdoc />
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc />
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc />
    public override void SetLength(long value) => throw new NotSupportedException();
}
