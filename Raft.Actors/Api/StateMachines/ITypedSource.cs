namespace Raft;

/// <summary>
/// What the library needs of a typed state machine beyond <see cref="IStateMachine"/>. The test kits' wrapper implements it too,
/// whatever kind of state machine it wraps.
/// </summary>
internal interface ITypedSource
{
    /// <summary>The state machine itself, or the one in the wrapper.</summary>
    IStateMachine Machine { get; }

    ITimerQueue? Timers { get; }
}
