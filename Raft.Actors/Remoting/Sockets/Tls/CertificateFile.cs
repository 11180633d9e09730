using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;

namespace Raft.Actors.Remoting.Sockets.Tls;

/// <summary>A PKCS #12 file with a certificate and its key.</summary>
/// <param name="Path">Where it is.</param>
/// <param name="Password">Its password.</param>
/// <param name="Flags">Where .NET keeps the key.</param>
internal sealed record CertificateFile(string Path, string Password, X509KeyStorageFlags Flags)
{
    private const string Setting = "akka.remote.dot-netty.tcp.ssl.certificate";

    /// <summary>Reads and understands it.</summary>
    /// <exception cref="ConfigurationException">It cannot be; the message says why.</exception>
    public (SslStreamCertificateContext Context, byte[] Bytes) Read()
    {
        var bytes = Bytes();
        return (Parse(bytes), bytes);
    }

    /// <summary>Reads its content.</summary>
    /// <exception cref="ConfigurationException">It cannot be read; the message says why.</exception>
    public byte[] Bytes()
    {
        if (Path.Length == 0)
        {
            throw new ConfigurationException(
                $"{Setting}.path is not set; with enable-ssl it must name a .pfx file (PKCS #12)");
        }

        try
        {
            return File.ReadAllBytes(Path);
        }
        catch (Exception unreadable) when (unreadable is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new ConfigurationException($"{Setting}.path = '{Path}': there is no such file", unreadable);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            throw new ConfigurationException(
                $"{Setting}.path = '{Path}': it cannot be read: {unreadable.Message}", unreadable);
        }
    }

    /// <summary>The certificate with its key, and the others that stand beside it.</summary>
    /// <exception cref="ConfigurationException">There is none; the message says why.</exception>
    public SslStreamCertificateContext Parse(byte[] bytes)
    {
        try
        {
            var all = X509CertificateLoader.LoadPkcs12Collection(bytes, Password, Flags);
            var own = all.FirstOrDefault(static certificate => certificate.HasPrivateKey)
                ?? throw new ConfigurationException($"{Setting}.path = '{Path}': it holds no certificate with a private key");
            all.Remove(own);
            return SslStreamCertificateContext.Create(own, all, offline: true);
        }
        catch (CryptographicException malformed)
        {
            throw new ConfigurationException(
                $"{Setting}.path = '{Path}': .NET failed to load it ({malformed.Message}); "
                    + $"it must be a .pfx file (PKCS #12) within .NET's limits, and {Setting}.password its password",
                malformed);
        }
    }
}
