using System.Buffers.Binary;
using System.Text;
using Raft.Actors.Common.Logging;
using Raft.Actors.Common.Telemetry;

namespace Raft.Actors.Protocol.Primitives;

/// <summary>
/// Reads the output of <see cref="WireWriter"/>. On any input, a method either returns a value or throws
/// <see cref="MalformedMessageException"/>, and never allocates more than a small multiple of the input size, whatever
/// lengths or counts the input claims. Returned slices reference the input buffer, which must not be modified afterwards.
/// </summary>
internal ref struct WireReader
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly ReadOnlyMemory<byte> _source;
    private readonly ReadOnlySpan<byte> _bytes;
    private int _position;

    public WireReader(ReadOnlyMemory<byte> source)
    {
        _source = source;
        _bytes = source.Span;
    }

    private WireReader(ReadOnlySpan<byte> bytes) => _bytes = bytes;

    /// <summary>The number of unread bytes.</summary>
    public readonly int Remaining => _bytes.Length - _position;

    /// <summary>The unread bytes, for another decoder. <see cref="Skip"/> then passes what it has consumed.</summary>
    public readonly ReadOnlyMemory<byte> Unread => _source[_position..];

    /// <summary>Verifies the trailing checksum, and returns a reader for the unread bytes before it.</summary>
    public readonly WireReader CheckedBody()
    {
        var end = _bytes.Length - sizeof(uint);
        if (end < _position)
        {
            throw Truncated();
        }

        return BinaryPrimitives.ReadUInt32LittleEndian(_bytes[end..]) == Crc32C.Of(_bytes[..end])
            ? new WireReader(_source[_position..end])
            : throw new MalformedMessageException("checksum mismatch: the data is corrupt");
    }

    /// <summary>
    /// Creates a reader over borrowed memory. It supports only numbers and names, which keep no reference to the buffer.
    /// </summary>
    public static WireReader FromSpan(ReadOnlySpan<byte> bytes) => new(bytes);

    /// <summary>Decodes a string, and refuses invalid UTF-8.</summary>
    public static string ToText(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return StrictUtf8.GetString(bytes);
        }
        catch (DecoderFallbackException exception)
        {
            throw new MalformedMessageException("a string is not valid UTF-8", exception);
        }
    }

    /// <summary>Decodes a server ID; the empty string yields the default value, which means no server.</summary>
    public static ServerId ToServer(ReadOnlySpan<byte> bytes) => bytes.IsEmpty ? default : new ServerId(ToName(bytes));

    public void Skip(int count) => _position += count;

    public byte Byte()
    {
        if (_position >= _bytes.Length)
        {
            throw Truncated();
        }

        return _bytes[_position++];
    }

    public bool Bool() => Byte() switch
    {
        0 => false,
        1 => true,
        var other => throw new MalformedMessageException($"expected a boolean (0 or 1), but found {other}"),
    };

    /// <summary>Reads a one-byte enum value. The enum's values must be contiguous from 0.</summary>
    public byte Choice(byte highest, string description)
    {
        var value = Byte();
        return value <= highest ? value : throw new MalformedMessageException($"{value} is not a valid {description}");
    }

    /// <summary>
    /// Reads an enum value like <see cref="Choice(byte, string)"/>, together with flag bits in the same byte.
    /// </summary>
    public byte Choice(byte highest, byte mask, string description, out byte flags)
    {
        var value = Byte();
        flags = (byte)(value & mask);
        value = (byte)(value & ~mask);
        return value <= highest ? value : throw new MalformedMessageException($"{value} is not a valid {description}");
    }

    public long Index()
    {
        var value = Varint();
        return value <= long.MaxValue ? (long)value : throw new MalformedMessageException("a number is out of range");
    }

    public long Signed()
    {
        var value = Varint();
        return (long)(value >> 1) ^ -(long)(value & 1);
    }

    public int SignedInt()
    {
        var value = Signed();
        return value is >= int.MinValue and <= int.MaxValue
            ? (int)value
            : throw new MalformedMessageException("a number is out of range");
    }

    /// <summary>Reads a non-negative 32-bit integer.</summary>
    public int Int()
    {
        var value = Varint();
        return value <= int.MaxValue ? (int)value : throw new MalformedMessageException("a number is out of range");
    }

    public TimeSpan? Duration() => Bool() ? TimeSpan.FromTicks(Signed()) : null;

    /// <summary>Reads an element count, and rejects one that cannot fit into the remaining bytes.</summary>
    /// <param name="minimumSize">The minimum size of one element in bytes.</param>
    public int Count(int minimumSize)
    {
        var count = Varint();
        return count <= (ulong)(Remaining / minimumSize)
            ? (int)count
            : throw new MalformedMessageException(
                $"a count of {count} elements does not fit into the remaining {Remaining} bytes");
    }

    public ReadOnlyMemory<byte> Bytes()
    {
        var length = Length();
        var start = _position;
        _position += length;
        return _source.Slice(start, length);
    }

    public string Text()
    {
        var length = Length();
        var bytes = _bytes.Slice(_position, length);
        _position += length;
        return ToText(bytes);
    }

    /// <summary>Reads a string of any length for display only: it is truncated and stripped of control characters.</summary>
    public string Excerpt()
    {
        var text = Bytes().Span;
        var shown = text.Length <= 4 * LogText.MaxLength ? text : text[..(4 * LogText.MaxLength)];
        return LogText.Sanitize(Encoding.UTF8.GetString(shown));
    }

    public string? OptionalText() => Bool() ? Text() : null;

    /// <summary>
    /// Reads an optional W3C <c>traceparent</c>. A string of the wrong length is discarded, because no size limit
    /// would otherwise bound the memory that it retains.
    /// </summary>
    public string? TraceParent() =>
        OptionalText() is { Length: Traces.TraceParentLength } traceParent ? traceParent : null;

    /// <summary>Reads a server ID; the empty string yields the default value, which means no server.</summary>
    public ServerId Server() => ToServer(NameBytes());

    /// <summary>Reads a 16-byte group identity, which may be unset.</summary>
    public GroupIdentity Group() => new(new UInt128(Fixed(), Fixed()));

    /// <summary>Reads an 8-byte journal identity, which may be unset.</summary>
    public JournalIdentity Journal() => new(Fixed());

    /// <summary>Reads an 8-byte hash.</summary>
    public ulong Hash() => Fixed();

    /// <summary>
    /// Reads a list of at most <paramref name="maxCount"/> hashes. <paramref name="name"/> describes them in the error message.
    /// </summary>
    public ImmutableArray<ulong> Hashes(int maxCount, string name)
    {
        var count = Count(sizeof(ulong));
        var hashes = count <= maxCount
            ? ImmutableArray.CreateBuilder<ulong>(count)
            : throw new MalformedMessageException($"the message declares {count} {name}; the limit is {maxCount}");
        while (hashes.Count < count)
        {
            hashes.Add(Hash());
        }

        return hashes.MoveToImmutable();
    }

    /// <summary>Reads and validates a group name or server ID; returns the empty string for an unset ID.</summary>
    public string Name() => ToName(NameBytes());

    /// <summary>Reads the raw bytes of a group name or server ID for comparison, without validating its characters.</summary>
    public ReadOnlySpan<byte> NameBytes()
    {
        var length = Length();
        if (length > ServerId.MaxLength)
        {
            throw new MalformedMessageException($"a name is {length} bytes long; the limit is {ServerId.MaxLength}");
        }

        var start = _position;
        _position += length;
        return _bytes.Slice(start, length);
    }

    public EncodedPayload Payload()
    {
        var format = (PayloadFormat)Choice((byte)PayloadFormat.Hyperion, "payload format");
        return new EncodedPayload(format, Bytes());
    }

    /// <summary>Reads a length-prefixed block; see <see cref="WireWriter.BeginBlock"/>.</summary>
    public ReadOnlyMemory<byte> Block()
    {
        if (Remaining < sizeof(int))
        {
            throw Truncated();
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(_bytes[_position..]);
        _position += sizeof(int);
        if (length < 0 || length > Remaining)
        {
            throw Truncated();
        }

        var start = _position;
        _position += length;
        return _source.Slice(start, length);
    }

    /// <summary>Throws if any bytes remain after the last known field.</summary>
    public readonly void End()
    {
        if (Remaining > 0)
        {
            throw new MalformedMessageException($"found {Remaining} unexpected trailing bytes");
        }
    }

    private static MalformedMessageException Truncated() => new("the data is truncated in the middle of a field");

    private static string ToName(ReadOnlySpan<byte> bytes)
    {
        var text = Encoding.Latin1.GetString(bytes);
        return text.Length == 0 || ServerId.IsValid(text)
            ? text
            : throw new MalformedMessageException("a name is too long, or contains invalid characters");
    }

    private ulong Fixed()
    {
        if (Remaining < sizeof(ulong))
        {
            throw Truncated();
        }

        var value = BinaryPrimitives.ReadUInt64LittleEndian(_bytes[_position..]);
        _position += sizeof(ulong);
        return value;
    }

    private int Length()
    {
        var length = Varint();
        return length <= (ulong)Remaining ? (int)length : throw Truncated();
    }

    private ulong Varint()
    {
        ulong value = 0;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = Byte();
            if (shift == 63 && next > 1)
            {
                break;
            }

            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return value;
            }
        }

        throw new MalformedMessageException("a number has more than 64 bits");
    }
}
