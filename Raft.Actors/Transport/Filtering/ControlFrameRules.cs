using Raft.Actors.Transport.Frames;

namespace Raft.Actors.Transport.Filtering;

/// <summary>
/// Validates Akka.Remote's control frames: handshake, connection heartbeat and disassociation. Akka.NET would log a stack
/// trace for each one that it cannot parse.
/// </summary>
internal static class ControlFrameRules
{
    private const int Associate = 1;
    private const int Disassociate = 2;
    private const int Heartbeat = 3;
    private const int ShuttingDown = 4;
    private const int Quarantined = 5;
    private const int MaxNameBytes = 256;

    /// <summary>
    /// Returns whether Akka.NET can parse a control frame, and extracts the sender's claimed address from a handshake.
    /// </summary>
    /// <param name="instruction">The control frame's content.</param>
    /// <param name="host">The sender's host; empty if the frame is not a handshake.</param>
    /// <param name="port">The sender's port; 0 if the frame is not a handshake.</param>
    public static bool TryRead(ReadOnlySpan<byte> instruction, out ReadOnlySpan<byte> host, out int port)
    {
        host = default;
        port = 0;
        var reader = new ProtobufReader(instruction);
        ReadOnlySpan<byte> handshake = default;
        var command = 0;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1:
                    command = reader.ReadInt32();
                    break;
                case 2:
                    handshake = reader.ReadBytes();
                    break;
            }
        }

        return !reader.IsMalformed && command switch
        {
            Associate => TryReadHandshake(handshake, out host, out port),
            Disassociate or Heartbeat or ShuttingDown or Quarantined => true,
            _ => false,
        };
    }

    private static bool TryReadHandshake(ReadOnlySpan<byte> handshake, out ReadOnlySpan<byte> host, out int port)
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

        return TryReadAddress(origin, out host, out port) && !reader.IsMalformed;
    }

    /// <summary>Parses an address, which must contain a system name, host, port and protocol.</summary>
    private static bool TryReadAddress(ReadOnlySpan<byte> origin, out ReadOnlySpan<byte> host, out int port)
    {
        host = default;
        port = 0;
        var reader = new ProtobufReader(origin);
        var names = 0;
        while (reader.Next())
        {
            switch (reader.Field)
            {
                case 1 or 2 or 4:
                    var name = reader.ReadBytes();
                    names += name is { Length: > 0 and <= MaxNameBytes } && IsPrintable(name) ? 1 : 0;
                    host = reader.Field == 2 ? name : host;
                    break;
                case 3:
                    port = reader.ReadInt32();
                    break;
            }
        }

        return !reader.IsMalformed && names == 3 && port is > 0 and <= ushort.MaxValue;
    }

    private static bool IsPrintable(ReadOnlySpan<byte> name) =>
        !name.ContainsAnyInRange((byte)0, (byte)' ') && !name.Contains((byte)0x7F);
}
