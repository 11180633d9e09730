using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Remoting.Sockets.Tls;

namespace Raft.Actors.Remoting.Identity;

/// <summary>
/// Enforces <c>raft.tls</c> on peer certificates: they must be issued by the group's own CA and carry an identity.
/// </summary>
/// <param name="identity">The <c>raft.tls</c> settings.</param>
internal sealed class GroupPolicy(IdentitySettings identity) : IPeerPolicy
{
    /// <inheritdoc />
    public ImmutableArray<string> AuthorityFiles => identity.AuthorityFiles;

    /// <inheritdoc />
    public string AuthoritySetting => "raft.tls.authority";

    /// <inheritdoc />
    public bool JudgesPeers => identity.Mode != IdentityMode.Off;

    /// <inheritdoc />
    public PeerVerdict Judge(X509Certificate2 certificate, Address? target)
    {
        var holder = CertificateHolder.Of(certificate, identity.Listed);
        var objection = identity.ObjectionTo(holder)
            ?? (target is null ? null : identity.ObjectionTo(holder, target.Host!, target.Port!.Value));
        if (objection is null)
        {
            return new PeerVerdict(holder);
        }

        var text = $"its certificate ({certificate.Subject}) {objection}";
        return identity.Mode == IdentityMode.On
            ? new PeerVerdict(holder, Refusal: text)
            : new PeerVerdict(holder, Remark: $"which raft.tls.identities = on would reject: {text}");
    }
}
