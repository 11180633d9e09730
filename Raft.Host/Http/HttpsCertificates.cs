using System.Net.Security;
using Akka.Actor;
using Akka.Event;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Tls;

namespace Raft.Host.Http;

/// <summary>
/// Configures HTTPS with the certificate that this server also presents to its peers, and validates client certificates
/// against the group's CA. Replaced certificate files take effect for new connections.
/// </summary>
internal sealed class HttpsCertificates : IDisposable
{
    private readonly LocalCertificate _certificate;
    private readonly TrustedAuthorities? _authorities;

    /// <summary>Loads the certificate files.</summary>
    /// <param name="system">The actor system, whose settings specify the files.</param>
    /// <param name="acceptsClientCertificates">Whether client certificates are accepted.</param>
    /// <exception cref="Akka.Configuration.ConfigurationException">A file is unusable; the message names it.</exception>
    public HttpsCertificates(ActorSystem system, bool acceptsClientCertificates)
    {
        var log = Logging.GetLogger(system, typeof(HttpsCertificates));
        _certificate = TlsSettings.LoadCertificate(system, system.Settings.Config.GetConfig(TlsSettings.Tcp), log);
        _authorities = acceptsClientCertificates
            ? new TrustedAuthorities(
                "raft.tls.authority", IdentitySettings.Create(system.Settings.Config).AuthorityFiles, log, TimeProvider.System)
            : null;
    }

    /// <summary>Enables TLS on an endpoint.</summary>
    public void Use(ListenOptions listen) => listen.UseHttps(new TlsHandshakeCallbackOptions
    {
        OnConnection = _ => ValueTask.FromResult(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = _certificate.Current,
            ClientCertificateRequired = _authorities is not null,
            CertificateChainPolicy = _authorities?.Policy,

            // The certificate is optional, because a client may use a token instead. A certificate from an untrusted CA fails
            // the handshake.
            RemoteCertificateValidationCallback = static (_, certificate, _, errors) =>
                certificate is null || errors == SslPolicyErrors.None,
        }),
    });

    public void Dispose()
    {
        _certificate.Dispose();
        _authorities?.Dispose();
    }
}
