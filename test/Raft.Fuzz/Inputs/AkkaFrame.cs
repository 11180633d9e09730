using System.Buffers.Binary;
using System.Text;

namespace Raft.Fuzz.Inputs;

/// <summary>Builds Akka.Remote frames by hand, as an attacker would, without using Akka.Remote.</summary>
internal static class AkkaFrame
{
    private const int VarintWireType = 0;
    private const int Fixed64WireType = 1;
    private const int LengthDelimitedWireType = 2;
    private const int SelectChildByName = 2;
    private const ulong NoSequenceNumber = ulong.MaxValue;

    /// <summary>Encodes a length-delimited Protobuf field.</summary>
    public static byte[] Field(int number, ReadOnlySpan<byte> content) =>
        [.. EncodeVarint((ulong)(number << 3) | LengthDelimitedWireType), .. EncodeVarint((ulong)content.Length), .. content];

    /// <summary>Encodes a string field.</summary>
    public static byte[] Field(int number, string text) => Field(number, Encoding.UTF8.GetBytes(text));

    /// <summary>Encodes a varint field.</summary>
    public static byte[] Varint(int number, long value) =>
        [.. EncodeVarint((ulong)(number << 3) | VarintWireType), .. EncodeVarint(unchecked((ulong)value))];

    /// <summary>Encodes a fixed64 field.</summary>
    public static byte[] Fixed64(int number, ulong value)
    {
        var bytes = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, value);
        return [.. EncodeVarint((ulong)(number << 3) | Fixed64WireType), .. bytes];
    }

    /// <summary>Encodes a serialized payload: its bytes, serializer ID and manifest.</summary>
    public static byte[] Payload(int serializer, string manifest, ReadOnlySpan<byte> bytes) =>
        [.. Field(1, bytes), .. Varint(2, serializer), .. Field(3, manifest)];

    /// <summary>Encodes a message from one actor to another.</summary>
    public static byte[] Message(
        string recipient, string sender, ReadOnlySpan<byte> payload, ulong sequence = NoSequenceNumber) => Field(
        1,
        Field(
            2, [.. Field(1, Field(1, recipient)), .. Field(2, payload), .. Field(4, Field(1, sender)), .. Fixed64(5, sequence)]));

    /// <summary>Encodes a message to an actor selection with the given path elements.</summary>
    public static byte[] Selection(ReadOnlySpan<byte> payload, params string[] path) =>
        [.. Field(1, payload), .. path.SelectMany(static name => Field(2, [.. Varint(1, SelectChildByName), .. Field(2, name)]))];

    /// <summary>Encodes the handshake that opens an association.</summary>
    public static byte[] Associate(string system, string host, int port, ulong uid) => Field(
        2,
        [
            .. Varint(1, 1),
            .. Field(
                2,
                [.. Field(1, [.. Field(1, system), .. Field(2, host), .. Varint(3, port), .. Field(4, "tcp")]), .. Fixed64(
                    2,
                    uid)]),
        ]);

    /// <summary>Prefixes a frame with its length for TCP, in DotNetty's default byte order (little-endian).</summary>
    public static byte[] WithLength(ReadOnlySpan<byte> frame)
    {
        var length = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(length, frame.Length);
        return [.. length, .. frame];
    }

    private static byte[] EncodeVarint(ulong value)
    {
        var bytes = new List<byte>();
        for (; value >= 0x80; value >>= 7)
        {
            bytes.Add((byte)(value | 0x80));
        }

        bytes.Add((byte)value);
        return [.. bytes];
    }
}
