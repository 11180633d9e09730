namespace Raft.Actors.StateMachine;

/// <summary>A state machine of the library whose state contains log indexes, which are meaningless in another log.</summary>
internal interface IStoresLogIndexes
{
    /// <summary>Caps the stored indexes after a manual restore, so that none refers to a future entry.</summary>
    /// <param name="index">The index of the entry that completed the restore.</param>
    /// <param name="version">The group's state machine version at that entry.</param>
    void CapIndexes(long index, int version);
}
