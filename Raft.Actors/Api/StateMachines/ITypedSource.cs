namespace Raft;

/// <summary>
/// What the library needs of a typed state machine beyond <see cref="IStateMachine"/>. A wrapper, such as a partition, provides
/// the parts that its state machines have, and null for the others.
/// </summary>
internal interface ITypedSource
{
    ITimerQueue? Timers { get; }

    ICommandFilter? Filter { get; }
}
