namespace Raft.Actors.Storage.Files;

/// <summary>A journal of any kind in a server's directory.</summary>
internal interface IJournalFiles : IDisposable
{
    /// <summary>The journal's path, for messages.</summary>
    string Location { get; }

    /// <summary>Sets up an Akka.Persistence plugin for the journal.</summary>
    /// <param name="pluginId">The path of the plugin's configuration section.</param>
    /// <param name="sharesThreads">
    /// Whether to use shared threads, because the process has too many groups for dedicated ones.
    /// </param>
    /// <returns>The HOCON body of the section.</returns>
    string SetUp(string pluginId, bool sharesThreads);

    /// <summary>Returns a description of damage to the journal as a whole, or null if none was found.</summary>
    string? FindDamage();

    /// <summary>Prepares the journal for writing by a server.</summary>
    void PrepareForWriting();

    /// <summary>Lazily reads the rows in order, without modifying the journal.</summary>
    IEnumerable<JournalRow> Read();
}
