using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Storage.Files;
using Raft.Actors.Transport.Identity;

namespace Raft.Commands.Certificates;

/// <summary>
/// The on-disk layout of a group's certificates: a shared <c>authority.pem</c>, and one subdirectory per server and client.
/// The certificate authority (CA) and its private key are stored in a separate directory.
/// </summary>
/// <param name="directory">The output directory for certificates.</param>
/// <param name="authorityDirectory">The directory that holds the CA's private key.</param>
internal sealed class CertificateDirectory(string directory, string authorityDirectory)
{
    /// <summary>The path of the CA certificate that is distributed to all servers and clients.</summary>
    public string AuthorityFile { get; } = Path.Combine(directory, "authority.pem");

    private string AuthorityCertificate { get; } = Path.Combine(authorityDirectory, "authority.pem");

    private string AuthorityKey { get; } = Path.Combine(authorityDirectory, "authority.key");

    /// <summary>Loads the CA, or creates it if it does not exist.</summary>
    /// <param name="create">Creates a new CA.</param>
    /// <param name="isNew">Whether the CA was created by this call.</param>
    /// <exception cref="RaftConfigurationException">
    /// The CA's key or certificate is missing, or the output directory belongs to a different CA; the message names the file.
    /// </exception>
    public X509Certificate2 LoadOrCreateAuthority(Func<X509Certificate2> create, out bool isNew)
    {
        var hasKey = File.Exists(AuthorityKey);
        var hasCertificate = File.Exists(AuthorityCertificate);
        isNew = !hasKey && !hasCertificate;
        if (isNew && File.Exists(AuthorityFile))
        {
            throw new RaftConfigurationException(
                $"'{AuthorityFile}' exists, but its key '{AuthorityKey}' is missing; pass the key's directory with "
                + "--authority, or use another --out");
        }

        if (hasKey != hasCertificate)
        {
            throw new RaftConfigurationException(
                $"'{(hasKey ? AuthorityCertificate : AuthorityKey)}' is missing, but "
                + $"'{(hasKey ? AuthorityKey : AuthorityCertificate)}' exists; restore the missing file, or use another "
                + "--authority");
        }

        // A new output directory begins a rotation or another cluster, and neither may end up with the existing CA.
        if (!isNew && !File.Exists(AuthorityFile))
        {
            throw new RaftConfigurationException(
                $"'{directory}' has no CA yet, but the existing one in '{authorityDirectory}' would sign its certificates. "
                + "To rotate the CA, or for another cluster, name an empty --authority too. To keep it, copy "
                + $"'{AuthorityCertificate}' to '{AuthorityFile}'");
        }

        X509Certificate2 authority;
        if (isNew)
        {
            authority = create();
            PrivateFiles.CreateRoot(authorityDirectory);
            Write(AuthorityKey, authority.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem(), isSecret: true);
            Write(AuthorityCertificate, authority.ExportCertificatePem(), isSecret: false);
        }
        else
        {
            authority = ReadAuthority();
        }

        var pem = authority.ExportCertificatePem() + "\n";
        if (!File.Exists(AuthorityFile))
        {
            Directory.CreateDirectory(directory);
            Write(AuthorityFile, pem, isSecret: false);
        }
        else if (!File.ReadAllText(AuthorityFile).Contains(pem.Trim(), StringComparison.Ordinal))
        {
            throw new RaftConfigurationException(
                $"'{AuthorityFile}' does not contain the CA certificate '{AuthorityCertificate}'; use another --out or "
                    + "--authority");
        }

        return authority;
    }

    /// <summary>
    /// Refuses servers that have nothing in common with those that already have a certificate here. They are then another
    /// cluster, such as staging, and a shared CA would let each cluster change the other's data.
    /// </summary>
    /// <exception cref="RaftConfigurationException">No server has both the name and a host of an existing one.</exception>
    public void RequireSameCluster(IReadOnlyList<CertificateOwner> servers)
    {
        var existing = new List<string>();
        var names = new DirectoryInfo(directory).EnumerateDirectories().Select(static folder => folder.Name);
        foreach (var name in names.Where(name => File.Exists(PfxPath(name))).Order(StringComparer.Ordinal))
        {
            using var certificate = X509CertificateLoader.LoadPkcs12FromFile(PfxPath(name), password: null);
            var identity = CertificateIdentity.Of(certificate, []);
            if (identity.Servers.IsEmpty)
            {
                continue;
            }

            if (servers.Any(server => server.Name == name && DistinctiveHostsOf(server).Any(identity.MatchesHost)))
            {
                return;
            }

            existing.Add(name);
        }

        if (servers.Count > 0 && existing.Count > 0)
        {
            throw new RaftConfigurationException(
                $"'{directory}' belongs to the cluster of {string.Join(", ", existing)}, but --servers names none of them with "
                + "a host that its certificate has. For another cluster, use another --out, because clusters that share a CA "
                + "can change each other's data. For the same cluster, also name one of those servers with its present host");
        }
    }

    /// <summary>Returns the path of the .pfx file with an owner's certificate and private key.</summary>
    public string PfxPath(CertificateOwner owner) => PfxPath(owner.Name);

    /// <summary>Returns whether a certificate has been issued to the owner.</summary>
    public bool HasCertificate(CertificateOwner owner) => File.Exists(PfxPath(owner));

    /// <summary>Writes a certificate and its private key in .pfx and PEM format. Each file is replaced atomically.</summary>
    public void Write(CertificateOwner owner, X509Certificate2 certificate)
    {
        var ownerDirectory = Path.Combine(directory, owner.Name);
        PrivateFiles.CreateRoot(ownerDirectory);
        var key = certificate.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem();
        Write(Path.Combine(ownerDirectory, owner.Name + ".key"), key, isSecret: true);
        Write(Path.Combine(ownerDirectory, owner.Name + ".pem"), certificate.ExportCertificatePem(), isSecret: false);

        // The .pfx file is written last, because its existence marks the certificate as issued and a running host watches it.
        Write(
            PfxPath(owner), certificate.ExportPkcs12(Pkcs12ExportPbeParameters.Pbes2Aes256Sha256, password: null),
            isSecret: true);
    }

    // The servers of any cluster may also have a loopback address.
    private static IEnumerable<string> DistinctiveHostsOf(CertificateOwner server) => server.Hosts
        .Where(static host => IPAddress.TryParse(host, out var address) ? !IPAddress.IsLoopback(address) : host != "localhost")
        .DefaultIfEmpty(server.Hosts[0]);

    private string PfxPath(string name) => Path.Combine(directory, name, name + ".pfx");

    private X509Certificate2 ReadAuthority()
    {
        try
        {
            return X509Certificate2.CreateFromPemFile(AuthorityCertificate, AuthorityKey);
        }
        catch (CryptographicException exception)
        {
            throw new RaftConfigurationException(
                $"'{AuthorityCertificate}' and '{AuthorityKey}' are not a certificate authority created by this command: "
                    + $"{exception.Message}",
                exception);
        }
    }

    private static void Write(string path, string text, bool isSecret) =>
        Write(path, System.Text.Encoding.ASCII.GetBytes(text.EndsWith('\n') ? text : text + "\n"), isSecret);

    private static void Write(string path, byte[] bytes, bool isSecret) =>
        AtomicFile.Replace(path, _ => bytes, isDurable: true, isPublic: !isSecret);
}
