using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Raft.Actors.Serialization;

namespace Raft.Actors.Remoting.Frames;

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
    public static byte[] SenderField(IActorRef sender, Address self) => sender.IsNobody() ? [] : FieldOf(
        Sender,
        sender.Path.Address.HasGlobalScope
            ? sender.Path.ToSerializationFormat()
            : sender.Path.ToSerializationFormatWithAddress(self));

    /// <summary>Encodes an envelope field that contains an actor path.</summary>
    public static byte[] FieldOf(byte number, string path)
    {
        var text = Encoding.UTF8.GetBytes(path);
        var actor = 1 + SizeOf(text.Length) + text.Length;
        var field = new byte[1 + SizeOf(actor) + actor];
        var at = Begin(field, 0, (byte)((number << 3) | 2), actor);
        at = Begin(field, at, MessageTag, text.Length);
        text.CopyTo(field, at);
        return field;
    }

    /// <summary>Encodes the part of a frame between its length prefix and the message.</summary>
    /// <param name="manifest">The message's manifest.</param>
    /// <param name="length">The message's length in bytes.</param>
    /// <param name="recipient">The encoded recipient field.</param>
    /// <param name="sender">The encoded sender field; empty if there is no sender.</param>
    public static byte[] Head(string manifest, int length, ReadOnlySpan<byte> recipient, ReadOnlySpan<byte> sender)
    {
        var payload = 1 + SizeOf(RaftMessageSerializer.FixedIdentifier) + FieldSize(manifest.Length) + FieldSize(length);
        var envelope = recipient.Length + sender.Length + SequenceSize + FieldSize(payload);
        var container = FieldSize(envelope);

        var frame = new byte[FieldSize(container) - length];
        var at = Begin(frame, 0, ContainerTag, container);
        at = Begin(frame, at, EnvelopeTag, envelope);
        recipient.CopyTo(frame.AsSpan(at));
        at += recipient.Length;
        sender.CopyTo(frame.AsSpan(at));
        at += sender.Length;

        // No sequence number: only system messages have one.
        frame[at] = SequenceTag;
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(at + 1), ulong.MaxValue);
        at = Begin(frame, at + SequenceSize, PayloadTag, payload);
        at = Begin(frame, at, SerializerTag, RaftMessageSerializer.FixedIdentifier);
        at = Begin(frame, at, ManifestTag, manifest.Length);
        at += Encoding.ASCII.GetBytes(manifest, frame.AsSpan(at));
        Begin(frame, at, MessageTag, length);
        return frame;
    }

    /// <summary>Writes a tag followed by a varint, and returns the next write offset.</summary>
    private static int Begin(byte[] frame, int at, byte tag, int number)
    {
        frame[at++] = tag;
        for (; number >= 0x80; number >>= 7)
        {
            frame[at++] = (byte)(number | 0x80);
        }

        frame[at++] = (byte)number;
        return at;
    }

    private static int FieldSize(int length) => 1 + SizeOf(length) + length;

    /// <summary>Returns the length of a number's varint encoding in bytes.</summary>
    private static int SizeOf(int number) => (BitOperations.Log2((uint)number | 1) / 7) + 1;
}
