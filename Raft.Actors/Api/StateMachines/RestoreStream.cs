using System.Text.Unicode;

namespace Raft;

/// <summary>
/// The stream of a <see cref="StreamRestore"/>. Its position shows how far the application has read, even after a reader has
/// disposed it.
/// </summary>
/// <remarks>
/// A <see cref="StreamReader"/> reads ahead, so it would reach the end although its caller stops some lines earlier. A read that
/// asks for more text than is left therefore ends before the last visible character. Only a caller that needs that one reads on.
/// </remarks>
internal sealed class RestoreStream(ReadOnlyMemory<byte> bytes) : Stream
{
    private readonly int _lastCharacter = FindLastCharacter(bytes.Span);

    public override bool CanRead => true;

    public override bool CanSeek => true;

    public override bool CanWrite => false;

    public override long Length => bytes.Length;

    public override long Position
    {
        get;
        set => field = value >= 0 ? value : throw new IOException($"the position {value} is before the snapshot's start");
    }

    public override int Read(Span<byte> buffer)
    {
        var start = (int)Math.Min(Position, Length);
        var remaining = bytes.Length - start;
        var isReadingAhead = buffer.Length > remaining && start < _lastCharacter;
        var count = isReadingAhead ? _lastCharacter - start : Math.Min(buffer.Length, remaining);
        bytes.Span.Slice(start, count).CopyTo(buffer);
        Position += count;
        return count;
    }

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int ReadByte() => Position < Length ? bytes.Span[(int)Position++] : -1;

    public override long Seek(long offset, SeekOrigin origin) => Position = origin switch
    {
        SeekOrigin.Begin => offset,
        SeekOrigin.Current => Position + offset,
        _ => Length + offset,
    };

    public override void Flush()
    {
        // Nothing is written.
    }

    public override void SetLength(long value) => throw new NotSupportedException("a snapshot is read-only");

    public override void Write(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("a snapshot is read-only");

    // Binary content is never held back: a decompressor has returned all data before it needs its trailer.
    private static int FindLastCharacter(ReadOnlySpan<byte> content)
    {
        var isText = !content.ContainsAnyInRange((byte)0, (byte)'\b') && Utf8.IsValid(content);
        return isText ? content.LastIndexOfAnyExcept(" \t\r\n"u8) : -1;
    }
}
