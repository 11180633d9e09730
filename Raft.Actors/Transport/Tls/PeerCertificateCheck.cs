using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;

namespace Raft.Actors.Transport.Tls;

/// <summary>Validates one peer's certificate and records the result.</summary>
/// <param name="settings">The TLS settings.</param>
/// <param name="policy">The application's additional requirements; null if there are none.</param>
/// <param name="target">The address that this side connected to; null for an inbound connection.</param>
/// <param name="peer">The peer's name, passed to the application's custom validator.</param>
/// <param name="log">The logger passed to the application's custom validator.</param>
internal sealed class PeerCertificateCheck(
    TlsSettings settings, IPeerPolicy? policy, Address? target, string peer, ILoggingAdapter log)
{
    /// <summary>The reason why the certificate was rejected; null if it was accepted or has not been checked yet.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The policy's verdict on the certificate.</summary>
    public PeerVerdict Verdict { get; private set; }

    /// <summary>Validates the certificate. Called by <see cref="SslStream"/> during the handshake.</summary>
    public bool Validate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        var presented = certificate as X509Certificate2;
        var pinnedBy = policy is { AuthorityFiles.IsEmpty: false } ? policy.AuthoritySetting : null;

        // A custom validator replaces the built-in checks, except that the configured CAs are still enforced.
        if (settings.Validator is null || pinnedBy is not null)
        {
            var ignored = settings.Validator is null ? settings.IgnoredErrors : SslPolicyErrors.RemoteCertificateNameMismatch;
            Refusal = CertificateProblem.Describe(
                presented,
                CertificateProblem.StatusOf(chain),
                errors & ~ignored,
                target?.Host,
                TimeProvider.System.GetUtcNow(),
                pinnedBy);
        }

        if (Refusal is null && settings.Validator is { } validator)
        {
            Refusal = presented is not null && validator(presented, chain, peer, errors, log)
                ? null
                : $"its certificate ({presented?.Subject ?? "none"}) was rejected by the application's custom validator";
        }

        if (Refusal is null && policy is { JudgesPeers: true })
        {
            Verdict = presented is null ? new PeerVerdict(null, "it presented no certificate") : policy.Judge(presented, target);
            Refusal = Verdict.Refusal;
        }

        return Refusal is null;
    }
}
