using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Persistence.Journal;

namespace Raft.Persistence.Client;

/// <summary>Refuses bindings of event adapters with which Akka stores events that an entity does not get back.</summary>
internal static class AdapterBindings
{
    private const string Guide = "(docs/guide/entities.md, Event adapters)";

    /// <summary>Checks a journal plugin's bindings. Akka itself reports unknown names and types.</summary>
    /// <exception cref="RaftConfigurationException">Akka would never call the reading half of a bound adapter.</exception>
    public static void Check(Config? plugin)
    {
        var types = MembersOf(plugin, "event-adapters")
            .ToDictionary(static adapter => adapter.Key, static adapter => Type.GetType(adapter.Value.GetString() ?? ""));
        foreach (var (bound, value) in MembersOf(plugin, "event-adapter-bindings"))
        {
            var names = value.GetString() is { } name ? [name] : value.GetStringList();
            var adapters = names.Select(types.GetValueOrDefault).OfType<Type>().ToList();
            var writer = adapters.Find(static type => Is<IWriteEventAdapter>(type) && !Is<IEventAdapter>(type));
            if (writer is not null && Is<IReadEventAdapter>(writer))
            {
                throw new RaftConfigurationException(
                    $"The event adapter '{writer}' of '{bound}' writes and reads, but is no {nameof(IEventAdapter)}, so Akka "
                    + $"would never let it read. Implement {nameof(IEventAdapter)} {Guide}.");
            }

            if (writer is not null && adapters.Find(Is<IEventAdapter>) is { } ignored)
            {
                throw new RaftConfigurationException(
                    $"'{bound}' is bound to the event adapters '{ignored}' and '{writer}'. Akka ignores an "
                    + $"{nameof(IEventAdapter)} beside a write adapter, so entities would not recover these events. Bind only "
                    + $"'{ignored.Name}', and add the tags in it {Guide}.");
            }
        }
    }

    /// <summary>Checks an event that its adapter has converted. Akka chooses the reading adapter by the stored type.</summary>
    /// <exception cref="RaftPersistenceException">No adapter would convert the event back.</exception>
    public static void CheckConversion(EventAdapters adapters, object original, object adapted, string manifest)
    {
        var stored = adapted is Tagged tagged ? tagged.Payload : adapted;
        if (stored.GetType() == original.GetType())
        {
            return;
        }

        // Akka wraps an adapter that only writes, or that is combined with others, in a type of its own.
        var writer = adapters.Get(original.GetType());
        var reader = adapters.Get(stored.GetType());
        var isRead = reader is not IdentityEventAdapter && reader.GetType().Name != "NoopReadEventAdapter";
        if (!isRead && writer.GetType().Assembly != typeof(IEventAdapter).Assembly
            && writer.FromJournal(stored, manifest).Events.Any(read => read.GetType() != stored.GetType()))
        {
            throw new RaftPersistenceException(
                $"The event adapter '{writer.GetType()}' stores a '{original.GetType()}' as a '{stored.GetType()}', but is not "
                + $"bound to that type, so the entity would not recover the event. Bind the adapter to both types {Guide}.");
        }
    }

    private static bool Is<T>(Type type) => type.IsAssignableTo(typeof(T));

    private static Dictionary<string, HoconValue> MembersOf(Config? plugin, string section) =>
        plugin?.GetConfig(section)?.Root?.GetObject()?.Items ?? [];
}
