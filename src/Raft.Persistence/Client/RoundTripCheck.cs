using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Delivery;
using Akka.Persistence;
using Akka.Persistence.Fsm;
using Akka.Serialization;
using Raft.Actors.Serialization.Json;

namespace Raft.Persistence.Client;

/// <summary>
/// Compares an event or a snapshot with what its serializer reads back. Akka's default serializer omits false, 0 and null, so a
/// property with another initial value would be recovered with that value. Thread-safe.
/// </summary>
internal static class RoundTripCheck
{
    private static readonly string? AkkaCompany = CompanyOf(typeof(ActorSystem));
    private static readonly ConcurrentDictionary<Type, bool> AkkaTypes = [];

    /// <summary>Returns the path of the member that changes and what happens to it, or null.</summary>
    /// <param name="written">The event or snapshot.</param>
    /// <param name="read">The result of deserializing it.</param>
    /// <param name="serializer">The serializer.</param>
    /// <param name="isSnapshot">An entity changes a snapshot's objects after recovery, so sharing matters only there.</param>
    public static string? FindChange(object written, object? read, Serializer serializer, bool isSnapshot)
    {
        if (written is byte[] bytes && read is byte[] copy && bytes.AsSpan().SequenceEqual(copy))
        {
            return null;
        }

        // Akka's own payloads hold references and caches that their dedicated serializers drop on purpose.
        if (read is null || serializer is NewtonSoftJsonSerializer || !IsAkkaType(written.GetType()))
        {
            return Compare(written, read, isSnapshot);
        }

        var originals = ApplicationValuesOf(written);
        var copies = ApplicationValuesOf(read);
        return originals.Length == copies.Length
            ? originals.Zip(copies, (original, copy) => Compare(original, copy, isSnapshot)).OfType<string>().FirstOrDefault()
            : $"'{written.GetType()}' has {originals.Length} items, but is read back with {copies.Length}";
    }

    private static string? Compare(object? written, object? read, bool isSnapshot)
    {
        var type = written?.GetType() ?? typeof(object);
        var comparer = new ValueComparer { AssumesConverters = true, IgnoresSharing = !isSnapshot };
        return comparer.Compare(written, read, type) is { } found ? $"'{type}{found.Path}' {found.Change}" : null;
    }

    // A name would not do, because applications use the prefix "Akka." too.
    private static bool IsAkkaType(Type type) => AkkaTypes.GetOrAdd(type, static type => CompanyOf(type) == AkkaCompany);

    private static string? CompanyOf(Type type) => type.Assembly.GetCustomAttribute<AssemblyCompanyAttribute>()?.Company;

    /// <summary>Returns the application's data and messages in one of Akka's payloads.</summary>
    private static object?[] ApplicationValuesOf(object payload)
    {
        return payload switch
        {
            AtLeastOnceDeliverySnapshot snapshot => [.. snapshot.UnconfirmedDeliveries.Select(static one => one.Message)],
            _ when Is(typeof(PersistentFSM.PersistentFSMSnapshot<>)) => [Get(payload, "Data")],
            _ when Is(typeof(DurableProducerQueue.MessageSent<>)) => [Get(Get(payload, "Message")!, "Message")],
            _ when Is(typeof(DurableProducerQueue.State<>)) =>
                [.. ((IEnumerable)Get(payload, "Unconfirmed")!).Cast<object>().SelectMany(ApplicationValuesOf)],
            _ => [],
        };

        bool Is(Type generic) => payload.GetType().HasSameMetadataDefinitionAs(generic);

        static object? Get(object owner, string property) => owner.GetType().GetProperty(property)!.GetValue(owner);
    }
}
