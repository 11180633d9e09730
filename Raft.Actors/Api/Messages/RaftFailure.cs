using MessagePack;

namespace Raft;

/// <summary>Indicates whether a command was applied, and so whether it is safe to retry.</summary>
public enum RaftOutcome : byte
{
    /// <summary>The command is committed and applied.</summary>
    Done = 0,

    /// <summary>The command is not in the log and never will be. It is safe to retry.</summary>
    NotDone = 1,

    /// <summary>
    /// The command may have been applied, or may still be. Retrying it without a session may apply it twice.
    /// </summary>
    Unknown = 2,
}

/// <summary>
/// The base type of all failure responses. <see cref="Outcome"/> says whether the request may have taken effect.
/// </summary>
/// <param name="Outcome">Whether the request was applied.</param>
public abstract record RaftFailure([property: IgnoreMember] RaftOutcome Outcome) : IRaftReply
{
    /// <summary>A one-sentence description of the problem and its remedy.</summary>
    public abstract string Message { get; }

    /// <summary>
    /// Whether retrying the same request will always fail, so that the request must change. False if it may succeed later,
    /// for example after an election or when the load drops. See <see cref="Outcome"/> for whether the command was applied.
    /// </summary>
    public virtual bool IsPermanent => false;

    /// <summary>Whether the request was refused only because what it asks for is already so.</summary>
    [Key(3)] internal bool IsRedundant { get; init; }
}
