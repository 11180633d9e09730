using System.Security.Cryptography.X509Certificates;
using System.Text;
using Raft.Actors.Transport.Tls;

namespace Raft.Actors.Transport.Identity;

/// <summary>
/// Enforces <c>raft.tls</c> on peer certificates: they must be issued by the group's own CA and carry an identity.
/// </summary>
/// <param name="identity">The <c>raft.tls</c> settings.</param>
internal sealed class GroupCertificatePolicy(IdentitySettings identity) : IPeerPolicy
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
        var holder = CertificateIdentity.Of(certificate, identity.ListedCertificates);
        var violation = identity.GetViolation(holder)
            ?? (target is null ? null : identity.GetViolation(holder, target.Host!, target.Port!.Value));
        if (violation is null)
        {
            return new PeerVerdict(holder);
        }

        var text = $"its certificate ({certificate.Subject}) {violation}";
        return identity.Mode == IdentityMode.On
            ? new PeerVerdict(holder, Refusal: text)
            : new PeerVerdict(holder, Remark: $"which raft.tls.identities = on would reject: {text}");
    }

    /// <inheritdoc />
    public string? FindServerRefusal(X509Certificate2 certificate, string group, ServerId server)
    {
        var holder = CertificateIdentity.Of(certificate, identity.ListedCertificates);
        var isNamed = holder.IdentifiesServer(Encoding.UTF8.GetBytes(group), Encoding.UTF8.GetBytes(server.Value));
        return isNamed || identity.Mode != IdentityMode.On
            ? null
            : $"its certificate is {holder}, but it runs server {server} of group {group}";
    }
}
