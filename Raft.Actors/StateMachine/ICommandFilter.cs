namespace Raft.Actors.StateMachine;

/// <summary>A state machine of the library, to which an application may send its own commands by mistake.</summary>
internal interface ICommandFilter
{
    /// <summary>
    /// Why a command is not applied, and is answered by <see cref="Protocol.InvalidRequest"/>; null if it is applied. The bytes
    /// alone decide, so that all servers and all copies of the command agree.
    /// </summary>
    string? WhyNot(EncodedPayload command);
}
