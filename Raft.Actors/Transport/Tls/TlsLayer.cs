using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;

namespace Raft.Actors.Transport.Tls;

/// <summary>
/// Performs TLS handshakes for a transport, using this system's certificate and its requirements for peer certificates.
/// </summary>
internal sealed class TlsLayer : IDisposable
{
    private readonly LocalCertificate _certificate;
    private readonly TrustedAuthorities? _authorities;
    private readonly IPeerPolicy? _policy;
    private readonly ILoggingAdapter _log;

    /// <summary>Reads the settings and loads the certificate files.</summary>
    /// <exception cref="ConfigurationException">A setting or file is invalid; the message names it.</exception>
    public TlsLayer(ActorSystem system, Config config, IPeerPolicy? policy, ILoggingAdapter log)
    {
        _policy = policy;
        _log = log;
        Settings = TlsSettings.Create(system, config, policy);
        _authorities = policy is { AuthorityFiles.IsEmpty: false }
            ? new TrustedAuthorities(policy.AuthoritySetting, policy.AuthorityFiles, log, TimeProvider.System)
            : null;
        var check = new OwnCertificateCheck(Settings, policy, _authorities);
        check.Register(system);
        try
        {
            check.Certificate = _certificate = TlsSettings.LoadCertificate(system, config, log);
        }
        catch (ConfigurationException)
        {
            _authorities?.Dispose();
            throw;
        }
    }

    public TlsSettings Settings { get; }

    /// <summary>Creates the certificate check for one peer.</summary>
    /// <param name="target">The address that this side connects to; null for an inbound connection.</param>
    /// <param name="peer">The peer's name, passed to the application's custom validator.</param>
    public PeerCertificateCheck CreateCheck(Address? target, string peer) => new(Settings, _policy, target, peer, _log);

    /// <summary>Performs the client side of the handshake.</summary>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The handshake failed.</exception>
    public async Task<SslStream> AuthenticateAsClientAsync(
        Stream inner, string host, PeerCertificateCheck check, CancellationToken cancellationToken)
    {
        var stream = new SslStream(inner);
        await stream.AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = host,
                ClientCertificateContext = Settings.Mutual ? _certificate.Current : null,
                RemoteCertificateValidationCallback = check.Validate,
                CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
                CertificateChainPolicy = _authorities?.Policy,
                AllowRenegotiation = false,
                AllowTlsResume = false,
            },
            cancellationToken).ConfigureAwait(false);
        return stream;
    }

    /// <summary>Performs the server side of the handshake.</summary>
    /// <exception cref="System.Security.Authentication.AuthenticationException">The handshake failed.</exception>
    public async Task<SslStream> AuthenticateAsServerAsync(
        Stream inner, PeerCertificateCheck check, CancellationToken cancellationToken)
    {
        var stream = new SslStream(inner);
        await stream.AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = _certificate.Current,
                ClientCertificateRequired = Settings.Mutual,
                RemoteCertificateValidationCallback = Settings.Mutual ? check.Validate : null,
                CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
                CertificateChainPolicy = _authorities?.Policy,
                AllowRenegotiation = false,
                AllowTlsResume = false,
            },
            cancellationToken).ConfigureAwait(false);
        return stream;
    }

    /// <inheritdoc />
    public void Dispose()
    {
        _certificate.Dispose();
        _authorities?.Dispose();
    }
}
