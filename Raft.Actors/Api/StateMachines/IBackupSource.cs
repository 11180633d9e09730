namespace Raft;

/// <summary>A state machine of the library whose backup differs from its snapshot, because it is restored another way.</summary>
internal interface IBackupSource
{
    /// <summary>Takes a point-in-time view for a backup, under the same rules as a snapshot.</summary>
    /// <param name="selection">Which part of the state is wanted, in the state machine's own encoding. Never empty.</param>
    /// <param name="index">The index of the last applied entry.</param>
    /// <param name="logTime">The log time of that entry.</param>
    IStateMachineSnapshot TakeBackup(ReadOnlyMemory<byte> selection, long index, long logTime);
}
