using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>
/// The catalog of an Akka.Persistence.Sql journal. It lists entities from the tables, because the plugin's read journal omits
/// those without undeleted events, and loads all the others into memory at once.
/// </summary>
internal sealed class SqlCatalog : IJournalCatalog
{
    private readonly ActorSystem _system;
    private readonly SqlPlugin _journal;
    private readonly TimeSpan _timeout;
    private readonly SqlTable[] _tables;

    public SqlCatalog(ActorSystem system, string journal, string? snapshotStore, TimeSpan timeout)
    {
        _system = system;
        _journal = new SqlPlugin(system, journal, "Journal");
        _timeout = timeout;
        List<SqlTable> tables = [new(_journal, SqlRows.JournalRow)];

        // In this mode, the journal also reads the highest sequence numbers that the legacy SQL plugins left after deletions.
        if (_journal.Config.GetBoolean("delete-compatibility-mode"))
        {
            tables.Add(new(_journal, "Journal.Types.JournalMetaData"));
        }

        var store = snapshotStore is null ? null : new SqlPlugin(system, snapshotStore, "Snapshot");
        if (store is not null)
        {
            tables.Add(new(store, SqlRows.SnapshotRowOf(store)));
        }

        _tables = [.. tables];
        Rows = new SqlRows(system, _journal, store);
    }

    public SqlRows Rows { get; }

    // On SQLite, 16 concurrent readers of the plugin were measured to be four times slower than one.
    public bool IsSerial => _journal.Config.GetString("provider-name").Contains("sqlite", StringComparison.OrdinalIgnoreCase);

    public IAsyncEnumerable<string> Entities() => EntitiesAsync();

    /// <summary>
    /// Starts a read journal with the journal's own settings. A second journal rarely has one, and the default read journal
    /// may be bound to the default journal, which is now Raft's.
    /// </summary>
    public IReadJournal OpenQueries()
    {
        var id = $"raft-import-{_journal.Id.Replace('.', '_')}";

        // Both is the mode of a migration to the tag table, during which only the column has the tags of all events.
        var hasTagColumn = !_journal.Config.GetString("tag-write-mode").Equals("TagTable", StringComparison.OrdinalIgnoreCase);
        var timeout = $"{(long)Math.Ceiling(_timeout.TotalMilliseconds)}ms";
        var config = ConfigurationFactory.ParseString($"""
            class = "{SqlPlugin.Library}.Query.SqlReadJournalProvider, {SqlPlugin.Library}"
            {SqlQueryGuard.AllowKey} = on
            plugin-id = {HoconText.Quote(id)}
            write-plugin = {HoconText.Quote(_journal.Id)}
            tag-read-mode = {(hasTagColumn ? "Csv" : "TagTable")}
            query-throttle-timeout = {timeout}
            journal-sequence-retrieval.ask-timeout = {timeout}
            """).WithFallback(_journal.Config);
        _system.Settings.InjectTopLevelFallback(GroupSections.WrapSection(id, config.Root));
        return _system.ReadJournalFor<IReadJournal>(id);
    }

    private async IAsyncEnumerable<string> EntitiesAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        foreach (var (index, table) in _tables.Index())
        {
            string? after = null;
            while (await table.ReadPageAsync(after, cancellationToken).ConfigureAwait(false) is [.., var last] page)
            {
                after = last;
                foreach (var earlier in _tables[..index])
                {
                    page = [.. page.Except(await earlier.FindAsync(page, cancellationToken).ConfigureAwait(false))];
                }

                foreach (var entity in page)
                {
                    yield return entity;
                }
            }
        }
    }
}
