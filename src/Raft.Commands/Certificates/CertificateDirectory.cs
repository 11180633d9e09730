using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Storage.Files;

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

        // An empty output directory begins a rotation, which must not end with the CA that it is meant to replace.
        if (!isNew && (!Directory.Exists(directory) || !Directory.EnumerateFileSystemEntries(directory).Any()))
        {
            throw new RaftConfigurationException(
                $"'{directory}' is empty, but the existing CA in '{authorityDirectory}' would sign its certificates. To rotate "
                + $"the CA, name an empty --authority too. To keep it, copy '{AuthorityCertificate}' to '{AuthorityFile}'");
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

    /// <summary>Returns the path of the .pfx file with an owner's certificate and private key.</summary>
    public string PfxPath(CertificateOwner owner) => Path.Combine(directory, owner.Name, owner.Name + ".pfx");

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
