using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Tls;

/// <summary>
/// Application-defined requirements for peer certificates, in addition to <c>akka.remote.dot-netty.tcp.ssl</c>: the trusted
/// issuers and the peer's identity. Implementations must be thread-safe.
/// </summary>
internal interface IPeerPolicy
{
    /// <summary>
    /// The PEM files of the only trusted certificate authorities; empty to use the machine's trust store. Changes to the
    /// files apply to new connections.
    /// </summary>
    ImmutableArray<string> AuthorityFiles { get; }

    /// <summary>The name of the setting that lists <see cref="AuthorityFiles"/>, for error messages.</summary>
    string AuthoritySetting { get; }

    /// <summary>Whether the transport calls <see cref="Judge"/> for each peer.</summary>
    bool JudgesPeers { get; }

    /// <summary>
    /// Identifies and authorizes a peer whose certificate has passed chain, validity and host name validation.
    /// </summary>
    /// <param name="certificate">
    /// The peer's certificate. It is disposed with the connection, so copy it if you need to keep it.
    /// </param>
    /// <param name="target">
    /// The address that this side connected to; <see langword="null"/> for an inbound connection.
    /// </param>
    /// <returns>The peer's identity, and whether the connection is accepted.</returns>
    PeerVerdict Judge(X509Certificate2 certificate, Address? target);

    /// <summary>Returns why peers would refuse a server's messages if it presented a certificate, or null.</summary>
    string? FindServerRefusal(X509Certificate2 certificate, string group, ServerId server) => null;
}

/// <summary>The result of <see cref="IPeerPolicy.Judge"/>.</summary>
/// <param name="Peer">The peer's identity, which is then exposed as <see cref="SocketConnection.Peer"/>.</param>
/// <param name="Refusal">
/// The reason for rejecting the connection, as a sentence fragment; <see langword="null"/> to accept it.
/// </param>
/// <param name="Remark">
/// A warning to log for an accepted connection, as a sentence fragment; <see langword="null"/> for none.
/// </param>
internal readonly record struct PeerVerdict(object? Peer, string? Refusal = null, string? Remark = null);
