using MessagePack;

namespace Raft.Actors.Protocol;

/// <summary>This server cannot serve its state to a backup.</summary>
/// <param name="Reason">A description of the cause.</param>
internal sealed record SnapshotNotFound(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => Reason;
}

/// <summary>
/// Opens a point-in-time view of one server's state for a backup, without writing a snapshot. The response is an empty first
/// <see cref="ExportChunk"/>, or a <see cref="RaftFailure"/>.
/// </summary>
/// <param name="Export">A random ID that the client chooses.</param>
/// <param name="Group">The identity of the group whose state is wanted.</param>
/// <param name="Verified">
/// The leader's commit index and term. The state must include that entry. Without a leader, it is term 0 and the last index of
/// the survivors' newest log, and the state must include the writes up to there.
/// </param>
/// <param name="IncludesSessions">Whether the sessions precede the snapshot, as in the base of a log archive.</param>
internal sealed record OpenExport(long Export, GroupIdentity Group, LeaderVerified Verified, bool IncludesSessions)
    : IRaftRequest
{
    [IgnoreMember] public bool IsWithoutLeader => Verified.Term == 0;
}

/// <summary>Reads a chunk of an open export. Chunks are numbered from 0, and each can be read only once.</summary>
internal sealed record ReadExport(long Export, long Chunk) : IRaftRequest, Akka.Event.IDeadLetterSuppression
{
    /// <summary>How many requests may be outstanding. Those beyond the last chunk may get no response.</summary>
    public const int Window = 16;
}

/// <summary>One chunk of an export, whose content is framed like a snapshot's.</summary>
/// <param name="Index">The index of the last entry that the state includes.</param>
/// <param name="Version">The state machine version at that entry.</param>
/// <param name="Bytes">The chunk.</param>
/// <param name="Checksum">The CRC-32C of the content up to the end of this chunk.</param>
/// <param name="IsLast">Whether the content ends with this chunk.</param>
internal sealed record ExportChunk(long Index, int Version, ReadOnlyMemory<byte> Bytes, uint Checksum, bool IsLast) : IRaftReply
{
    /// <summary>The state machine's name, as in <see cref="ServerBuild"/>.</summary>
    [Key(5)] public string StateMachine { get; init; } = string.Empty;

    /// <summary>The log time at which the export was opened.</summary>
    [Key(6)] public long LogTime { get; init; }

    /// <summary>The group's level at the state's last entry.</summary>
    [Key(7)] public int Level { get; init; } = GroupLevel.First;
}
