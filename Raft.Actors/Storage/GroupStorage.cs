using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>The open storage of one group: its lock, and the resources of its journal and snapshot plugins.</summary>
internal abstract class GroupStorage(string group, ServerId server) : IDisposable
{
    /// <summary>The configuration key of <see cref="StateRoot"/>, next to the group's plugin sections.</summary>
    public const string StateRootKey = "state-root";

    /// <summary>The configuration key of <see cref="UsesDatabase"/>, next to the group's plugin sections.</summary>
    public const string UsesDatabaseKey = "uses-database";

    /// <summary>The configuration key of <see cref="Sharers"/>, next to the group's plugin sections.</summary>
    public const string SharersKey = "sharers";

    /// <summary>The root directory for a durable state machine's data, regardless of where the journal is stored.</summary>
    public string StateRoot { get; set; } = string.Empty;

    /// <summary>Whether the journal or the snapshots are in SQLite or PostgreSQL.</summary>
    public virtual bool UsesDatabase => true;

    /// <summary>The group's other servers that had opened their journals in the same tables when this one was opened.</summary>
    public IReadOnlyList<string> Sharers { get; protected init; } = [];

    public string Group => group;

    public ServerId Server => server;

    /// <summary>A human-readable location of the journal. It never contains a password.</summary>
    public abstract string Location { get; }

    /// <summary>The prefix of this server's persistence ids; two processes must not share it.</summary>
    public string PersistenceId => PersistenceIdOf(group, server);

    internal static string PersistenceIdOf(string group, ServerId server) => $"raft/{group}/{server}";

    /// <summary>
    /// Sets up the plugins <see cref="RaftStorage.JournalPlugin"/> and <see cref="RaftStorage.SnapshotPlugin"/>.
    /// </summary>
    /// <param name="sharesThreads">Whether the file-based plugins run on threads shared by all groups.</param>
    /// <returns>The plugins' configuration, as HOCON.</returns>
    public string SetUpPlugins(bool sharesThreads)
    {
        var journal = RaftStorage.JournalPlugin(group);
        var snapshots = RaftStorage.SnapshotPlugin(group);
        return $$"""
            {{RaftStorage.PluginId(group, StateRootKey)}} = {{HoconText.Quote(StateRoot)}}
            {{RaftStorage.PluginId(group, UsesDatabaseKey)}} = {{(UsesDatabase ? "on" : "off")}}
            {{RaftStorage.PluginId(group, SharersKey)}} = [{{string.Join(", ", Sharers.Select(HoconText.Quote))}}]
            {{journal}} {
            {{SetUpJournal(journal, sharesThreads)}}
            }
            {{snapshots}} {
            {{SetUpSnapshots(snapshots, sharesThreads)}}
            }
            """;
    }

    /// <summary>Lazily reads the journal's rows in order, without modifying the journal.</summary>
    public abstract IEnumerable<JournalRow> ReadJournal();

    /// <summary>Whether <see cref="ReadChunk"/> is supported.</summary>
    public virtual bool CanReadChunks => false;

    /// <summary>Reads the bytes of a snapshot's chunk, without an actor system.</summary>
    /// <exception cref="NotSupportedException">The snapshots are in a database.</exception>
    public virtual ReadOnlyMemory<byte> ReadChunk(long sequenceNr) =>
        throw new NotSupportedException("a snapshot in a database cannot be read offline");

    /// <summary>A warning for the operator about how the storage was opened, or null if there is none.</summary>
    public string? Note { get; protected init; }

    /// <summary>Returns a description of journal damage that would prevent startup, or null if none was found.</summary>
    public virtual string? FindDamage() => null;

    /// <summary>Returns the reasons, other than journal damage, for which startup would reject the data.</summary>
    public virtual IEnumerable<string> GetStartupErrors() => [];

    /// <summary>
    /// Accepts a copied data directory as the original, so that startup no longer refuses it. Called when an operator has
    /// deliberately made the copy the group's data.
    /// </summary>
    public virtual void AcceptCopy()
    {
    }

    /// <summary>Reports each loss of the lock, on any thread. Only a lock on a database server can be lost.</summary>
    public virtual void WatchLock(Action<JournalLockLost> onLost)
    {
    }

    /// <inheritdoc />
    public abstract void Dispose();

    /// <summary>Sets up the journal plugin and returns the HOCON body of its section.</summary>
    protected abstract string SetUpJournal(string pluginId, bool sharesThreads);

    /// <summary>Sets up the snapshot store plugin and returns the HOCON body of its section.</summary>
    protected abstract string SetUpSnapshots(string pluginId, bool sharesThreads);
}
