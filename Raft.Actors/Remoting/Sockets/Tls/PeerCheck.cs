using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;

namespace Raft.Actors.Remoting.Sockets.Tls;

/// <summary>Whether one peer's certificate is accepted, and why not.</summary>
/// <param name="settings">The demands on it.</param>
/// <param name="policy">And what the application asks besides; null: nothing.</param>
/// <param name="target">The address that was connected to; null if the peer has connected.</param>
/// <param name="peer">The peer's name, for the application's own check.</param>
/// <param name="log">For the application's own check.</param>
internal sealed class PeerCheck(TlsSettings settings, IPeerPolicy? policy, Address? target, string peer, ILoggingAdapter log)
{
    /// <summary>Why it was refused; null: it was not, or not yet.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The policy's verdict on it.</summary>
    public PeerVerdict Verdict { get; private set; }

    /// <summary>Called by <see cref="SslStream"/> in the handshake.</summary>
    public bool Accepts(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        var shown = certificate as X509Certificate2;
        var pinnedBy = policy is { AuthorityFiles.IsEmpty: false } ? policy.AuthoritySetting : null;

        // The application's own check takes the place of ours, and not that of the authority.
        if (settings.Validator is null || pinnedBy is not null)
        {
            var forgiven = settings.Validator is null ? settings.Forgiven : SslPolicyErrors.RemoteCertificateNameMismatch;
            Refusal = CertificateProblem.Describe(
                shown,
                CertificateProblem.StatusOf(chain),
                errors & ~forgiven,
                target?.Host,
                TimeProvider.System.GetUtcNow(),
                pinnedBy);
        }

        if (Refusal is null && settings.Validator is { } validator)
        {
            Refusal = shown is not null && validator(shown, chain, peer, errors, log)
                ? null
                : $"its certificate ({shown?.Subject ?? "none"}) was refused by the application's own check";
        }

        if (Refusal is null && policy is { JudgesPeers: true })
        {
            Verdict = shown is null ? new PeerVerdict(null, "it shows no certificate") : policy.Judge(shown, target);
            Refusal = Verdict.Refusal;
        }

        return Refusal is null;
    }
}
