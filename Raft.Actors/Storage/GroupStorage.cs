using Raft.Actors.Settings;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>The open storage of one group: its lock, and what its two plugins need.</summary>
internal abstract class GroupStorage(string group, ServerId server) : IDisposable
{
    /// <summary>The name of <see cref="StateRoot"/> beside the group's plugins.</summary>
    public const string StateRootKey = "state-root";

    /// <summary>A state on disk goes below this directory, wherever the journal is.</summary>
    public string StateRoot { get; set; } = string.Empty;

    public string Group => group;

    public ServerId Server => server;

    /// <summary>Where the journal is, in words, without a password.</summary>
    public abstract string Place { get; }

    /// <summary>The prefix of this server's persistence ids; two processes must not share it.</summary>
    public string PersistenceId => PersistenceIdOf(group, server);

    internal static string PersistenceIdOf(string group, ServerId server) => $"raft/{group}/{server}";

    /// <summary>
    /// Sets the two plugins up, <see cref="RaftStorage.JournalPlugin"/> and <see cref="RaftStorage.SnapshotPlugin"/>.
    /// </summary>
    /// <param name="sharesThreads">Whether plugins on the library's own files run on the threads of all groups.</param>
    /// <returns>Their settings, as HOCON.</returns>
    public string SetUpPlugins(bool sharesThreads)
    {
        var (journal, snapshots) = (RaftStorage.JournalPlugin(group), RaftStorage.SnapshotPlugin(group));
        return $$"""
            {{RaftStorage.PluginId(group, StateRootKey)}} = {{HoconText.Quote(StateRoot)}}
            {{journal}} {
            {{SetUpJournal(journal, sharesThreads)}}
            }
            {{snapshots}} {
            {{SetUpSnapshots(snapshots, sharesThreads)}}
            }
            """;
    }

    /// <summary>The journal's rows in their order, read one by one and only read.</summary>
    public abstract IEnumerable<JournalRow> ReadJournal();

    /// <summary>A note for the reader on how the storage was opened; null if there is nothing to say.</summary>
    public string? Note { get; protected init; }

    /// <summary>The problem of the journal as a whole, for which a start refuses it; null if nothing was found.</summary>
    public virtual string? Damage() => null;

    /// <summary>The other reasons for which a start would refuse the data. None of them is damage of the journal.</summary>
    public virtual IEnumerable<string> Refusals() => [];

    /// <summary>
    /// From now on the data counts as the original, even if it is a copy: an operator has made it the group's data.
    /// </summary>
    public virtual void AcceptCopy()
    {
    }

    /// <summary>Has the journal kept in another way from now on; every event stays as it is.</summary>
    /// <returns>Whether there was anything to do.</returns>
    /// <exception cref="RaftConfigurationException">That cannot be, or the disk failed.</exception>
    public virtual bool ConvertTo(JournalKind kind) => throw new RaftConfigurationException(
        $"{Place}: only a journal in a server's own directory can be converted, and not one in PostgreSQL");

    /// <inheritdoc />
    public abstract void Dispose();

    /// <summary>Sets the journal plugin up, and returns what stands in its section.</summary>
    protected abstract string SetUpJournal(string pluginId, bool sharesThreads);

    /// <summary>The same of the snapshot store plugin.</summary>
    protected abstract string SetUpSnapshots(string pluginId, bool sharesThreads);
}
