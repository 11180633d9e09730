namespace Raft.Actors.StateMachine;

/// <summary>A state machine of the library, to which an application may send its own commands by mistake.</summary>
internal interface ICommandFilter
{
    /// <summary>
    /// Why a command changes nothing, whatever the state; null for the state machine's own commands. Its client then hears
    /// <see cref="Protocol.InvalidRequest"/>. It is still applied, so that sessions go on as on a server of version 0.1.0.
    /// </summary>
    string? WhyNot(EncodedPayload command);
}
