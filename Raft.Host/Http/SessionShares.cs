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
internal sealed class SessionShares(int limit, TimeSpan lifetime, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, List<Share>> _clients = [];
    private readonly Dictionary<long, Share> _sessions = [];
    private long _looked = time.GetTimestamp();

    /// <summary>Reserves quota for a new session, or returns null if the client's quota is exhausted.</summary>
    public Share? Take(IPAddress? address)
    {
        var client = ClientOf(address);
        lock (_lock)
        {
            // Periodically sweep the sessions of all clients, including those that never return.
            if (time.GetElapsedTime(_looked) > lifetime)
            {
                _looked = time.GetTimestamp();
                foreach (var other in _clients.Keys.ToArray())
                {
                    ForgetOld(other);
                }
            }

            ForgetOld(client);
            if (!_clients.TryGetValue(client, out var shares))
            {
                _clients.Add(client, shares = []);
            }

            if (shares.Count >= limit)
            {
                return null;
            }

            var share = new Share(client) { Used = time.GetTimestamp() };
            shares.Add(share);
            return share;
        }
    }

    /// <summary>
    /// Associates a reservation with its registered session. If neither this method nor <see cref="GiveBack"/> is called, the
    /// reservation still counts as a session.
    /// </summary>
    public void Began(Share share, long session)
    {
        lock (_lock)
        {
            share.Session = session;
            _sessions[session] = share;
        }
    }

    /// <summary>Cancels a reservation whose session was certainly not registered.</summary>
    public void GiveBack(Share share)
    {
        lock (_lock)
        {
            Forget(share);
        }
    }

    /// <summary>Records that a session was used.</summary>
    public void Used(long session)
    {
        lock (_lock)
        {
            if (_sessions.TryGetValue(session, out var share))
            {
                share.Used = time.GetTimestamp();
            }
        }
    }

    /// <summary>Releases the quota of a closed session.</summary>
    public void Ended(long session)
    {
        lock (_lock)
        {
            if (_sessions.TryGetValue(session, out var share))
            {
                Forget(share);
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

        var plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        ReadOnlySpan<byte> bytes = plain.GetAddressBytes();
        return Convert.ToHexString(plain.AddressFamily == AddressFamily.InterNetworkV6 ? bytes[..(bytes.Length / 2)] : bytes);
    }

    private void ForgetOld(string client)
    {
        if (_clients.TryGetValue(client, out var shares))
        {
            foreach (var old in shares.Where(share => time.GetElapsedTime(share.Used) > lifetime).ToArray())
            {
                Forget(old);
            }
        }
    }

    private void Forget(Share share)
    {
        if (_clients.TryGetValue(share.Client, out var shares) && shares.Remove(share) && shares.Count == 0)
        {
            _clients.Remove(share.Client);
        }

        if (share.Session > 0)
        {
            _sessions.Remove(share.Session);
        }
    }

    /// <summary>One unit of a client's session quota.</summary>
    /// <param name="client">The key that identifies the client.</param>
    internal sealed class Share(string client)
    {
        public string Client { get; } = client;

        public long Session { get; set; }

        public long Used { get; set; }
    }
}
