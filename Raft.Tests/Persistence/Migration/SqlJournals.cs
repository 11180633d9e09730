using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Sql;
using Microsoft.Data.Sqlite;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Migration;

/// <summary>
/// Two real Akka.Persistence.Sql journals with snapshot stores, <see cref="Main"/> and <see cref="Sharding"/>, each in a
/// SQLite file of its own. Neither has a configured read journal.
/// </summary>
internal sealed class SqlJournals : IDisposable
{
    public const string Main = "sql";
    public const string Sharding = "sharding";

    private readonly TemporaryDirectory _directory = new();

    public static ImportSource[] Sources => [ImportSource.Sql(), ImportSource.Sql(JournalOf(Sharding), SnapshotsOf(Sharding))];

    public Config Config => ConfigurationFactory.ParseString(PluginsOf(Main) + PluginsOf(Sharding))
        .WithFallback(SqlPersistence.DefaultConfiguration);

    public static string JournalOf(string name) => $"akka.persistence.journal.{name}";

    public static string SnapshotsOf(string name) => $"akka.persistence.snapshot-store.{name}";

    /// <summary>Writes events with the tag <c>order</c> for each entity, starting at a sequence number.</summary>
    public static Task WriteAsync(ActorSystem system, string name, string[] entities, long first, params object[] events) =>
        AskAsync<WriteMessagesSuccessful>(system, name, replyTo => new WriteMessages(
            [
                .. entities.Select(entity => new AtomicWrite([.. events.Select(
                    (payload, index) => new Persistent(new Tagged(payload, ["order"]), first + index, entity))])),
            ],
            replyTo,
            1));

    public static Task DeleteAsync(ActorSystem system, string name, string entity, long to) =>
        AskAsync<DeleteMessagesSuccess>(system, name, replyTo => new DeleteMessagesTo(entity, to, replyTo));

    public static Task SaveAsync(ActorSystem system, string name, string entity, long number, object state) =>
        Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(SnapshotsOf(name)).Ask<SaveSnapshotSuccess>(
            new SaveSnapshot(new SnapshotMetadata(entity, number, DateTime.UtcNow), state), EntityGroup.WaitTimeout);

    public void Execute(string name, string sql)
    {
        using var database = new SqliteConnection(ConnectionOf(name));
        database.Open();
        using var command = new SqliteCommand(sql, database);
        command.ExecuteNonQuery();
    }

    public void Dispose() => _directory.Dispose();

    private static Task<T> AskAsync<T>(ActorSystem system, string name, Func<IActorRef, object> request) =>
        Akka.Persistence.Persistence.Instance.Apply(system).JournalFor(JournalOf(name))
            .Ask<T>(request, EntityGroup.WaitTimeout, default);

    private string ConnectionOf(string name) => $"Data Source={_directory[$"{name}.db"]};Pooling=False";

    private string PluginsOf(string name)
    {
        var common = $"""
            connection-string = {HoconText.Quote(ConnectionOf(name))}
            provider-name = SQLite.MS
            circuit-breaker.call-timeout = 80s
            """;
        return $$"""
            {{JournalOf(name)}} {
              class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
              {{common}}
            }
            {{SnapshotsOf(name)}} {
              class = "Akka.Persistence.Sql.Snapshot.SqlSnapshotStore, Akka.Persistence.Sql"
              {{common}}
            }

            """;
    }
}
