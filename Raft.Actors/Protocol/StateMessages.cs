namespace Raft.Actors.Protocol;

/// <summary>
/// A follower's answer to a checkpoint that its state on disk does not reach: it wants the leader's state first. It sends one for
/// each piece that it has taken, and repeats it after a silence.
/// </summary>
/// <param name="Header">The term is the follower's.</param>
/// <param name="Stream">The follower's number for this attempt.</param>
/// <param name="Offset">The follower has taken so many bytes of the stream.</param>
/// <param name="IsRepeated">Whether the pieces after those bytes seem lost.</param>
/// <param name="Lineage">The lineage of the follower's state.</param>
/// <param name="Mark">Its state machine's description of that state; empty if it wants the whole state.</param>
internal sealed record StateWanted(
    PeerHeader Header, long Stream, long Offset, bool IsRepeated, Lineage Lineage, ReadOnlyMemory<byte> Mark) : IPeerAnswer
{
    /// <summary>The longest mark.</summary>
    public const int MaxMarkBytes = 1024;

    /// <inheritdoc />
    public IPeerMessage With(PeerHeader header) => this with { Header = header };
}

/// <summary>A piece of the leader's state on disk. Nobody knows the length of the stream before its end.</summary>
/// <param name="Header">The term is the leader's.</param>
/// <param name="Stream">The number that the follower has given its attempt.</param>
/// <param name="Offset">The piece's place in the stream, in bytes.</param>
/// <param name="Bytes">The piece.</param>
/// <param name="Checksum">The CRC-32C of the stream up to the piece's end. So pieces of two views never mix.</param>
/// <param name="IsLast">Whether the stream ends here.</param>
internal sealed record StatePiece(
    PeerHeader Header, long Stream, long Offset, ReadOnlyMemory<byte> Bytes, uint Checksum, bool IsLast) : IPeerMessage
{
    /// <inheritdoc />
    public IPeerMessage With(PeerHeader header) => this with { Header = header };
}

/// <summary>
/// The operators' decisions that a state has seen. Each of them may take applied entries back. So an earlier state leads to a
/// later one only if both have the same lineage.
/// </summary>
/// <param name="Recovery">Rises with each recovery of the group from one server.</param>
/// <param name="LastSkip">The index of the last entry that skips another; 0 if there is none.</param>
internal readonly record struct Lineage(long Recovery, long LastSkip);
