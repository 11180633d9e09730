using System.Security.Cryptography.X509Certificates;

namespace Raft.Actors.Remoting.Sockets.Tls;

/// <summary>
/// An application's demands on its peers' certificates beyond <c>akka.remote.dot-netty.tcp.ssl</c>: who may have signed them, and
/// whose they are. Connections call it from any thread.
/// </summary>
public interface IPeerPolicy
{
    /// <summary>
    /// PEM files of the only authorities that count; none: those that the machine trusts. New contents count for the next
    /// connections.
    /// </summary>
    ImmutableArray<string> AuthorityFiles { get; }

    /// <summary>The setting that names these files, for error messages.</summary>
    string AuthoritySetting { get; }

    /// <summary>Whether to call <see cref="Judge"/>.</summary>
    bool JudgesPeers { get; }

    /// <summary>Looks at a certificate whose authority, dates and names have been accepted.</summary>
    /// <param name="certificate">The certificate. It is disposed with the connection, so keep a copy if you need it.</param>
    /// <param name="target">The address that was connected to; null if the peer has connected.</param>
    PeerVerdict Judge(X509Certificate2 certificate, Address? target);
}

/// <summary>The verdict of an <see cref="IPeerPolicy"/> on a peer.</summary>
/// <param name="Peer">Whose the certificate is; <see cref="SocketConnection.Peer"/> has it from then on.</param>
/// <param name="Refusal">Why the connection is refused, as the end of a sentence; null: it is not.</param>
/// <param name="Remark">The note to log about a connection that is accepted, as the end of a sentence; null: nothing.</param>
public readonly record struct PeerVerdict(object? Peer, string? Refusal = null, string? Remark = null);
