using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Raft.Persistence.Migration;

/// <summary>Supplies what the protocol of a journal plugin lacks: the list of its entities, and its read journal.</summary>
internal interface IJournalCatalog
{
    /// <inheritdoc cref="IEntitySource.IsSerial"/>
    bool IsSerial { get; }

    /// <summary>The stored rows; null if the journal can be read only through its plugin.</summary>
    SqlRows? Rows { get; }

    /// <summary>Lists each entity once.</summary>
    IAsyncEnumerable<string> Entities();

    /// <summary>Returns the read journal. The journal plugin must have started.</summary>
    IReadJournal OpenQueries();
}

/// <summary>The catalog of <see cref="ImportSource.Journal"/>: a read journal, and the entities that it does not list.</summary>
internal sealed class QueryCatalog(ActorSystem system, ICurrentPersistenceIdsQuery queries, IReadOnlySet<string> more)
    : IJournalCatalog
{
    public bool IsSerial => false;

    public SqlRows? Rows => null;

    public IAsyncEnumerable<string> Entities() => queries.CurrentPersistenceIds()
        .Where(entity => !more.Contains(entity))
        .RunAsAsyncEnumerable(system.Materializer())
        .Concat(more.ToAsyncEnumerable());

    public IReadJournal OpenQueries() => queries;
}
