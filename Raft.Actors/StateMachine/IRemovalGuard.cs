namespace Raft.Actors.StateMachine;

/// <summary>A state machine of the library whose state says which servers the group must not remove yet.</summary>
internal interface IRemovalGuard
{
    /// <summary>
    /// Returns a check of the current state, which gives the reason against removing a server, or null. The node calls the check
    /// from its own thread, so it must capture only immutable data.
    /// </summary>
    Func<ServerId, string?> CreateRemovalCheck();
}
