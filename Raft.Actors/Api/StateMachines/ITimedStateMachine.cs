namespace Raft;

/// <summary>
/// An optional interface for a state machine that needs a command at a certain time even if no client sends one, for example
/// to expire a lease.
/// </summary>
internal interface ITimedStateMachine
{
    /// <summary>
    /// The next command to apply when its time is reached, or <see langword="null"/> if none is pending. Read after each
    /// batch of commands.
    /// </summary>
    TimedCommand? Next { get; }

    /// <summary>
    /// Provides an estimate of the current log time, in milliseconds, with which a query can say how much time is left. It
    /// differs between the replicas, so no command may use it.
    /// </summary>
    void UseLogTimeEstimate(Func<long> estimate)
    {
    }
}

/// <summary>
/// A command that the leader appends on the state machine's behalf once it is due. Like any command, it is applied at the
/// same log index on every server.
/// </summary>
/// <param name="LogTime">The <see cref="Raft.Command.LogTime"/> at which the command is due, in milliseconds.</param>
/// <param name="Command">The command: bytes, or an object of a type listed in <c>raft.types</c>.</param>
/// <remarks>
/// The command may be applied more than once. It may also be late, for example while the group has no leader. If applying
/// it leaves <see cref="ITimedStateMachine.Next"/> unchanged, the leader logs a warning, and repeats it once per second.
/// </remarks>
internal sealed record TimedCommand(long LogTime, object Command);
