using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence.Query;

namespace Raft.Persistence;

/// <summary>
/// Warns once if an application whose entities write to Raft opens a read journal of Akka.Persistence.Sql. Its projections would
/// then wait for new events in a database that gets none, without any error.
/// </summary>
internal sealed class SqlQueryWarning : UntypedActor, IWithTimers
{
    /// <summary>The start of the plugin IDs of the read journals that the import and the export open for themselves.</summary>
    public const string OwnPrefix = "raft-import-";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    // Akka has no public list of the read journals, and publishes no event when one starts.
    private static readonly FieldInfo? Journals = Array.Find(
        typeof(PersistenceQuery).GetFields(BindingFlags.Instance | BindingFlags.NonPublic),
        static candidate => candidate.FieldType == typeof(ConcurrentDictionary<string, IReadJournal>));

    public ITimerScheduler Timers { get; set; } = null!;

    public static void Start(ExtendedActorSystem system)
    {
        if (system.Settings.Config.GetString("akka.persistence.journal.plugin") == RaftPersistence.JournalPlugin)
        {
            system.SystemActorOf(Props.Create<SqlQueryWarning>(), "raft-sql-query-warning");
        }
    }

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Interval), nameof(Interval), Interval);

    protected override void OnReceive(object message)
    {
        // Starting the extension would change the application's configuration.
        if (!Context.System.HasExtension<PersistenceQuery>())
        {
            return;
        }

        var journals = Journals?.GetValue(PersistenceQuery.Get(Context.System)) as ConcurrentDictionary<string, IReadJournal>;
        var plugin = (journals ?? []).Where(IsSqlOfApplication).Select(static journal => journal.Key).FirstOrDefault();
        if (plugin is not null)
        {
            Context.GetLogger().Warning(
                "The application opened the SQL read journal {Plugin}, but its default journal is Raft. Queries of that read "
                + "journal see no event that is stored in Raft. If you have imported its events, replace SqlReadJournal with "
                + "RaftReadJournal (docs/guide/entities.md, Import a SQL journal)",
                plugin);
            Context.Stop(Self);
        }
    }

    private static bool IsSqlOfApplication(KeyValuePair<string, IReadJournal> journal) =>
        journal.Value.GetType().Name == "SqlReadJournal" && !journal.Key.StartsWith(OwnPrefix, StringComparison.Ordinal);
}
