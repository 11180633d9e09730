using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Raft.Actors.Transport.Identity;

/// <summary>
/// The servers and clients that a certificate identifies. The certificate chain has already been validated and is not checked
/// here.
/// </summary>
internal sealed class CertificateIdentity
{
    private const string SubjectAlternativeNameOid = "2.5.29.17";

    private readonly X509Certificate2? _certificate;

    private CertificateIdentity(
        X509Certificate2? certificate, ImmutableArray<PrincipalName> servers, ImmutableArray<PrincipalName> clients)
    {
        _certificate = certificate;
        Servers = servers;
        Clients = clients;
    }

    /// <summary>The identity of a peer that presented no certificate.</summary>
    public static CertificateIdentity Anonymous { get; } = new(null, [], []);

    /// <summary>The servers that the certificate identifies; usually one.</summary>
    public ImmutableArray<PrincipalName> Servers { get; }

    /// <summary>The clients that the certificate identifies.</summary>
    public ImmutableArray<PrincipalName> Clients { get; }

    /// <summary>Whether the certificate identifies any server or client.</summary>
    public bool HasName => !Servers.IsEmpty || !Clients.IsEmpty;

    /// <summary>Extracts the identities from a certificate.</summary>
    /// <param name="certificate">The peer's certificate.</param>
    /// <param name="listed">The certificates that are mapped to servers by configuration rather than by a URI.</param>
    public static CertificateIdentity Of(X509Certificate2 certificate, ImmutableArray<ListedCertificate> listed)
    {
        // Copy the certificate, because the original is disposed with the connection.
        var copy = X509CertificateLoader.LoadCertificate(certificate.RawDataMemory.Span);
        var uris = ReadUris(copy);
        var servers = ImmutableArray.CreateBuilder<PrincipalName>();
        var clients = ImmutableArray.CreateBuilder<PrincipalName>();
        foreach (var uri in uris)
        {
            if (CertificateUri.TryParse(uri, out var group, out var name, out var isServer))
            {
                (isServer ? servers : clients).Add(new PrincipalName(group, name));
            }
        }

        if (!listed.IsEmpty)
        {
            HashSet<string> names =
            [
                ListedCertificate.FormatThumbprint(copy.GetCertHashString(HashAlgorithmName.SHA256)),
                .. uris,
                .. copy.Extensions.OfType<X509SubjectAlternativeNameExtension>()
                    .SelectMany(static names => names.EnumerateDnsNames()),
                copy.GetNameInfo(X509NameType.SimpleName, forIssuer: false),
            ];
            servers.AddRange(listed.Where(entry => names.Contains(entry.Name)).Select(static entry => entry.Server).Distinct());
        }

        return new CertificateIdentity(copy, [.. servers.Distinct()], clients.ToImmutable());
    }

    /// <summary>Returns whether the certificate identifies the given server of the given group.</summary>
    public bool IdentifiesServer(ReadOnlySpan<byte> group, ReadOnlySpan<byte> server)
    {
        foreach (var principal in Servers)
        {
            if (principal.Matches(group, server))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns whether the certificate identifies a server with this ID in any group.</summary>
    public bool IdentifiesServer(ReadOnlySpan<byte> server)
    {
        foreach (var principal in Servers)
        {
            if (principal.Matches(server))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns whether the certificate is valid for a host name or IP address.</summary>
    public bool MatchesHost(string host)
    {
        var bare = host.Trim('[', ']');
        try
        {
            return _certificate?.MatchesHostname(bare) ?? false;
        }
        catch (ArgumentException)
        {
            // An invalid host name matches no certificate.
            return false;
        }
    }

    /// <inheritdoc />
    public override string ToString() => this switch
    {
        { Servers: [var server, ..] } => $"issued to server {server}",
        { Clients: [var client, ..] } => $"issued to client {client}",
        { _certificate: { } certificate } => $"issued to no named server or client ({certificate.Subject})",
        _ => "missing",
    };

    /// <summary>Parses the URIs in the subject alternative names, for which .NET has no API.</summary>
    private static ImmutableArray<string> ReadUris(X509Certificate2 certificate)
    {
        var uris = ImmutableArray.CreateBuilder<string>();
        var uri = new Asn1Tag(TagClass.ContextSpecific, 6);
        foreach (var extension in
            certificate.Extensions.Where(static extension => extension.Oid?.Value == SubjectAlternativeNameOid))
        {
            try
            {
                var names = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence();
                while (names.HasData)
                {
                    if (names.PeekTag().HasSameClassAndValue(uri))
                    {
                        uris.Add(names.ReadCharacterString(UniversalTagNumber.IA5String, uri));
                    }
                    else
                    {
                        names.ReadEncodedValue();
                    }
                }
            }
            catch (AsnContentException)
            {
                // The CA signed a malformed extension. Treat it as containing no URIs.
                return [];
            }
        }

        return uris.ToImmutable();
    }
}
