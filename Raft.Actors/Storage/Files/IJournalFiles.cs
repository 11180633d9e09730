namespace Raft.Actors.Storage.Files;

/// <summary>The journal in a server's directory, whatever kind it is.</summary>
internal interface IJournalFiles : IDisposable
{
    /// <summary>Where it is.</summary>
    string Place { get; }

    /// <summary>Prepares a plugin of Akka.Persistence for it.</summary>
    /// <param name="pluginId">The path of the plugin's section.</param>
    /// <param name="sharesThreads">Whether the process has too many groups for threads of their own.</param>
    /// <returns>The section's settings.</returns>
    string SetUp(string pluginId, bool sharesThreads);

    /// <summary>The problem of the journal as a whole; null if nothing was found.</summary>
    string? Damage();

    /// <summary>A server is about to write to it.</summary>
    void Begin();

    /// <summary>The last event, deleted or not; 0 if there was none.</summary>
    long LastSequenceNr();

    /// <summary>Its rows in their order, read one by one and only read.</summary>
    IEnumerable<JournalRow> Read();

    /// <summary>Makes it from another journal's rows, in an empty directory. The caller syncs the files.</summary>
    /// <param name="deletedTo">The last event that was deleted; 0 if there is none.</param>
    /// <param name="rows">The events after it.</param>
    void Write(long deletedTo, IEnumerable<JournalRow> rows);
}
