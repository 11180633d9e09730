using System.Net.Sockets;

namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// Tracks inbound connections to which Akka.Remote has not yet responded, including those in a TLS handshake. When the limit
/// is reached, the oldest is evicted, so idle or misbehaving peers cannot lock others out.
/// </summary>
internal sealed class PendingConnections
{
    /// <summary>The maximum number of pending connections.</summary>
    public const int MaxCount = 1000;

    private readonly Lock _gate = new();
    private readonly LinkedList<Socket> _order = [];
    private readonly Dictionary<Socket, LinkedListNode<Socket>> _nodes =
        new(ReferenceEqualityComparer.Instance);

    /// <summary>Adds a connection. Returns the connection that was evicted to make room, or null.</summary>
    public Socket? Add(Socket connection)
    {
        lock (_gate)
        {
            _nodes[connection] = _order.AddLast(connection);
            if (_order.Count <= MaxCount)
            {
                return null;
            }

            var oldest = _order.First!.Value;
            Drop(oldest);
            return oldest;
        }
    }

    /// <summary>Removes a connection that has completed its handshake or has closed.</summary>
    public void Remove(Socket connection)
    {
        lock (_gate)
        {
            Drop(connection);
        }
    }

    private void Drop(Socket connection)
    {
        if (_nodes.Remove(connection, out var node))
        {
            _order.Remove(node);
        }
    }
}
