using System.Net.Security;
using Akka.Actor;
using Akka.Event;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Raft.Actors.Remoting.Identity;
using Raft.Actors.Remoting.Sockets.Tls;

namespace Raft.Host.Http;

/// <summary>
/// TLS of HTTP: the certificate that this server also shows to the other servers, and clients' certificates by the group's
/// authority. New files count from the next connection on.
/// </summary>
internal sealed class HttpsCertificates : IDisposable
{
    private readonly OwnCertificate _own;
    private readonly Authorities? _authorities;

    /// <summary>Reads the files.</summary>
    /// <param name="system">The actor system, whose settings name them.</param>
    /// <param name="takesClients">Whether a client may show a certificate.</param>
    /// <exception cref="Akka.Configuration.ConfigurationException">One cannot be used; the message names it.</exception>
    public HttpsCertificates(ActorSystem system, bool takesClients)
    {
        var log = Logging.GetLogger(system, "https");
        _own = TlsSettings.Certificate(system, system.Settings.Config.GetConfig(TlsSettings.Tcp), log);
        _authorities = takesClients
            ? new Authorities(
                "raft.tls.authority", IdentitySettings.Create(system.Settings.Config).AuthorityFiles, log, TimeProvider.System)
            : null;
    }

    /// <summary>Has an endpoint speak TLS.</summary>
    public void Use(ListenOptions listen) => listen.UseHttps(new TlsHandshakeCallbackOptions
    {
        OnConnection = _ => ValueTask.FromResult(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = _own.Current,
            ClientCertificateRequired = _authorities is not null,
            CertificateChainPolicy = _authorities?.Policy,

            // A client may have a token instead. A certificate of a foreign authority ends the connection.
            RemoteCertificateValidationCallback = static (_, certificate, _, errors) =>
                certificate is null || errors == SslPolicyErrors.None,
        }),
    });

    public void Dispose()
    {
        _own.Dispose();
        _authorities?.Dispose();
    }
}
