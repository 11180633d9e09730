namespace Raft.Actors.Remoting.Frames;

/// <summary>
/// The parts of a frame that holds a message between servers and nothing else; all are empty for any other frame. The door finds
/// them while it checks the frame, so the shortcut delivers the very bytes that were checked.
/// </summary>
internal readonly ref struct PeerFrame
{
    /// <summary>The path of the actor that gets it.</summary>
    public ReadOnlySpan<byte> Recipient { get; init; }

    /// <summary>The path of the actor that sent it; empty if there is none.</summary>
    public ReadOnlySpan<byte> Sender { get; init; }

    public ReadOnlySpan<byte> Manifest { get; init; }

    public ReadOnlySpan<byte> Message { get; init; }
}
