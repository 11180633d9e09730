namespace Raft;

/// <summary>Lets a built-in state machine veto the removal of servers, based on its state.</summary>
internal interface IRemovalGuard
{
    /// <summary>
    /// Returns a delegate that gives the reason why a server must not be removed in the current state, or null. The node
    /// calls the delegate on its own thread, so it must capture only immutable data.
    /// </summary>
    Func<ServerId, string?> CreateRemovalCheck();
}
