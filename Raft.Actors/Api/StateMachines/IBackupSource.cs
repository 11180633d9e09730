namespace Raft;

/// <summary>A state machine of the library whose backup differs from its snapshot, because it is restored another way.</summary>
internal interface IBackupSource
{
    /// <summary>Takes a point-in-time view for a backup, under the same rules as a snapshot.</summary>
    IStateMachineSnapshot TakeBackup();
}
