using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Transport.Tls;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Transport.Tls;

/// <summary>Tests the descriptions of why a certificate was rejected.</summary>
public sealed class CertificateProblemTests : IDisposable
{
    private readonly Certificates _authority = new("an authority");

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(CertificateFault.None, X509ChainStatusFlags.NoError, SslPolicyErrors.None, null)]
    [InlineData(
        CertificateFault.Expired,
        X509ChainStatusFlags.NotTimeValid,
        SslPolicyErrors.RemoteCertificateChainErrors,
        "its certificate (CN=n3) expired at 20")]
    [InlineData(
        CertificateFault.SelfSigned,
        X509ChainStatusFlags.UntrustedRoot,
        SslPolicyErrors.RemoteCertificateChainErrors,
        "is self-signed")]
    [InlineData(
        CertificateFault.None,
        X509ChainStatusFlags.PartialChain,
        SslPolicyErrors.RemoteCertificateChainErrors,
        "unknown issuer: this machine does not trust 'CN=an authority'")]
    [InlineData(
        CertificateFault.WrongName,
        X509ChainStatusFlags.NoError,
        SslPolicyErrors.RemoteCertificateNameMismatch,
        "for 'elsewhere.example', not for '10.0.0.3'")]
    [InlineData(CertificateFault.None, X509ChainStatusFlags.Revoked, SslPolicyErrors.RemoteCertificateChainErrors, "Revoked")]
    [InlineData(
        CertificateFault.None,
        X509ChainStatusFlags.NoError,
        SslPolicyErrors.RemoteCertificateNotAvailable,
        "presented no certificate")]
    public void Description_states_why_the_certificate_is_rejected(
        CertificateFault fault, X509ChainStatusFlags chain, SslPolicyErrors errors, string? expected)
    {
        using var certificate = _authority.CreateServerCertificate("n3", fault);
        var description = CertificateProblem.Describe(certificate, chain, errors, "10.0.0.3", DateTimeOffset.UtcNow);
        if (expected is null)
        {
            Assert.Null(description);
        }
        else
        {
            Assert.Contains(expected, description, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Description_states_both_of_two_problems()
    {
        using var certificate = _authority.CreateServerCertificate("n3", CertificateFault.Expired);
        var description = CertificateProblem.Describe(
            certificate,
            X509ChainStatusFlags.NotTimeValid | X509ChainStatusFlags.PartialChain,
            SslPolicyErrors.RemoteCertificateChainErrors,
            host: null,
            DateTimeOffset.UtcNow);
        Assert.Contains("expired", description, StringComparison.Ordinal);
        Assert.Contains("unknown issuer", description, StringComparison.Ordinal);
    }

    public void Dispose() => _authority.Dispose();
}
