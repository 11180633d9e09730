namespace Raft.Commands;

/// <summary>
/// Reports how many bytes have been read from a stream. Disposing it leaves the inner stream open.
/// </summary>
/// <param name="inner">The stream to wrap.</param>
/// <param name="totalBytes">The total number of bytes, or null if unknown.</param>
/// <param name="report">Receives the share that has been transferred.</param>
internal sealed class ProgressStream(Stream inner, long? totalBytes, Action<ProgressReport> report) : Stream
{
    private long _transferred;

    public override bool CanRead => inner.CanRead;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => inner.Length;

    public override long Position
    {
        get => inner.Position;
        set => throw new NotSupportedException();
    }

    public override void Flush() => inner.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override int Read(byte[] buffer, int offset, int count) => Count(inner.Read(buffer, offset, count));

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Count(await inner.ReadAsync(buffer, cancellationToken));

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    private int Count(int bytes)
    {
        _transferred += bytes;
        report(new(_transferred, (double)_transferred / totalBytes ?? 0));
        return bytes;
    }
}
