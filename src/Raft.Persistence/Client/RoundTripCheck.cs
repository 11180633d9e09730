using System.Collections.Concurrent;
using Akka.Event;
using Akka.Serialization;
using Raft.Actors.Serialization.Json;

namespace Raft.Persistence.Client;

/// <summary>
/// Verifies that the application's serializer reads events or snapshots back as they were written. Akka's default serializer
/// omits false, 0 and null, so a property with another initial value would be recovered with that value. Thread-safe.
/// </summary>
/// <param name="group">Provides the settings and the metrics.</param>
/// <param name="log">The plugin's log.</param>
/// <param name="isSnapshot">
/// Whether the payloads are snapshots. An entity changes their objects after recovery, so sharing matters only there.
/// </param>
internal sealed class RoundTripCheck(EntityClient group, ILoggingAdapter log, bool isSnapshot)
{
    // Each check doubles the cost of serialization, so production checks only the first payloads of each type.
    private const int MaxChecksPerType = 100;

    private readonly ConcurrentDictionary<Type, int> _checks = [];
    private readonly ConcurrentDictionary<Type, bool> _reported = [];

    private string Kind => isSnapshot ? "snapshot" : "event";

    /// <summary>Counts a payload, and returns whether to verify it.</summary>
    public bool IsDue(Type type)
    {
        // Akka's own payloads hold references and caches that their serializers drop on purpose.
        if (type == typeof(byte[]) || type.Namespace?.StartsWith("Akka.", StringComparison.Ordinal) == true)
        {
            return false;
        }

        var checks = _checks.GetValueOrDefault(type);
        if (checks < MaxChecksPerType)
        {
            _checks[type] = checks + 1;
        }

        return checks < MaxChecksPerType || group.Settings.RejectsChangedPayloads;
    }

    /// <summary>Verifies a payload.</summary>
    /// <param name="payload">The event or snapshot.</param>
    /// <param name="serializer">The serializer that wrote it.</param>
    /// <param name="readBack">Deserializes what was written.</param>
    /// <exception cref="RaftPersistenceException">The payload would change, and the settings ask to reject it.</exception>
    public void Verify(object payload, Serializer serializer, Func<object> readBack)
    {
        var type = payload.GetType();
        if (FindChange(payload, serializer, readBack) is not { } change)
        {
            return;
        }

        group.Metrics.RecordChangedPayload(Kind);
        var reason = $"'{type}{change}. Bind the type to a serializer that keeps it, or remove the member's initial value "
            + $"(docs/guide/entities.md, Serialization); {serializer.GetType().Name} wrote it";
        if (group.Settings.RejectsChangedPayloads)
        {
            throw new RaftPersistenceException($"The {Kind} would not be recovered as it was written: {reason}.");
        }

        if (_reported.TryAdd(type, true))
        {
            log.Error("Stored a payload that will not be recovered as it was written: {Reason}", reason);
        }
    }

    /// <summary>Returns the path of the member that changes and what happens to it, or null.</summary>
    private string? FindChange(object payload, Serializer serializer, Func<object> readBack)
    {
        try
        {
            var read = readBack();

            // An application's serializer may convert an event to its newer type on purpose.
            if (serializer is not NewtonSoftJsonSerializer && read?.GetType() != payload.GetType())
            {
                return null;
            }

            var comparer = new ValueComparer { AssumesConverters = true, IgnoresSharing = !isSnapshot };
            return comparer.Compare(payload, read, payload.GetType()) is { } found ? $"{found.Path}' {found.Change}" : null;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return $"' cannot be read back ({cause.Message})";
        }
    }
}
