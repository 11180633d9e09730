using System.Text;
using Akka.Serialization;
using static Raft.Fuzz.Inputs.AkkaFrame;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

/// <summary>A forged message with an arbitrary serializer ID, manifest and payload.</summary>
public sealed record Forgery(int Serializer, string Manifest, byte[] Bytes)
{
    /// <summary>The configuration that an actor system needs to send forged messages.</summary>
    public static string Hocon { get; } = $$"""
        akka.actor {
          serializers.forger = "{{typeof(Forger).AssemblyQualifiedName}}"
          serialization-bindings { "{{typeof(Forgery).AssemblyQualifiedName}}" = forger }
        }

        """;

    /// <summary>Creates a Newtonsoft.Json payload that names its own type in <c>$type</c>.</summary>
    public static Forgery Json(string type, string members = "") =>
        new(1, string.Empty, Encoding.UTF8.GetBytes($"{{\"$type\":\"{type}\"{members}}}"));

    /// <summary>Encodes the message as the payload field of an Akka.Remote message.</summary>
    public byte[] AsField() => Field(1, Payload(Serializer, Manifest, Bytes));
}

/// <summary>Serializes a <see cref="Forgery"/> under the serializer ID that it specifies.</summary>
public sealed class Forger(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    [ThreadStatic]
    private static int _number;

    /// <summary>
    /// The serializer ID of the message just serialized. Akka.Remote reads it once after each message, so it resets on read
    /// and other callers see the real ID.
    /// </summary>
    public override int Identifier
    {
        get
        {
            var number = _number;
            _number = 0;
            return number == 0 ? 4711 : number;
        }
    }

    public override byte[] ToBinary(object obj)
    {
        _number = ((Forgery)obj).Serializer;
        return ((Forgery)obj).Bytes;
    }

    public override string Manifest(object o) => ((Forgery)o).Manifest;

    public override object FromBinary(byte[] bytes, string manifest) =>
        throw new NotSupportedException("forged messages are never deserialized");
}

/// <summary>Builds Akka.Remote's Protobuf frames by hand, because its own classes for them are not public.</summary>
internal static class ProtobufText
{
    public const ulong Unnumbered = ulong.MaxValue;

    public static byte[] Envelope(
        ReadOnlySpan<byte> payload, string recipient = "akka.tcp://raft@n1:4053/user/raft-kv", ulong sequence = Unnumbered) =>
    [
        .. Field(1, Field(1, recipient)),
        .. Field(2, payload),
        .. Field(4, Field(1, "akka.tcp://raft@n2:4053/user/raft-kv")),
        .. Fixed64(5, sequence),
    ];

    /// <summary>Builds the frame that Akka.Remote writes for one message.</summary>
    public static byte[] Frame(ReadOnlySpan<byte> envelope) => Field(1, Field(2, envelope));

    public static byte[] Frame(int serializer, string manifest, ReadOnlySpan<byte> bytes) =>
        Frame(Envelope(Payload(serializer, manifest, bytes)));

    /// <summary>
    /// Builds an actor selection message. Path element type 1 is the parent, 2 a child by name, and 3 a pattern.
    /// </summary>
    public static byte[] Selection(ReadOnlySpan<byte> payload, params (int Type, string Name)[] path) =>
        [.. Field(1, payload), .. path.SelectMany(static part => Field(2, [.. Varint(1, part.Type), .. Field(2, part.Name)]))];
}
