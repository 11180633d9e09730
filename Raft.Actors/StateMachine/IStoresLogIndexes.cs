namespace Raft.Actors.StateMachine;

/// <summary>A state machine of the library whose state contains log indexes, which are meaningless in another log.</summary>
internal interface IStoresLogIndexes
{
    /// <summary>Called after a manual restore, so that the state refers to no entry that is yet to be appended.</summary>
    /// <param name="index">The index of the entry that completed the restore.</param>
    /// <param name="version">The group's state machine version at that entry.</param>
    void CapIndexes(long index, int version);
}
