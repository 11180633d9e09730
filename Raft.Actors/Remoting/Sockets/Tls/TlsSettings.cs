using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;

namespace Raft.Actors.Remoting.Sockets.Tls;

/// <summary>
/// The section <c>akka.remote.dot-netty.tcp.ssl</c>, or the application's <see cref="DotNettySslSetup"/>, which wins as with
/// Akka's own transport.
/// </summary>
internal sealed record TlsSettings
{
    /// <summary>Where Akka.Remote's settings of the transport stand, for messages.</summary>
    public const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>Whether who connects must show a certificate too.</summary>
    public required bool Mutual { get; init; }

    /// <summary>The faults of a peer's certificate that are forgiven.</summary>
    public required SslPolicyErrors Forgiven { get; init; }

    /// <summary>The application's own check, in the place of ours.</summary>
    public required CertificateValidationCallback? Validator { get; init; }

    /// <summary>Whether a certificate must name the host that is connected to.</summary>
    public bool ChecksHosts => !Forgiven.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch);

    /// <summary>Reads the settings.</summary>
    /// <param name="system">May have a <see cref="DotNettySslSetup"/>.</param>
    /// <param name="config">The section <c>akka.remote.dot-netty.tcp</c>.</param>
    /// <param name="policy">The demands that the settings must not take away; null: none.</param>
    /// <exception cref="ConfigurationException">They do not make sense together; the message names them.</exception>
    public static TlsSettings Create(ActorSystem system, Config config, IPeerPolicy? policy)
    {
        var setup = SetupOf(system);
        var suppressed = setup?.SuppressValidation ?? config.GetBoolean("ssl.suppress-validation", false);
        var named = setup?.ValidateCertificateHostname ?? config.GetBoolean("ssl.validate-certificate-hostname", false);
        var mutual = setup?.RequireMutualAuthentication ?? config.GetBoolean("ssl.require-mutual-authentication", true);
        if (suppressed && policy is { AuthorityFiles.IsEmpty: false })
        {
            throw new ConfigurationException(
                $"{Tcp}.ssl.suppress-validation = on lets in every certificate, whatever {policy.AuthoritySetting} is");
        }

        if (!mutual && policy is { JudgesPeers: true })
        {
            throw new ConfigurationException(
                $"peers are told apart by their certificates, which needs {Tcp}.ssl.require-mutual-authentication = on");
        }

        return new TlsSettings
        {
            Mutual = mutual,
            Forgiven = (suppressed ? SslPolicyErrors.RemoteCertificateChainErrors : SslPolicyErrors.None)
                | (named ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateNameMismatch),
            Validator = setup?.CustomValidator,
        };
    }

    /// <summary>The certificate that they name.</summary>
    /// <exception cref="ConfigurationException">There is none; the message says why.</exception>
    public static OwnCertificate Certificate(ActorSystem system, Config config, ILoggingAdapter log)
    {
        if (SetupOf(system)?.Certificate is { } made)
        {
            return new OwnCertificate(made, log, TimeProvider.System);
        }

        var section = config.GetConfig("ssl.certificate") ?? Config.Empty;
        return section.GetBoolean("use-thumbprint-over-file", false)
            ? new OwnCertificate(OutOfStore(section), log, TimeProvider.System)
            : new OwnCertificate(FileOf(section), log, TimeProvider.System);
    }

    /// <summary>The file that the section <c>ssl.certificate</c> names.</summary>
    /// <exception cref="ConfigurationException">A flag is unknown.</exception>
    public static CertificateFile FileOf(Config section)
    {
        var flags = X509KeyStorageFlags.DefaultKeySet;
        foreach (var name in section.GetStringList("flags", []))
        {
            var plain = name.Replace("-", string.Empty, StringComparison.Ordinal);
            flags |= Enum.TryParse<X509KeyStorageFlags>(plain, ignoreCase: true, out var flag)
                ? flag
                : throw new ConfigurationException(
                    $"{Tcp}.ssl.certificate.flags: '{name}' is none of default-key-set, exportable, "
                    + "machine-key-set, persist-key-set, user-key-set, user-protected");
        }

        return new CertificateFile(section.GetString("path", string.Empty), section.GetString("password", string.Empty), flags);
    }

    private static DotNettySslSetup? SetupOf(ActorSystem system) =>
        system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } setup ? setup.Value : null;

    private static X509Certificate2 OutOfStore(Config section)
    {
        var thumbprint = section.GetString("thumbprint", string.Empty);
        var location = section.GetString("store-location", "current-user") == "local-machine"
            ? StoreLocation.LocalMachine
            : StoreLocation.CurrentUser;
        var name = section.GetString("store-name", string.Empty) is { Length: > 0 } given ? given : "My";
        using var store = new X509Store(name, location);
        store.Open(OpenFlags.ReadOnly);
        return store.Certificates.Find(X509FindType.FindByThumbprint, thumbprint, validOnly: false).FirstOrDefault()
            ?? throw new ConfigurationException(
                $"{Tcp}.ssl.certificate.thumbprint = '{thumbprint}': the store {location}/{name} has no such certificate");
    }
}
