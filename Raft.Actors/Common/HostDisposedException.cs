namespace Raft.Actors.Common;

/// <summary>A state machine cannot be created, because its host is ending. That is no fault of the server.</summary>
internal sealed class HostDisposedException() : OperationCanceledException("its host was disposed");
