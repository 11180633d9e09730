namespace Raft;

/// <summary>
/// The members that a typed state machine adds to <see cref="IStateMachine"/> for the library. The test kits' wrapper implements
/// them too, whatever kind of state machine it wraps.
/// </summary>
internal interface ITypedSource
{
    /// <summary>The state machine itself, or the one in the wrapper.</summary>
    IStateMachine Machine { get; }

    ITimerQueue? Timers { get; }

    /// <summary>
    /// Returns the reason why a command must be kept out of the log, or null. The leader calls it on its own thread, so it must
    /// not read the state, and must not throw.
    /// </summary>
    /// <param name="command">A <c>ReadOnlyMemory&lt;byte&gt;</c> if the command was sent as bytes, else the object.</param>
    string? GetRejection(object command);
}
