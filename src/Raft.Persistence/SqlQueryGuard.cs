using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Persistence.Query;

namespace Raft.Persistence;

/// <summary>
/// Refuses the read journals of Akka.Persistence.Sql in an application whose entities write to Raft. Its projections would wait
/// for new events in a database that gets none, without any error.
/// </summary>
/// <remarks>
/// Akka has no hook for opening a read journal, and an extension cannot override a plugin's class. But <c>ReadJournalFor</c>
/// looks each plugin ID up in a private dictionary, so this class takes the place of that dictionary's comparer.
/// </remarks>
internal sealed class SqlQueryGuard(ActorSystem system) : IEqualityComparer<string>
{
    /// <summary>The key in a read journal's section with which an application says that SQL is the right source.</summary>
    public const string AllowKey = "allow-beside-raft";

    private const string Provider = "Akka.Persistence.Sql.Query.SqlReadJournalProvider";

    private static readonly FieldInfo? Journals = Array.Find(
        typeof(PersistenceQuery).GetFields(BindingFlags.Instance | BindingFlags.NonPublic),
        static candidate => candidate.FieldType == typeof(ConcurrentDictionary<string, IReadJournal>));

    /// <exception cref="RaftConfigurationException">The application has already opened such a read journal.</exception>
    public static void Install(ActorSystem system)
    {
        if (system.Settings.Config.GetString("akka.persistence.journal.plugin") != RaftPersistence.JournalPlugin)
        {
            return;
        }

        var queries = PersistenceQuery.Get(system);
        if (Journals?.GetValue(queries) is ConcurrentDictionary<string, IReadJournal> opened)
        {
            Journals.SetValue(queries, new ConcurrentDictionary<string, IReadJournal>(opened, new SqlQueryGuard(system)));
        }
    }

    public bool Equals(string? x, string? y) => x == y;

    public int GetHashCode(string obj)
    {
        var plugin = system.Settings.Config.GetConfig(obj);
        if (plugin?.GetString("class") is { } type && type.StartsWith(Provider, StringComparison.Ordinal)
            && !plugin.GetBoolean(AllowKey))
        {
            throw new RaftConfigurationException(
                $"The read journal {obj} reads a SQL database, but this application's entities write to Raft, so its queries "
                + "would see no new event. Replace SqlReadJournal with RaftReadJournal. If other writers still use that "
                + $"database, set {obj}.{AllowKey} = on (docs/guide/sql-journals.md, Import a SQL journal).");
        }

        return obj.GetHashCode(StringComparison.Ordinal);
    }
}
