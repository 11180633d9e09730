using System.Net;
using System.Net.Sockets;

namespace Raft.Host.Http;

/// <summary>
/// Enforces a per-client quota on the sessions registered through this server. A group's session limit is shared by all
/// clients, so without a quota one client could exhaust it.
/// </summary>
/// <param name="limit">The maximum number of sessions per client.</param>
/// <param name="lifetime">How long an idle session counts against the quota.</param>
/// <param name="time">The clock.</param>
/// <remarks>
/// A client is an IPv4 address, or an IPv6 /64 network, which typically belongs to one machine. The group expires sessions by
/// log time, which this class does not track. It counts a session until the session is closed through this server or has been
/// idle here for the session lifetime. Memory use is bounded by the number of sessions that the group accepts.
/// </remarks>
internal sealed class SessionQuota(int limit, TimeSpan lifetime, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<Reservation>> _clients = [];
    private readonly Dictionary<long, Reservation> _sessions = [];
    private long _lastSweep = time.GetTimestamp();

    /// <summary>Reserves quota for a new session, or returns null if the client's quota is exhausted.</summary>
    public Reservation? TryReserve(IPAddress? address)
    {
        var client = ClientOf(address);
        lock (_lock)
        {
            // Periodically sweep the sessions of all clients, including those that never return.
            if (time.GetElapsedTime(_lastSweep) > lifetime)
            {
                _lastSweep = time.GetTimestamp();
                foreach (var other in _clients.Keys.ToArray())
                {
                    RemoveExpired(other);
                }
            }

            RemoveExpired(client);
            if (!_clients.TryGetValue(client, out var reservations))
            {
                _clients.Add(client, reservations = []);
            }

            if (reservations.Count >= limit)
            {
                return null;
            }

            var reservation = new Reservation(client) { LastUsed = time.GetTimestamp() };
            reservations.Add(reservation);
            return reservation;
        }
    }

    /// <summary>
    /// Associates a reservation with its registered session. If neither this method nor <see cref="Cancel"/> is called, the
    /// reservation still counts as a session.
    /// </summary>
    public void OnRegistered(Reservation reservation, long session)
    {
        lock (_lock)
        {
            reservation.Session = session;
            _sessions[session] = reservation;
        }
    }

    /// <summary>Cancels a reservation whose session was certainly not registered.</summary>
    public void Cancel(Reservation reservation)
    {
        lock (_lock)
        {
            Remove(reservation);
        }
    }

    /// <summary>Records that a session was used.</summary>
    public void OnUsed(long session)
    {
        lock (_lock)
        {
            if (_sessions.TryGetValue(session, out var reservation))
            {
                reservation.LastUsed = time.GetTimestamp();
            }
        }
    }

    /// <summary>Releases the quota of a closed session.</summary>
    public void OnClosed(long session)
    {
        lock (_lock)
        {
            if (_sessions.TryGetValue(session, out var reservation))
            {
                Remove(reservation);
            }
        }
    }

    /// <summary>Returns the key that identifies a client by its address.</summary>
    internal static string ClientOf(IPAddress? address)
    {
        if (address is null)
        {
            return "local";
        }

        var unmapped = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        ReadOnlySpan<byte> bytes = unmapped.GetAddressBytes();
        return Convert.ToHexString(unmapped.AddressFamily == AddressFamily.InterNetworkV6 ? bytes[..(bytes.Length / 2)] : bytes);
    }

    private void RemoveExpired(string client)
    {
        if (_clients.TryGetValue(client, out var reservations))
        {
            foreach (var expired in reservations
                .Where(reservation => time.GetElapsedTime(reservation.LastUsed) > lifetime)
                .ToArray())
            {
                Remove(expired);
            }
        }
    }

    private void Remove(Reservation reservation)
    {
        if (_clients.TryGetValue(reservation.Client, out var reservations)
            && reservations.Remove(reservation) && reservations.Count == 0)
        {
            _clients.Remove(reservation.Client);
        }

        if (reservation.Session > 0)
        {
            _sessions.Remove(reservation.Session);
        }
    }

    /// <summary>One unit of a client's session quota.</summary>
    /// <param name="client">The key that identifies the client.</param>
    internal sealed class Reservation(string client)
    {
        public string Client { get; } = client;

        public long Session { get; set; }

        public long LastUsed { get; set; }
    }
}
