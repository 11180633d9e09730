using System.Buffers.Binary;
using Google.Protobuf;

namespace Raft.Actors.Remoting.Sockets;

/// <summary>Cuts a stream into Akka.Remote's frames: four bytes of length, then the payload.</summary>
/// <param name="maxFrame">A longer frame is refused.</param>
/// <param name="littleEndian">The order of the length's bytes.</param>
internal sealed class FrameBuffer(int maxFrame, bool littleEndian)
{
    /// <summary>The bytes of a frame's length.</summary>
    public const int Header = 4;

    /// <summary>Frames from this size on are read into an array of their own, which becomes the payload without a copy.</summary>
    public const int LargeFrame = 16 * 1024;

    // A connection on which little happens has a small buffer.
    private const int FirstSize = 4 * 1024;
    private const int FullSize = 64 * 1024;
    private const int LeastRoom = 1024;

    // A peer that announces a longer frame gets the rest of its memory as the bytes arrive, and not for the announcement.
    // Once it has sent long frames, it gets as much at once: arrays that grow take twice the fresh memory.
    private const int FirstOfLarge = 128 * 1024;

    private volatile int _maxFrame = maxFrame;
    private byte[] _bytes = new byte[FirstSize];
    private int _start;
    private int _end;
    private byte[]? _large;
    private int _largeLength;
    private int _largeEnd;
    private int _longestTaken;

    /// <summary>A longer frame is refused. Any thread may change it.</summary>
    public int MaxFrame
    {
        get => _maxFrame;
        set => _maxFrame = value;
    }

    /// <summary>Where the next bytes are read to; never empty.</summary>
    public Memory<byte> Room
    {
        get
        {
            MakeRoom();
            return _large is { } large
                ? large.AsMemory(_largeEnd, Math.Min(large.Length, _largeLength) - _largeEnd)
                : _bytes.AsMemory(_end);
        }
    }

    /// <summary>Takes up bytes that were read into <see cref="Room"/>.</summary>
    public void Read(int count)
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

    /// <summary>Takes the next frame if all of it is there.</summary>
    /// <exception cref="InvalidDataException">The bytes are no frame, or the frame is too long.</exception>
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
            (_large, _longestTaken) = (null, Math.Max(_longestTaken, _largeLength));
            return true;
        }

        var there = _end - _start - Header;
        if (there < 0)
        {
            return false;
        }

        var length = NextLength();
        if (there < length)
        {
            if (length >= LargeFrame)
            {
                BeginLarge(length, there);
            }

            return false;
        }

        payload = ByteString.CopyFrom(_bytes.AsSpan(_start + Header, length));
        _start += Header + length;
        return true;
    }

    /// <summary>Writes a frame's length.</summary>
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
        var header = _bytes.AsSpan(_start, Header);
        var length = littleEndian ? BinaryPrimitives.ReadInt32LittleEndian(header) : BinaryPrimitives.ReadInt32BigEndian(header);
        return length >= 0 && length <= MaxFrame
            ? length
            : throw new InvalidDataException(
                $"it sent a frame of {length} bytes, and at most {MaxFrame} are taken (maximum-frame-size; less in a handshake)");
    }

    private void BeginLarge(int length, int there)
    {
        _large = GC.AllocateUninitializedArray<byte>(Math.Min(length, Math.Max(FirstOfLarge, _longestTaken)));
        (_largeLength, _largeEnd) = (length, there);
        _bytes.AsSpan(_start + Header, there).CopyTo(_large);
        (_start, _end) = (0, 0);
    }

    private void MakeRoom()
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

        var waiting = _end - _start;
        if (waiting > 0 && _bytes.Length - _end >= LeastRoom)
        {
            return;
        }

        // The waiting bytes are the beginning of a frame below LargeFrame, so it fits into the full size with room to spare.
        var isSmall = _end == _bytes.Length || waiting > FirstSize / 2;
        var bytes = isSmall && _bytes.Length < FullSize ? new byte[FullSize] : _bytes;
        _bytes.AsSpan(_start, waiting).CopyTo(bytes);
        (_bytes, _start, _end) = (bytes, 0, waiting);
    }
}
