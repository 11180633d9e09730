using System.Net.Sockets;

namespace Raft.Actors.Remoting.Sockets;

/// <summary>
/// The connections that others have opened and that Akka.Remote has not answered yet, those in a TLS handshake among them. There
/// are at most so many: a newer one takes the place of the oldest, so that those who say nothing, or nothing that makes sense,
/// keep nobody out.
/// </summary>
internal sealed class Newcomers
{
    /// <summary>How many there may be at a time.</summary>
    public const int Most = 1000;

    private readonly Lock _gate = new();
    private readonly LinkedList<Socket> _order = [];
    private readonly Dictionary<Socket, LinkedListNode<Socket>> _places =
        new(ReferenceEqualityComparer.Instance);

    /// <summary>Takes up a connection. Answers the one that has to go for it; null: none.</summary>
    public Socket? Add(Socket connection)
    {
        lock (_gate)
        {
            _places[connection] = _order.AddLast(connection);
            if (_order.Count <= Most)
            {
                return null;
            }

            var oldest = _order.First!.Value;
            Drop(oldest);
            return oldest;
        }
    }

    /// <summary>A connection has been answered, or has ended.</summary>
    public void Remove(Socket connection)
    {
        lock (_gate)
        {
            Drop(connection);
        }
    }

    private void Drop(Socket connection)
    {
        if (_places.Remove(connection, out var place))
        {
            _order.Remove(place);
        }
    }
}
