namespace Raft.Messages;

/// <summary>How long a server has recently needed for its work. Zero means that there is no recent measurement.</summary>
/// <param name="Write">The time for a journal write.</param>
/// <param name="Command">The time for a command in the state machine.</param>
internal readonly record struct Pace(TimeSpan Write, TimeSpan Command)
{
    private const int Factor = 10;

    // Below these times, a leadership transfer would cost more than it saves.
    private static readonly TimeSpan NotableWrite = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan NotableCommand = TimeSpan.FromMilliseconds(20);

    /// <summary>Returns whether either time is notable, and many times that of another server.</summary>
    public bool IsMuchSlowerThan(Pace other) =>
        (Write >= NotableWrite && Write / Factor > other.Write)
        || (Command >= NotableCommand && Command / Factor > other.Command);
}
