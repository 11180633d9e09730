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

    /// <summary>Provides the clock for queries. A command has its own time, and must not use this one.</summary>
    void UseClock(Func<ReplicaTime> clock)
    {
    }
}

/// <summary>The time of a replica between two commands, in milliseconds.</summary>
/// <param name="LogTime">The log time of the last applied entry, which need not be a command.</param>
/// <param name="EstimatedLogTime">That time, plus the time since. It differs between the replicas.</param>
/// <param name="Level">The group's level at that entry.</param>
internal readonly record struct ReplicaTime(long LogTime, long EstimatedLogTime, int Level);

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
internal sealed record TimedCommand(long LogTime, object Command)
{
    /// <summary>How many times the leader appends the command at once, for a backlog that one command cannot clear.</summary>
    public int Repeats { get; init; } = 1;
}
