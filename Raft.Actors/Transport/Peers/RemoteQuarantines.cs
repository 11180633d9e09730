using System.Collections.Concurrent;
using Raft.Actors.Common.Logging;

namespace Raft.Actors.Transport.Peers;

/// <summary>
/// The running actor systems that a quarantine separates from this one, whichever of the two has imposed it. The evidence is a
/// refused connection, because Akka.Remote's events also report systems that have really ended. Thread-safe.
/// </summary>
internal sealed class RemoteQuarantines(ExtendedActorSystem system) : IExtension
{
    /// <summary>Bounds the memory and the connections that forged handshakes can claim.</summary>
    public const int MaxPeers = 1000;

    public const string Remedy = "restart the process at either end. Raft bypasses a quarantine by itself only if both use "
        + "raft.remoting.transport = sockets without transport adapters; otherwise give it an actor system of its own";

    // Each message to the peer causes another refusal, so only a peer that is gone, or not needed, is forgotten.
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<Address, TimeSpan> _refusedAt = new();
    private readonly ConcurrentDictionary<Address, bool> _bypassed = new();

    public static RemoteQuarantines Of(ActorSystem system) => system.WithExtension<RemoteQuarantines, Provider>();

    /// <summary>Returns whether Raft's messages to a peer do not depend on Akka.Remote's connections.</summary>
    public bool IsBypassed(Address peer) => _bypassed.ContainsKey(peer);

    /// <summary>Returns whether a quarantine has refused a connection with a peer, and none was accepted since.</summary>
    public bool IsRefused(Address peer) => _refusedAt.ContainsKey(peer);

    public void OnRefused(Address peer)
    {
        if (_refusedAt.Count >= MaxPeers)
        {
            _refusedAt.Clear();
        }

        _refusedAt[peer] = system.Scheduler.MonotonicClock;
    }

    /// <summary>Records that Akka.Remote has kept a connection to a peer, as it does after the peer's restart.</summary>
    public void OnAccepted(Address peer) => _refusedAt.TryRemove(peer, out _);

    public void OnBypassOpened(Address peer) => _bypassed[peer] = true;

    public void OnBypassClosed(Address peer)
    {
        _refusedAt.TryRemove(peer, out _);
        _bypassed.TryRemove(peer, out _);
    }

    /// <summary>Describes the quarantines that block Raft's messages, with the remedy; null if there is none.</summary>
    public string? FindProblem()
    {
        var since = system.Scheduler.MonotonicClock - ForgetAfter;
        var blocked = _refusedAt.Where(peer => peer.Value > since && !IsBypassed(peer.Key))
            .Select(static peer => LogText.Sanitize(peer.Key.ToString()))
            .Order(StringComparer.Ordinal)
            .ToList();
        return blocked.Count == 0
            ? null
            : $"Akka.Remote has quarantined the link to {string.Join(", ", blocked)}, as it does when a watched actor or a "
                + $"cluster member stays unreachable: {Remedy}";
    }

    /// <summary>Adds <see cref="FindProblem"/> to a health check's problem, if both exist.</summary>
    public string? Explain(string? problem) =>
        problem is not null && FindProblem() is { } cause ? $"{problem}. {cause}" : problem;

    private sealed class Provider : ExtensionIdProvider<RemoteQuarantines>
    {
        public override RemoteQuarantines CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
