using Raft.Actors.Transport.Classic.Frames;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>
/// Validates Akka.Remote's control frames: handshake, connection heartbeat and disassociation. Akka.NET would log a stack
/// trace for each one that it cannot parse.
/// </summary>
internal static class ControlFrameRules
{
    private const int MaxNameBytes = 256;

    /// <summary>Returns the parts of a whole frame. Its command is None unless it is a valid control frame.</summary>
    public static ControlFrame ReadFrame(ReadOnlySpan<byte> frame)
    {
        var reader = new ProtobufReader(frame);
        var isControl = reader.Next() && reader.Field == ControlFrame.Field;
        return isControl && TryRead(reader.ReadBytes(), out var parts) ? parts : default;
    }

    /// <summary>Returns whether Akka.NET can parse a control frame's content, and extracts its parts.</summary>
    public static bool TryRead(ReadOnlySpan<byte> instruction, out ControlFrame parts)
    {
        var reader = new ProtobufReader(instruction);
        ReadOnlySpan<byte> handshake = default;
        var command = ControlCommand.None;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    command = (ControlCommand)reader.ReadInt32();
                    break;
                case 2:
                    handshake = reader.ReadBytes();
                    break;
            }
        }

        parts = new ControlFrame { Command = command };
        return !reader.IsMalformed && command switch
        {
            ControlCommand.Associate => TryReadHandshake(handshake, ref parts),
            ControlCommand.Heartbeat => handshake.IsEmpty || TryReadHandshake(handshake, ref parts),
            ControlCommand.Disassociate or ControlCommand.ShuttingDown or ControlCommand.Quarantined => true,
            _ => false,
        };
    }

    private static bool TryReadHandshake(ReadOnlySpan<byte> handshake, ref ControlFrame parts)
    {
        var reader = new ProtobufReader(handshake);
        ReadOnlySpan<byte> origin = default;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    origin = reader.ReadBytes();
                    break;
                case 2:
                    _ = reader.ReadFixed64();
                    break;
            }
        }

        return TryReadAddress(origin, ref parts) && !reader.IsMalformed;
    }

    /// <summary>Parses an address, which must contain a system name, host, port and protocol.</summary>
    private static bool TryReadAddress(ReadOnlySpan<byte> origin, ref ControlFrame parts)
    {
        ReadOnlySpan<byte> system = default, host = default;
        var port = 0;
        var reader = new ProtobufReader(origin);
        var names = 0;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1 or 2 or 4:
                    var name = reader.ReadBytes();
                    names += name is { Length: > 0 and <= MaxNameBytes } && IsPrintable(name) ? 1 : 0;
                    system = reader.Field == 1 ? name : system;
                    host = reader.Field == 2 ? name : host;
                    break;
                case 3:
                    port = reader.ReadInt32();
                    break;
            }
        }

        parts = parts with { System = system, Host = host, Port = port };
        return !reader.IsMalformed && names == 3 && port is > 0 and <= ushort.MaxValue;
    }

    private static bool IsPrintable(ReadOnlySpan<byte> name) =>
        !name.ContainsAnyInRange((byte)0, (byte)' ') && !name.Contains((byte)0x7F);
}
