using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;

namespace Raft.Actors.Transport.Tls;

/// <summary>A PKCS #12 file with a certificate and its private key.</summary>
/// <param name="Path">The file's path.</param>
/// <param name="Password">The file's password.</param>
/// <param name="Flags">The key storage flags.</param>
internal sealed record CertificateFile(string Path, string Password, X509KeyStorageFlags Flags)
{
    private const string Setting = "akka.remote.dot-netty.tcp.ssl.certificate";

    /// <summary>Reads and parses the file.</summary>
    /// <exception cref="ConfigurationException">The file cannot be read or parsed; the message gives the reason.</exception>
    public (SslStreamCertificateContext Context, byte[] ReadBytes) Read()
    {
        var bytes = ReadBytes();
        return (Parse(bytes), bytes);
    }

    /// <summary>Reads the file's raw content.</summary>
    /// <exception cref="ConfigurationException">The file cannot be read; the message gives the reason.</exception>
    public byte[] ReadBytes()
    {
        if (Path.Length == 0)
        {
            throw new ConfigurationException(
                $"{Setting}.path is not set; with enable-ssl it must name a .pfx file (PKCS #12)");
        }

        if (Directory.Exists(Path))
        {
            throw new ConfigurationException(
                $"{Setting}.path = '{Path}': this is a folder; name a .pfx file, which is reloaded when it changes");
        }

        try
        {
            return File.ReadAllBytes(Path);
        }
        catch (Exception unreadable) when (unreadable is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new ConfigurationException($"{Setting}.path = '{Path}': the file does not exist", unreadable);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"{Setting}.path = '{Path}': the file cannot be read: {unreadable.Message}", unreadable);
        }
    }

    /// <summary>Parses the certificate, its private key and any intermediate certificates.</summary>
    /// <exception cref="ConfigurationException">
    /// The content is invalid or has no private key; the message gives the reason.
    /// </exception>
    public SslStreamCertificateContext Parse(byte[] bytes)
    {
        try
        {
            var all = X509CertificateLoader.LoadPkcs12Collection(bytes, Password, Flags);
            var leaf = all.FirstOrDefault(static certificate => certificate.HasPrivateKey)
                ?? throw new ConfigurationException(
                    $"{Setting}.path = '{Path}': the file contains no certificate with a private key");
            all.Remove(leaf);
            return SslStreamCertificateContext.Create(leaf, all, offline: true);
        }
        catch (CryptographicException malformed)
        {
            throw new ConfigurationException(
                $"{Setting}.path = '{Path}': .NET failed to load it ({malformed.Message}); it must be a .pfx file (PKCS #12) "
                    + $"within .NET's limits, and {Setting}.password must be its password",
                malformed);
        }
    }
}
