namespace Raft.Actors.Client;

/// <summary>
/// Tells an actor system's clients where its servers look for their groups. A server that waits to be added knows no members,
/// and may be its client's only contact. Thread-safe.
/// </summary>
internal sealed class DiscoveredContacts : IExtension
{
    private volatile Func<string, IEnumerable<string>> _source = static _ => [];

    public static DiscoveredContacts Of(ActorSystem system) => system.WithExtension<DiscoveredContacts, Provider>();

    /// <summary>Sets the function that returns the addresses for a group's name. It must not block.</summary>
    public void SetSource(Func<string, IEnumerable<string>> source) => _source = source;

    public IEnumerable<string> Find(string group) => _source(group);

    private sealed class Provider : ExtensionIdProvider<DiscoveredContacts>
    {
        public override DiscoveredContacts CreateExtension(ExtendedActorSystem system) => new();
    }
}
