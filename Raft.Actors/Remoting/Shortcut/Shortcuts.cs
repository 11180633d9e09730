using System.Collections.Concurrent;

namespace Raft.Actors.Remoting.Shortcut;

/// <summary>
/// The connections over which messages between servers leave past Akka.Remote's own actors. Akka.Remote opens, checks and ends
/// them. A message that goes through its actors crosses three threads on either side and is copied five times; here it is
/// written by its sender and read into the mailbox of the node. The bytes on the wire are the same.
/// </summary>
internal sealed class Shortcuts : IExtension
{
    private readonly ConcurrentDictionary<Address, IShortcut> _open = new();
    private readonly ConcurrentDictionary<string, bool> _groups = new(StringComparer.Ordinal);

    /// <summary>How many groups have used them.</summary>
    public int Groups => _groups.Count;

    /// <summary>Those of an actor system.</summary>
    public static Shortcuts Of(ActorSystem system) => system.WithExtension<Shortcuts, Provider>();

    /// <summary>The same, for a group that is about to use them.</summary>
    public static Shortcuts Of(ActorSystem system, string group)
    {
        var shortcuts = Of(system);
        shortcuts._groups[group] = true;
        return shortcuts;
    }

    /// <summary>The open connection to another system; null: there is none.</summary>
    /// <param name="system">The address of its actors.</param>
    public IShortcut? To(Address system) => _open.GetValueOrDefault(system);

    /// <summary>Akka.Remote has begun to send messages over a connection.</summary>
    public void Opened(IShortcut connection) => _open[connection.System] = connection;

    /// <summary>A connection has ended. Another one to the same system stays.</summary>
    public void Closed(IShortcut connection) =>
        _open.TryRemove(new KeyValuePair<Address, IShortcut>(connection.System, connection));

    private sealed class Provider : ExtensionIdProvider<Shortcuts>
    {
        public override Shortcuts CreateExtension(ExtendedActorSystem system) => new();
    }
}

/// <summary>A connection over which Akka.Remote sends messages to another actor system.</summary>
internal interface IShortcut
{
    /// <summary>The address of the other system's actors.</summary>
    Address System { get; }

    /// <summary>The address of this system's actors, as the other system knows them.</summary>
    Address Self { get; }

    /// <summary>Whether Akka.Remote would send over it now.</summary>
    bool IsOpen { get; }

    /// <summary>Sends a copy of a frame; false: it was not taken, because too much waits or the connection ends.</summary>
    bool Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> message);
}
