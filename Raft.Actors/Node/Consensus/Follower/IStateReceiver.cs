namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>What the <see cref="SnapshotInstaller"/> leaves to the services: bringing the leader's state into use.</summary>
internal interface IStateReceiver
{
    /// <summary>Whether the state machine needs the leader's state, whatever the log has.</summary>
    bool IsNeeded { get; }

    /// <summary>Returns why a snapshot cannot repair this replica; null if it can, or if nothing needs a repair.</summary>
    string? GetRejection(SnapshotDescriptor content);

    /// <summary>Returns why the disk has no room for a snapshot; null if it has room.</summary>
    string? CheckDiskSpace(SnapshotDescriptor content);

    /// <summary>Prepares the installation of a fully stored snapshot.</summary>
    /// <returns>Whether the snapshot has the whole state, and so can be installed at once.</returns>
    bool PrepareInstall(StoredSnapshot snapshot, ServerId leader, IActorRef sender);

    /// <summary>Returns whether the state that belongs to a stored snapshot is still being fetched.</summary>
    bool IsFetching(long snapshotNumber);

    /// <summary>Returns whether a chunk of that state has arrived recently.</summary>
    bool HasChunkWithin(TimeSpan time);

    /// <summary>Replaces the state with an installed snapshot.</summary>
    void Load(StoredSnapshot snapshot);
}
