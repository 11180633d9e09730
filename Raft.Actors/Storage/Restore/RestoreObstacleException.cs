namespace Raft.Actors.Storage.Restore;

/// <summary>Reports that this server cannot prepare a restore, although the state machine has not rejected it.</summary>
internal sealed class RestoreObstacleException(string reason) : Exception(reason);
