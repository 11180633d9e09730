namespace Raft.Actors.Transport.Classic.Frames;

/// <summary>
/// The parts of a frame that contains only one of the library's messages; all are empty for any other frame. The inbound
/// filter extracts them during validation, so the fast path delivers exactly the bytes that were validated.
/// </summary>
internal readonly ref struct PeerFrame
{
    /// <summary>The recipient's actor path.</summary>
    public ReadOnlySpan<byte> Recipient { get; init; }

    /// <summary>The sender's actor path; empty if there is no sender.</summary>
    public ReadOnlySpan<byte> Sender { get; init; }

    public ReadOnlySpan<byte> Manifest { get; init; }

    public ReadOnlySpan<byte> Message { get; init; }
}
