using Akka.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>The arguments of <see cref="ImportSource.WithProjection"/>.</summary>
internal sealed record StoredProjection(
    string PersistenceId,
    string? Tag,
    Func<string, bool> Handles,
    Func<object, Offset?> GetOffset,
    Func<object, Offset, object> WithOffset);
