namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// Tracks inbound connections that are expected to be pending only briefly, such as those in a handshake. When the limit is
/// reached, the oldest is evicted, so idle or misbehaving peers cannot lock others out.
/// </summary>
internal sealed class PendingConnections<T>(int maxCount)
    where T : class
{
    private readonly Lock _gate = new();
    private readonly LinkedList<T> _order = [];
    private readonly Dictionary<T, LinkedListNode<T>> _nodes = new(ReferenceEqualityComparer.Instance);

    /// <summary>Adds a connection. Returns the connection that was evicted to make room, or null.</summary>
    public T? Add(T connection)
    {
        lock (_gate)
        {
            _nodes[connection] = _order.AddLast(connection);
            if (_order.Count <= maxCount)
            {
                return null;
            }

            var oldest = _order.First!.Value;
            Drop(oldest);
            return oldest;
        }
    }

    /// <summary>Removes a connection that has completed its handshake or has closed.</summary>
    public void Remove(T connection)
    {
        lock (_gate)
        {
            Drop(connection);
        }
    }

    private void Drop(T connection)
    {
        if (_nodes.Remove(connection, out var node))
        {
            _order.Remove(node);
        }
    }
}
