namespace Raft.Actors.Storage.Files;

/// <summary>The snapshots in a server's directory, in files or in a database.</summary>
internal interface ISnapshotFiles : IDisposable
{
    /// <inheritdoc cref="IJournalFiles.SetUp"/>
    string SetUp(string pluginId, bool sharesThreads);

    /// <summary>Verifies that any existing snapshots are accessible, without creating anything.</summary>
    /// <exception cref="RaftConfigurationException">The snapshots cannot be read.</exception>
    void Check();

    /// <summary>Prepares the snapshot store for writing by a server.</summary>
    /// <exception cref="RaftConfigurationException">The store is not writable.</exception>
    void PrepareForWriting();
}
