using System.Buffers.Binary;

namespace Raft.Actors.Transport.Classic.Frames;

/// <summary>
/// Reads the fields of a Protobuf message in place, without allocating. It is stricter than Google's reader: oversized tags,
/// groups and values that overflow a 32-bit field are treated as malformed, so the two readers can never interpret one
/// message differently.
/// </summary>
internal ref struct ProtobufReader(ReadOnlySpan<byte> message)
{
    private const int VarintType = 0;
    private const int Fixed64Type = 1;
    private const int BytesType = 2;
    private const int Fixed32Type = 5;

    private ReadOnlySpan<byte> _remaining = message;
    private uint _seen;

    /// <summary>The current field's number.</summary>
    public int Field { get; private set; }

    /// <summary>The current field's content if it is length-delimited; otherwise empty.</summary>
    public ReadOnlySpan<byte> Bytes { get; private set; }

    /// <summary>The current field's value if it is numeric; otherwise 0.</summary>
    public ulong Number { get; private set; }

    /// <summary>Whether the message is invalid Protobuf or repeats a singular field.</summary>
    public bool IsMalformed { get; private set; }

    private int WireType { get; set; }

    /// <summary>Advances to the next field. Returns false at the end, or if the message is malformed.</summary>
    public bool Next()
    {
        if (IsMalformed || _remaining.IsEmpty)
        {
            return false;
        }

        if (!TryVarint(out var tag) || tag > uint.MaxValue || tag >> 3 == 0)
        {
            return Fail();
        }

        Field = (int)(tag >> 3);
        WireType = (int)(tag & 7);
        Number = 0;
        Bytes = default;
        return WireType switch
        {
            VarintType => TryVarint(out var number) ? SetValue(number) : Fail(),
            Fixed64Type when _remaining.Length >= 8 => SetValue(BinaryPrimitives.ReadUInt64LittleEndian(Consume(8))),
            Fixed32Type when _remaining.Length >= 4 => SetValue(BinaryPrimitives.ReadUInt32LittleEndian(Consume(4))),
            BytesType => TryVarint(out var length) && length <= (ulong)_remaining.Length
                ? SetValue(Consume((int)length))
                : Fail(),
            _ => Fail(),
        };
    }

    /// <summary>
    /// Reads a singular length-delimited field. A wrong wire type or a duplicate marks the message as malformed.
    /// </summary>
    public ReadOnlySpan<byte> ReadBytes()
    {
        Require(BytesType);
        RequireFirst();
        return Bytes;
    }

    /// <summary>Reads a repeated length-delimited field. A wrong wire type marks the message as malformed.</summary>
    public ReadOnlySpan<byte> ReadRepeatedBytes()
    {
        Require(BytesType);
        return Bytes;
    }

    /// <summary>Reads a singular int32 field. A wrong wire type or a duplicate marks the message as malformed.</summary>
    public int ReadInt32()
    {
        Require(VarintType);
        RequireFirst();
        var number = unchecked((int)Number);
        if (unchecked((ulong)number) != Number)
        {
            Fail();
        }

        return number;
    }

    /// <summary>Reads a singular fixed64 field. A wrong wire type or a duplicate marks the message as malformed.</summary>
    public ulong ReadFixed64()
    {
        Require(Fixed64Type);
        RequireFirst();
        return Number;
    }

    private void Require(int type)
    {
        if (WireType != type)
        {
            Fail();
        }
    }

    // Duplicates are rejected because Google's reader would merge two nested messages, or keep the last of two numbers.
    private void RequireFirst()
    {
        var bit = 1u << Field;
        if ((_seen & bit) != 0)
        {
            Fail();
        }

        _seen |= bit;
    }

    private bool Fail()
    {
        IsMalformed = true;
        _remaining = default;
        return false;
    }

    private bool SetValue(ulong number)
    {
        Number = number;
        return true;
    }

    private bool SetValue(ReadOnlySpan<byte> bytes)
    {
        Bytes = bytes;
        return true;
    }

    private ReadOnlySpan<byte> Consume(int count)
    {
        var bytes = _remaining[..count];
        _remaining = _remaining[count..];
        return bytes;
    }

    private bool TryVarint(out ulong value)
    {
        value = 0;
        for (var i = 0; i < 10 && i < _remaining.Length; i++)
        {
            var next = _remaining[i];
            value |= (ulong)(next & 0x7F) << (7 * i);
            if (next < 0x80)
            {
                _remaining = _remaining[(i + 1)..];
                return i < 9 || next <= 1;
            }
        }

        return false;
    }
}
