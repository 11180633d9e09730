using Raft.Actors.Settings;

namespace Raft.Actors.Storage.Files;

/// <summary>The snapshots in a server's directory, in files or in a database.</summary>
internal interface ISnapshotFiles : IDisposable
{
    /// <inheritdoc cref="IJournalFiles.SetUp"/>
    string SetUp(string pluginId, bool sharesThreads);

    /// <summary>Makes sure that they can be read, if there are any. Nothing is made.</summary>
    /// <exception cref="RaftConfigurationException">They cannot.</exception>
    void Check();

    /// <summary>A server is about to write some.</summary>
    /// <exception cref="RaftConfigurationException">It could not.</exception>
    void Begin();
}
