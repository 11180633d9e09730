using System.Buffers.Binary;
using Google.Protobuf;

namespace Raft.Actors.Transport.Sockets;

/// <summary>Splits a byte stream into Akka.Remote frames: a four-byte length prefix followed by the payload.</summary>
/// <param name="maxFrame">The maximum frame length in bytes.</param>
/// <param name="littleEndian">The byte order of the length prefix.</param>
internal sealed class FrameBuffer(int maxFrame, bool littleEndian)
{
    /// <summary>The size of the length prefix in bytes.</summary>
    public const int HeaderSize = 4;

    /// <summary>
    /// Frames of at least this size are read into a dedicated array, which becomes the payload without copying.
    /// </summary>
    public const int LargeFrame = 16 * 1024;

    // The buffer starts small, so a mostly idle connection uses little memory.
    private const int InitialSize = 4 * 1024;
    private const int FullSize = 64 * 1024;
    private const int MinFreeSpace = 1024;

    // Beyond this size, a large frame's array grows as bytes arrive, so a peer cannot force an allocation just by announcing
    // a length. Arrays up to the size of the largest frame that the peer has actually sent are allocated at once, because
    // growing an array doubles the allocations.
    private const int InitialLargeFrameSize = 128 * 1024;

    private volatile int _maxFrame = maxFrame;
    private byte[] _bytes = new byte[InitialSize];
    private int _start;
    private int _end;
    private byte[]? _large;
    private int _largeLength;
    private int _largeEnd;
    private int _largestReceived;

    /// <summary>The maximum frame length in bytes. It may be set from any thread.</summary>
    public int MaxFrame
    {
        get => _maxFrame;
        set => _maxFrame = value;
    }

    /// <summary>The buffer for the next read; never empty.</summary>
    public Memory<byte> FreeSpace
    {
        get
        {
            EnsureFreeSpace();
            return _large is { } large
                ? large.AsMemory(_largeEnd, Math.Min(large.Length, _largeLength) - _largeEnd)
                : _bytes.AsMemory(_end);
        }
    }

    /// <summary>Advances past the bytes that were read into <see cref="FreeSpace"/>.</summary>
    public void Advance(int count)
    {
        if (_large is null)
        {
            _end += count;
        }
        else
        {
            _largeEnd += count;
        }
    }

    /// <summary>Removes the next frame, if it has been received completely.</summary>
    /// <exception cref="InvalidDataException">The length prefix is negative or exceeds the limit.</exception>
    public bool TryTake(out ByteString payload)
    {
        payload = ByteString.Empty;
        if (_large is { } large)
        {
            if (_largeEnd < _largeLength)
            {
                return false;
            }

            payload = UnsafeByteOperations.UnsafeWrap(large.AsMemory(0, _largeLength));
            _large = null;
            _largestReceived = Math.Max(_largestReceived, _largeLength);
            return true;
        }

        var available = _end - _start - HeaderSize;
        if (available < 0)
        {
            return false;
        }

        var length = NextLength();
        if (available < length)
        {
            if (length >= LargeFrame)
            {
                BeginLarge(length, available);
            }

            return false;
        }

        payload = ByteString.CopyFrom(_bytes.AsSpan(_start + HeaderSize, length));
        _start += HeaderSize + length;
        return true;
    }

    /// <summary>Writes a frame's length prefix.</summary>
    public static void WriteHeader(Span<byte> header, int length, bool littleEndian)
    {
        if (littleEndian)
        {
            BinaryPrimitives.WriteInt32LittleEndian(header, length);
        }
        else
        {
            BinaryPrimitives.WriteInt32BigEndian(header, length);
        }
    }

    private int NextLength()
    {
        var header = _bytes.AsSpan(_start, HeaderSize);
        var length = littleEndian ? BinaryPrimitives.ReadInt32LittleEndian(header) : BinaryPrimitives.ReadInt32BigEndian(header);
        return length >= 0 && length <= MaxFrame
            ? length
            : throw new InvalidDataException(
                $"the peer sent a frame of {length} bytes, but the limit is {MaxFrame} (maximum-frame-size; lower during the "
                    + "handshake)");
    }

    private void BeginLarge(int length, int available)
    {
        _large = GC.AllocateUninitializedArray<byte>(Math.Min(length, Math.Max(InitialLargeFrameSize, _largestReceived)));
        _largeLength = length;
        _largeEnd = available;
        _bytes.AsSpan(_start + HeaderSize, available).CopyTo(_large);
        _start = 0;
        _end = 0;
    }

    private void EnsureFreeSpace()
    {
        if (_large is { } large)
        {
            if (_largeEnd == large.Length && _largeEnd < _largeLength)
            {
                _large = GC.AllocateUninitializedArray<byte>((int)Math.Min(_largeLength, 2L * large.Length));
                large.CopyTo(_large, 0);
            }

            return;
        }

        var buffered = _end - _start;
        if (buffered > 0 && _bytes.Length - _end >= MinFreeSpace)
        {
            return;
        }

        // The buffered bytes are the start of a frame below the large-frame threshold, so the whole frame fits into a
        // full-size buffer.
        var needsFullSize = _end == _bytes.Length || buffered > InitialSize / 2;
        var bytes = needsFullSize && _bytes.Length < FullSize ? new byte[FullSize] : _bytes;
        _bytes.AsSpan(_start, buffered).CopyTo(bytes);
        _bytes = bytes;
        _start = 0;
        _end = buffered;
    }
}
