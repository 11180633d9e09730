using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Raft.Actors.Protocol.Wire;

namespace Raft.Actors.Transport.Classic.Frames;

/// <summary>
/// Writes a message in Akka.Remote's Protobuf wire format: frame, container, envelope and payload, each nested in the
/// previous one. Google's writer allocates and copies at every level. This writer avoids that by placing the message last,
/// after a prefix of known length.
/// </summary>
internal static class EnvelopeWriter
{
    /// <summary>The field number of the recipient in the envelope.</summary>
    public const byte Recipient = 1;

    private const byte Sender = 4;
    private const byte SequenceTag = (5 << 3) | 1;
    private const byte SerializerTag = 2 << 3;
    private const byte ManifestTag = (3 << 3) | 2;
    private const byte MessageTag = (1 << 3) | 2;
    private const byte PayloadTag = (2 << 3) | 2;
    private const byte EnvelopeTag = (2 << 3) | 2;
    private const byte ContainerTag = (1 << 3) | 2;
    private const int SequenceSize = 1 + sizeof(ulong);

    /// <summary>Encodes the envelope's sender field.</summary>
    /// <param name="sender">A local or remote actor.</param>
    /// <param name="self">The address of this system.</param>
    public static byte[] EncodeSenderField(IActorRef sender, Address self) => sender.IsNobody() ? [] : EncodeActorField(
        Sender,
        sender.Path.Address.HasGlobalScope
            ? sender.Path.ToSerializationFormat()
            : sender.Path.ToSerializationFormatWithAddress(self));

    /// <summary>Encodes an envelope field that contains an actor path.</summary>
    public static byte[] EncodeActorField(byte number, string path) => EncodeActorField(number, Encoding.UTF8.GetBytes(path));

    /// <summary>Encodes an envelope field that contains an actor path in UTF-8.</summary>
    public static byte[] EncodeActorField(byte number, ReadOnlySpan<byte> text)
    {
        var actor = 1 + VarintSize(text.Length) + text.Length;
        var field = new byte[1 + VarintSize(actor) + actor];
        var offset = WriteTag(field, 0, (byte)((number << 3) | 2), actor);
        offset = WriteTag(field, offset, MessageTag, text.Length);
        text.CopyTo(field.AsSpan(offset));
        return field;
    }

    /// <summary>Encodes the part of a frame between its length prefix and the message.</summary>
    /// <param name="manifest">The message's manifest.</param>
    /// <param name="length">The message's length in bytes.</param>
    /// <param name="recipient">The encoded recipient field.</param>
    /// <param name="sender">The encoded sender field; empty if there is no sender.</param>
    public static byte[] EncodePrefix(string manifest, int length, ReadOnlySpan<byte> recipient, ReadOnlySpan<byte> sender)
    {
        var payload = 1 + VarintSize(RaftMessageSerializer.FixedIdentifier) + FieldSize(manifest.Length) + FieldSize(length);
        var envelope = recipient.Length + sender.Length + SequenceSize + FieldSize(payload);
        var container = FieldSize(envelope);

        var frame = new byte[FieldSize(container) - length];
        var offset = WriteTag(frame, 0, ContainerTag, container);
        offset = WriteTag(frame, offset, EnvelopeTag, envelope);
        recipient.CopyTo(frame.AsSpan(offset));
        offset += recipient.Length;
        sender.CopyTo(frame.AsSpan(offset));
        offset += sender.Length;

        // No sequence number: only system messages have one.
        frame[offset] = SequenceTag;
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(offset + 1), ulong.MaxValue);
        offset = WriteTag(frame, offset + SequenceSize, PayloadTag, payload);
        offset = WriteTag(frame, offset, SerializerTag, RaftMessageSerializer.FixedIdentifier);
        offset = WriteTag(frame, offset, ManifestTag, manifest.Length);
        offset += Encoding.ASCII.GetBytes(manifest, frame.AsSpan(offset));
        WriteTag(frame, offset, MessageTag, length);
        return frame;
    }

    /// <summary>Writes a tag followed by a varint, and returns the next write offset.</summary>
    private static int WriteTag(byte[] frame, int offset, byte tag, int number)
    {
        frame[offset++] = tag;
        for (; number >= 0x80; number >>= 7)
        {
            frame[offset++] = (byte)(number | 0x80);
        }

        frame[offset++] = (byte)number;
        return offset;
    }

    private static int FieldSize(int length) => 1 + VarintSize(length) + length;

    /// <summary>Returns the length of a number's varint encoding in bytes.</summary>
    private static int VarintSize(int number) => (BitOperations.Log2((uint)number | 1) / 7) + 1;
}
