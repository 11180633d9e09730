namespace Raft.Messages;

/// <summary>
/// Skips a low-level state machine's committed command on which every replica throws. This is an operator's last resort. The
/// leader records the skip in the log, and every server omits the command, also after restarts.
/// </summary>
/// <param name="Index">The index of the entry, as shown in the status and in log messages.</param>
/// <param name="Term">The term of the entry.</param>
/// <remarks>
/// The response is <see cref="EntrySkipped"/> once the skip is committed, or a <see cref="RaftFailure"/>, usually
/// <see cref="SkipRefused"/>. The request is safe to retry.
/// <para>The leader accepts it only if its own state machine and those of all other voters throw at exactly this entry, no
/// server has applied the entry, and every server has announced that it supports skip entries.</para>
/// </remarks>
public sealed record SkipEntry(long Index, long Term) : GroupBoundRequest;

/// <summary>
/// The response to a successful <see cref="SkipEntry"/>. The skip is committed, and no server will apply the entry.
/// </summary>
/// <param name="Index">The index of the skipped entry.</param>
/// <param name="Term">The term of the skipped entry.</param>
/// <param name="At">The index of the entry that records the skip.</param>
public sealed record EntrySkipped(long Index, long Term, long At) : IRaftReply;

/// <summary>The failure returned when the leader rejects a <see cref="SkipEntry"/> request.</summary>
/// <param name="Reason">The reason for the rejection.</param>
public sealed record SkipRefused(string Reason) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override string Message => $"the entry was not skipped: {Reason}";
}

/// <summary>
/// The failure returned for a command that an operator skipped because no state machine could apply it. The command had no
/// effect and never will.
/// </summary>
/// <param name="Index">The log index of the command.</param>
public sealed record CommandSkipped(long Index) : RaftFailure(RaftOutcome.NotDone)
{
    /// <inheritdoc />
    public override bool IsPermanent => true;

    /// <inheritdoc />
    public override string Message =>
        $"the command at index {Index} was not applied: it made the state machines throw, and an operator skipped it. Do not "
        + "retry it";
}
