using Akka;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace Raft.Persistence.Migration;

/// <summary>
/// A projection that is a persistent actor and stores its offset in its own events or snapshots, for
/// <see cref="JournalImport.CarryOverAsync"/>. Events are given and taken in their stored form, without event adapters.
/// </summary>
/// <param name="PersistenceId">The projection's persistence id.</param>
/// <param name="SourceQuery">Creates the projection's query on the source journal, as a current query, such as
/// <c>offset => sql.CurrentEventsByTag("order", offset)</c>.</param>
/// <param name="GetOffset">Returns the offset in one of the projection's events or snapshots; null if it has none.</param>
/// <param name="WithOffset">Takes the newest event or snapshot that has an offset, and the new offset. For an event, it returns
/// a further event that stores the new offset and changes nothing else. For a snapshot, it returns the replacement.</param>
public sealed record StoredProjection(
    string PersistenceId,
    Func<Offset, Source<EventEnvelope, NotUsed>> SourceQuery,
    Func<object, Offset?> GetOffset,
    Func<object, Offset, object> WithOffset);
