namespace Raft;

/// <summary>
/// The result with which a built-in state machine rejects a command that an application sent to it by mistake. The client
/// receives <see cref="InvalidRequest"/>.
/// </summary>
internal sealed record CommandRejected(string Reason);
