using System.Collections.Concurrent;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>
/// The open connections on which peer messages bypass Akka.Remote's actors (the fast path). Akka.Remote still opens, monitors
/// and closes them. Through its actors, a message crosses three threads on each side and is copied five times; on the fast
/// path, the sender writes it directly and the reader enqueues it in the node's mailbox. The wire format is the same.
/// </summary>
internal sealed class FastPathConnections : IExtension
{
    private readonly ConcurrentDictionary<Address, IFastPathConnection> _open = new();
    private readonly ConcurrentDictionary<Address, IFastPathConnection> _bypasses = new();
    private readonly ConcurrentDictionary<Address, ResultBacklog> _backlogs = new();
    private readonly ConcurrentDictionary<string, bool> _groups = new(StringComparer.Ordinal);

    /// <summary>The number of groups that have used the fast path.</summary>
    public int GroupCount => _groups.Count;

    /// <summary>
    /// Starts to open a bypass to a remote actor system, unless that is under way. Null unless Raft uses separate connections
    /// (<c>raft.remoting.separate-connections</c>).
    /// </summary>
    public Action<Address>? OpenBypass { get; set; }

    /// <summary>Returns an actor system's registry of fast-path connections.</summary>
    public static FastPathConnections Of(ActorSystem system) => system.WithExtension<FastPathConnections, Provider>();

    /// <summary>Returns an actor system's registry of fast-path connections, and records that a group uses it.</summary>
    public static FastPathConnections Of(ActorSystem system, string group)
    {
        var connections = Of(system);
        connections._groups[group] = true;
        return connections;
    }

    /// <summary>Returns the open connection to a remote actor system, or null if there is none.</summary>
    /// <param name="system">The address of the remote actor system.</param>
    public IFastPathConnection? Find(Address system) => _bypasses.GetValueOrDefault(system) ?? _open.GetValueOrDefault(system);

    /// <summary>Returns whether a connection that bypasses Akka.Remote is open to a remote actor system.</summary>
    public bool HasBypass(Address system) => _bypasses.ContainsKey(system);

    /// <summary>Registers a bypass. It takes precedence over the connections that Akka.Remote opens, and loses at once.</summary>
    public void RegisterBypass(IFastPathConnection bypass) => _bypasses[bypass.System] = bypass;

    public void UnregisterBypass(IFastPathConnection bypass) => _bypasses.TryRemove(bypass.System, out _);

    /// <summary>Registers a connection on which Akka.Remote has started sending messages.</summary>
    public void Register(IFastPathConnection connection) => _open[connection.System] = connection;

    /// <summary>Unregisters a closed connection, unless another connection to the same system has replaced it.</summary>
    public void Unregister(IFastPathConnection connection) =>
        _open.TryRemove(new KeyValuePair<Address, IFastPathConnection>(connection.System, connection));

    /// <summary>Returns the results that Akka.Remote has yet to write to a remote actor system; null if it writes none.</summary>
    public ResultBacklog? FindBacklog(Address system) => _backlogs.GetValueOrDefault(system);

    /// <summary>Registers the backlog of the connection on which Akka.Remote writes, which may be a passive one.</summary>
    public void RegisterBacklog(Address system, ResultBacklog backlog) => _backlogs[system] = backlog;

    public void UnregisterBacklog(Address system, ResultBacklog backlog) => _backlogs.TryRemove(new(system, backlog));

    private sealed class Provider : ExtensionIdProvider<FastPathConnections>
    {
        public override FastPathConnections CreateExtension(ExtendedActorSystem system) => new();
    }
}

/// <summary>A connection for sending messages to another actor system.</summary>
internal interface IFastPathConnection
{
    /// <summary>The address of the remote actor system.</summary>
    Address System { get; }

    /// <summary>The address of this actor system, as the remote system sees it.</summary>
    Address Self { get; }

    /// <summary>Whether the connection is currently used for sending.</summary>
    bool IsOpen { get; }

    /// <summary>
    /// Copies a frame into the send queue. Returns false if the queue is full or the connection is closing.
    /// </summary>
    bool Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> message, FrameKind kind);
}
