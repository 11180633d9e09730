using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Raft.Tests.Processes;

/// <summary>The defect of a test certificate.</summary>
public enum CertificateFault
{
    None,
    Expired,
    ExpiresSoon,
    NotYetValid,
    SelfSigned,
    WrongName,
    NoClientUsage,
    NoServerUsage,
    OutlivesAuthority,
}

/// <summary>A test's private certificate authority (CA), which issues server certificates.</summary>
internal sealed class Certificates : IDisposable
{
    public const string Password = "of the test";

    private static readonly DateTimeOffset NotBefore = DateTimeOffset.UtcNow.AddDays(-1);
    private readonly X509Certificate2 _authority;

    // Generating an RSA key takes longer than most tests, and nothing identifies a server by its key.
    private static readonly RSAParameters ServerKey = RSA.Create(2048).ExportParameters(includePrivateParameters: true);

    public Certificates(string name)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: false, 0, critical: true));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        _authority = request.CreateSelfSigned(NotBefore, NotBefore.AddDays(100));
    }

    /// <summary>Writes the CA certificate, for use as SSL_CERT_FILE.</summary>
    public string WriteAuthority(string path)
    {
        File.WriteAllText(path, _authority.ExportCertificatePem());
        return path;
    }

    /// <summary>Returns the HOCON that enables mutual TLS.</summary>
    /// <param name="certificate">The path of the certificate to present.</param>
    /// <param name="suppress">Whether to skip certificate validation and trust any peer.</param>
    public static string Settings(string certificate, bool suppress = false) => $$"""

        akka.remote.dot-netty.tcp {
          enable-ssl = true
          ssl {
            suppress-validation = {{(suppress ? "on" : "off")}}
            require-mutual-authentication = true
            validate-certificate-hostname = true
            certificate { path = {{HoconText.Quote(certificate)}}, password = "{{Password}}" }
          }
        }

        """;

    /// <summary>A chain policy that trusts only this CA.</summary>
    public X509ChainPolicy ChainPolicy => new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        CustomTrustStore = { X509CertificateLoader.LoadCertificate(_authority.RawData) },
        RevocationMode = X509RevocationMode.NoCheck,
    };

    /// <summary>Writes a server certificate for 127.0.0.1, with its private key, as PKCS #12.</summary>
    /// <param name="path">The file to write. Its name without the extension is the certificate's common name.</param>
    /// <param name="fault">The defect to give the certificate.</param>
    /// <param name="uris">The URI subject alternative names, which state the holder's identity.</param>
    public string WriteServer(string path, CertificateFault fault = CertificateFault.None, params string[] uris)
    {
        using var certificate = CreateServerCertificate(Path.GetFileNameWithoutExtension(path), fault, uris);

        // Replace the file atomically, as an operator should, so that no reader sees a partial file.
        File.WriteAllBytes(path + ".new", certificate.Export(X509ContentType.Pkcs12, Password));
        File.Move(path + ".new", path, overwrite: true);
        return path;
    }

    /// <summary>Creates a server certificate for 127.0.0.1.</summary>
    public X509Certificate2 CreateServerCertificate(
        string name, CertificateFault fault = CertificateFault.None, params string[] uris)
    {
        using var key = RSA.Create(ServerKey);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        if (fault == CertificateFault.WrongName)
        {
            names.AddDnsName("elsewhere.example");
        }
        else
        {
            names.AddIpAddress(IPAddress.Loopback);
        }

        foreach (var uri in uris)
        {
            names.AddUri(new Uri(uri));
        }

        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyEncipherment, critical: true));
        var (asServer, asClient) = (new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2"));
        OidCollection usages = fault switch
        {
            CertificateFault.NoClientUsage => [asServer],
            CertificateFault.NoServerUsage => [asClient],
            _ => [asServer, asClient],
        };
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(usages, critical: false));
        var end = fault switch
        {
            CertificateFault.Expired => DateTimeOffset.UtcNow.AddMinutes(-5),
            CertificateFault.ExpiresSoon => DateTimeOffset.UtcNow.AddDays(3),
            CertificateFault.OutlivesAuthority => NotBefore.AddDays(1000),
            _ => NotBefore.AddDays(90),
        };
        var begin = fault == CertificateFault.NotYetValid ? DateTimeOffset.UtcNow.AddDays(1) : NotBefore;
        if (fault == CertificateFault.SelfSigned)
        {
            return request.CreateSelfSigned(NotBefore, end);
        }

        using var signed = request.Create(
            _authority.SubjectName,
            X509SignatureGenerator.CreateForECDsa(_authority.GetECDsaPrivateKey()!),
            begin,
            end,
            RandomNumberGenerator.GetBytes(16));
        return signed.CopyWithPrivateKey(key);
    }

    public void Dispose() => _authority.Dispose();
}
