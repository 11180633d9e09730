namespace Raft.Actors.StateMachine;

/// <summary>Lets a built-in state machine reject commands that an application sent to it by mistake.</summary>
internal interface ICommandFilter
{
    /// <summary>
    /// Returns the reason why a command is a no-op in any state, or null if the command is meant for this state machine. The
    /// client of a rejected command receives <see cref="Protocol.InvalidRequest"/>. The command is still applied, so that the
    /// session table stays identical to that of servers running version 0.1.0.
    /// </summary>
    string? GetRejectionReason(EncodedPayload command);
}
