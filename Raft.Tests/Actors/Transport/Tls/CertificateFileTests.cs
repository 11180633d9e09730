using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Raft.Actors.Transport.Tls;

namespace Raft.Tests.Actors.Transport.Tls;

public sealed class CertificateFileTests
{
    [Fact]
    public void Valid_pfx_that_the_runtime_declines_is_reported_with_the_runtimes_reason()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=n1", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        var iterations = Pkcs12LoaderLimits.Defaults.MacIterationLimit!.Value + 1;
        var pfx = certificate.ExportPkcs12(
            new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, iterations), "secret");

        var failure = Assert.Throws<ConfigurationException>(
            () => new CertificateFile("n1.pfx", "secret", X509KeyStorageFlags.DefaultKeySet).Parse(pfx));

        Assert.Contains("IterationLimit", failure.Message, StringComparison.Ordinal);
    }
}
