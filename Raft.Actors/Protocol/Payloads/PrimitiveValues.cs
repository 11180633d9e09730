using System.Buffers.Binary;
using System.Text;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>
/// Serializes numbers, strings and booleans used as commands, queries and results: a type tag byte followed by the value.
/// </summary>
internal static class PrimitiveValues
{
    private const byte Long = 2;
    private const byte Bool = 6;
    private const byte Text = 7;
    private const byte Int = 8;
    private const byte Double = 13;

    // A short string stores its length plus one in a single byte. A longer one stores this marker and a four-byte length.
    // Zero is reserved for null.
    private const byte LongStringMarker = 255;

    /// <summary>Serializes a value; returns null if its type is not supported.</summary>
    /// <param name="value">The value.</param>
    /// <param name="maxBytes">The maximum serialized size in bytes.</param>
    /// <exception cref="PayloadException">The value is too large.</exception>
    public static byte[]? Write(object value, int maxBytes)
    {
        var bytes = value switch
        {
            string text => Write(text, maxBytes),
            long number => Fixed(Long, sizeof(long), BitConverter.GetBytes(number)),
            int number => Fixed(Int, sizeof(int), BitConverter.GetBytes(number)),
            double number => Fixed(Double, sizeof(double), BitConverter.GetBytes(number)),
            bool isTrue => Fixed(Bool, 1, BitConverter.GetBytes(isTrue)),
            _ => null,
        };
        return bytes is null || bytes.Length <= maxBytes ? bytes : throw new PayloadException(bytes.Length, maxBytes);
    }

    /// <summary>Deserializes a value.</summary>
    /// <exception cref="PayloadException">The data is malformed.</exception>
    public static object Read(ReadOnlySpan<byte> bytes)
    {
        var kind = bytes.IsEmpty ? default : bytes[0];
        long length = kind switch
        {
            Text => StringOffset(bytes) + StringLength(bytes),
            Long => 1 + sizeof(long),
            Int => 1 + sizeof(int),
            Double => 1 + sizeof(double),
            Bool => 2,
            _ => throw new PayloadException($"unknown type tag {kind} for a primitive value"),
        };
        if (length != bytes.Length)
        {
            throw new PayloadException($"a primitive value requires {length} bytes, but the payload has {bytes.Length}");
        }

        return kind switch
        {
            Text => Encoding.UTF8.GetString(bytes[StringOffset(bytes)..]),
            Long => BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]),
            Int => BinaryPrimitives.ReadInt32LittleEndian(bytes[1..]),
            Double => BinaryPrimitives.ReadDoubleLittleEndian(bytes[1..]),
            _ => bytes[1] != 0,
        };
    }

    private static byte[] Fixed(byte kind, int size, byte[] value)
    {
        var bytes = new byte[1 + size];
        bytes[0] = kind;
        value.CopyTo(bytes, 1);
        return bytes;
    }

    private static byte[] Write(string text, int maxBytes)
    {
        var length = Encoding.UTF8.GetByteCount(text);
        var offset = length + 1 < LongStringMarker ? 2 : 2 + sizeof(int);
        if (offset + (long)length > maxBytes)
        {
            throw new PayloadException(offset + (long)length, maxBytes);
        }

        var bytes = new byte[offset + length];
        bytes[0] = Text;
        if (offset == 2)
        {
            bytes[1] = (byte)(length + 1);
        }
        else
        {
            bytes[1] = LongStringMarker;
            BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(2), length);
        }

        Encoding.UTF8.GetBytes(text, bytes.AsSpan(offset));
        return bytes;
    }

    private static int StringOffset(ReadOnlySpan<byte> bytes) =>
        bytes.Length > 1 && bytes[1] == LongStringMarker ? 2 + sizeof(int) : 2;

    private static long StringLength(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < StringOffset(bytes))
        {
            return 0;
        }

        var length = bytes[1] == LongStringMarker ? BinaryPrimitives.ReadInt32LittleEndian(bytes[2..]) : bytes[1] - 1L;
        return length >= 0 ? length : throw new PayloadException($"invalid string length {length}");
    }
}
