using Google.Protobuf;

namespace Raft.Actors.Transport.Classic.Frames;

/// <summary>The commands of Akka.Remote's control frames, with their numbers on the wire.</summary>
internal enum ControlCommand
{
    None = 0,
    Associate = 1,
    Disassociate = 2,
    Heartbeat = 3,
    ShuttingDown = 4,
    Quarantined = 5,
}

/// <summary>The parts of a control frame. Only a handshake has the sender's claimed address.</summary>
internal readonly ref struct ControlFrame
{
    /// <summary>The number of the frame's field that holds a control frame's content.</summary>
    public const int Field = 2;

    public static ByteString Heartbeat { get; } = Encode((Field, Encode((1, (int)ControlCommand.Heartbeat))));

    public ControlCommand Command { get; init; }

    public ReadOnlySpan<byte> System { get; init; }

    public ReadOnlySpan<byte> Host { get; init; }

    public int Port { get; init; }

    public bool IsBypassHandshake => Command == ControlCommand.Heartbeat && !Host.IsEmpty;

    /// <summary>
    /// Encodes the handshake of a connection that bypasses a quarantine. It is a heartbeat with the sender's address, so that
    /// a peer with Akka.NET's own transport closes the connection quietly, and does not take it for a restart of the sender.
    /// </summary>
    public static ByteString EncodeBypassHandshake(Address self)
    {
        var origin = Encode((1, self.System), (2, self.Host!), (3, self.Port!.Value), (4, self.Protocol));
        var handshake = Encode((1, origin));
        return Encode((Field, Encode((1, (int)ControlCommand.Heartbeat), (2, handshake))));
    }

    private static ByteString Encode(params (int Number, object Value)[] fields)
    {
        using var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes);
        foreach (var (number, value) in fields)
        {
            if (value is int integer)
            {
                output.WriteTag(number, WireFormat.WireType.Varint);
                output.WriteInt32(integer);
            }
            else
            {
                output.WriteTag(number, WireFormat.WireType.LengthDelimited);
                output.WriteBytes(value as ByteString ?? ByteString.CopyFromUtf8((string)value));
            }
        }

        output.Flush();
        return ByteString.CopyFrom(bytes.ToArray());
    }
}
