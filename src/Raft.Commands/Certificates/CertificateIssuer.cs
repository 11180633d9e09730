using System.Collections.Immutable;
using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Raft.Commands.Certificates;

/// <summary>Creates a group's certificate authority (CA) and issues certificates from it, using ECDSA on P-256.</summary>
internal static class CertificateIssuer
{
    private const int AuthorityDays = 3650;
    private const string AlternativeNames = "2.5.29.17";
    private static readonly Oid ServerAuthentication = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid ClientAuthentication = new("1.3.6.1.5.5.7.3.2");

    // Certificates are backdated, because a machine whose clock is behind would otherwise reject them as not yet valid.
    private static readonly TimeSpan ClockSkewAllowance = TimeSpan.FromHours(1);

    /// <summary>Creates a CA that can sign server and client certificates, but not intermediate CAs.</summary>
    public static X509Certificate2 CreateAuthority(string group, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN=authority of Raft group {group}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority(pathLengthConstraint: 0));
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign | X509KeyUsageFlags.CrlSign, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        return request.CreateSelfSigned(now - ClockSkewAllowance, now.AddDays(AuthorityDays));
    }

    /// <summary>Issues a certificate with a new key. It expires no later than the CA certificate.</summary>
    public static X509Certificate2 Sign(
        X509Certificate2 authority, ImmutableArray<string> groups, CertificateOwner owner, int days, DateTimeOffset now)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={owner.Name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForEndEntity());
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        request.CertificateExtensions.Add(new X509SubjectKeyIdentifierExtension(request.PublicKey, critical: false));
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromCertificate(
            authority, includeKeyIdentifier: true, includeIssuerAndSerial: false));

        // Akka.Remote connects in both directions, even to clients, so every certificate must allow both server and client
        // authentication.
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension([ServerAuthentication, ClientAuthentication], critical: false));
        request.CertificateExtensions.Add(
            new X509Extension(AlternativeNames, EncodeAlternativeNames(owner, groups), critical: false));
        var end = now.AddDays(days);
        var last = new DateTimeOffset(authority.NotAfter.ToUniversalTime());
        using var signed = request.Create(
            authority, now - ClockSkewAllowance, end < last ? end : last, RandomNumberGenerator.GetBytes(16));
        return signed.CopyWithPrivateKey(key);
    }

    /// <summary>
    /// Encodes the subject alternative names by hand. .NET's builder converts the group name in a URI to lowercase, but group
    /// names are case-sensitive.
    /// </summary>
    private static byte[] EncodeAlternativeNames(CertificateOwner owner, ImmutableArray<string> groups)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach (var host in owner.Hosts)
            {
                if (IPAddress.TryParse(host, out var address))
                {
                    writer.WriteOctetString(address.GetAddressBytes(), new Asn1Tag(TagClass.ContextSpecific, 7));
                }
                else
                {
                    writer.WriteCharacterString(UniversalTagNumber.IA5String, host, new Asn1Tag(TagClass.ContextSpecific, 2));
                }
            }

            foreach (var group in groups)
            {
                writer.WriteCharacterString(
                    UniversalTagNumber.IA5String, owner.Uri(group), new Asn1Tag(TagClass.ContextSpecific, 6));
            }
        }

        return writer.Encode();
    }
}
