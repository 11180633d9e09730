using Akka;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;

namespace Raft.Persistence.Migration;

/// <summary>
/// Describes, for <see cref="JournalImport.CarryOverAsync"/>, a projection that is a persistent actor and stores its offset
/// in its own events or snapshots. The delegates receive and return events in their stored form; event adapters are not
/// applied.
/// </summary>
/// <param name="PersistenceId">The projection's persistence ID.</param>
/// <param name="SourceQuery">
/// Creates the projection's query on the source journal from a given offset. It must be a current (finite) query, such as
/// <c>offset => sql.CurrentEventsByTag("order", offset)</c>.
/// </param>
/// <param name="GetOffset">
/// Returns the offset stored in one of the projection's events or snapshots, or <see langword="null"/> if it contains none.
/// </param>
/// <param name="WithOffset">
/// Receives the newest event or snapshot that contains an offset, and the new offset. For an event, returns an additional
/// event that stores the new offset and changes nothing else. For a snapshot, returns the replacement snapshot.
/// </param>
public sealed record StoredProjection(
    string PersistenceId,
    Func<Offset, Source<EventEnvelope, NotUsed>> SourceQuery,
    Func<object, Offset?> GetOffset,
    Func<object, Offset, object> WithOffset);
