using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;

namespace Raft.Actors.Transport.Tls;

/// <summary>
/// The TLS settings from <c>akka.remote.dot-netty.tcp.ssl</c>, or from the application's <see cref="DotNettySslSetup"/>,
/// which takes precedence as it does in Akka's own transport.
/// </summary>
internal sealed record TlsSettings
{
    /// <summary>The configuration path of the transport's settings, for error messages.</summary>
    public const string Tcp = "akka.remote.dot-netty.tcp";

    /// <summary>Whether the connecting side must also present a certificate (mutual TLS).</summary>
    public required bool Mutual { get; init; }

    /// <summary>The validation errors to ignore in a peer's certificate.</summary>
    public required SslPolicyErrors IgnoredErrors { get; init; }

    /// <summary>The application's custom validator, which replaces the built-in checks.</summary>
    public required CertificateValidationCallback? Validator { get; init; }

    /// <summary>Whether a peer's certificate must match the host name that this side connects to.</summary>
    public bool ChecksHosts => !IgnoredErrors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch);

    /// <summary>Reads the settings.</summary>
    /// <param name="system">The actor system, which may have a <see cref="DotNettySslSetup"/>.</param>
    /// <param name="config">The <c>akka.remote.dot-netty.tcp</c> section.</param>
    /// <param name="policy">The requirements that the settings must not weaken; null if there are none.</param>
    /// <exception cref="ConfigurationException">The settings conflict; the message names them.</exception>
    public static TlsSettings Create(ActorSystem system, Config config, IPeerPolicy? policy)
    {
        var setup = SetupOf(system);
        var suppressed = setup?.SuppressValidation ?? config.GetBoolean("ssl.suppress-validation", false);
        var validatesHostname = setup?.ValidateCertificateHostname
            ?? config.GetBoolean("ssl.validate-certificate-hostname", false);
        var mutual = setup?.RequireMutualAuthentication ?? config.GetBoolean("ssl.require-mutual-authentication", true);
        if (suppressed && policy is { AuthorityFiles.IsEmpty: false })
        {
            throw new ConfigurationException(
                $"{Tcp}.ssl.suppress-validation = on accepts every certificate, regardless of {policy.AuthoritySetting}");
        }

        if (!mutual && policy is { JudgesPeers: true })
        {
            throw new ConfigurationException(
                $"identifying peers by their certificates requires {Tcp}.ssl.require-mutual-authentication = on");
        }

        return new TlsSettings
        {
            Mutual = mutual,
            IgnoredErrors = (suppressed ? SslPolicyErrors.RemoteCertificateChainErrors : SslPolicyErrors.None)
                | (validatesHostname ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateNameMismatch),
            Validator = setup?.CustomValidator,
        };
    }

    /// <summary>Loads the configured certificate.</summary>
    /// <exception cref="ConfigurationException">The certificate cannot be loaded; the message gives the reason.</exception>
    public static LocalCertificate LoadCertificate(ActorSystem system, Config config, ILoggingAdapter log)
    {
        var check = OwnCertificateCheck.Find(system);
        if (SetupOf(system) is { } setup && WaitForCertificate(setup) is { } supplied)
        {
            return new LocalCertificate(supplied, log, TimeProvider.System, check, () => setup.Certificate);
        }

        var section = config.GetConfig("ssl.certificate") ?? Config.Empty;
        return section.GetBoolean("use-thumbprint-over-file", false)
            ? new LocalCertificate(LoadFromStore(section), log, TimeProvider.System, check)
            : new LocalCertificate(FileOf(section), log, TimeProvider.System, check);
    }

    /// <summary>Returns the certificate file configured in the <c>ssl.certificate</c> section.</summary>
    /// <exception cref="ConfigurationException">A key storage flag is unknown.</exception>
    public static CertificateFile FileOf(Config section)
    {
        RefuseCommonName(section);
        var flags = X509KeyStorageFlags.DefaultKeySet;
        foreach (var name in section.GetStringList("flags", []))
        {
            var flagName = name.Replace("-", string.Empty, StringComparison.Ordinal);
            flags |= Enum.TryParse<X509KeyStorageFlags>(flagName, ignoreCase: true, out var flag)
                ? flag
                : throw new ConfigurationException(
                    $"{Tcp}.ssl.certificate.flags: '{name}' is not one of default-key-set, exportable, machine-key-set, "
                    + "persist-key-set, user-key-set, user-protected");
        }

        return new CertificateFile(section.GetString("path", string.Empty), section.GetString("password", string.Empty), flags);
    }

    public static DotNettySslSetup? SetupOf(ActorSystem system) =>
        system.Settings.Setup.Get<DotNettySslSetup>() is { HasValue: true } setup ? setup.Value : null;

    // The first read of a TlsCertificateSource only starts its look-up. It throws meanwhile, as it does if that finds nothing.
    private static X509Certificate2? WaitForCertificate(DotNettySslSetup setup)
    {
        X509Certificate2? certificate = null;
        InvalidOperationException? failure = null;
        return SpinWait.SpinUntil(TryRead, TimeSpan.FromSeconds(10))
            ? certificate
            : throw new ConfigurationException($"DotNettySslSetup has no certificate: {failure!.Message}", failure);

        bool TryRead()
        {
            try
            {
                certificate = setup.Certificate;
                return true;
            }
            catch (InvalidOperationException missing)
            {
                failure = missing;
                return false;
            }
        }
    }

    private static void RefuseCommonName(Config section)
    {
        if (section.GetString("common-name", string.Empty) is { Length: > 0 } name)
        {
            throw new ConfigurationException(
                $"{Tcp}.ssl.certificate.common-name = '{name}': Raft's transport does not search a store by name; use path or "
                + "thumbprint, or DotNettySslSetup.FromSource with TlsCertificateSource.FromStore");
        }
    }

    private static X509Certificate2 LoadFromStore(Config section)
    {
        RefuseCommonName(section);
        var thumbprint = section.GetString("thumbprint", string.Empty);
        var location = section.GetString("store-location", "current-user") == "local-machine"
            ? StoreLocation.LocalMachine
            : StoreLocation.CurrentUser;
        var name = section.GetString("store-name", string.Empty) is { Length: > 0 } configuredName ? configuredName : "My";
        using var store = new X509Store(name, location);
        store.Open(OpenFlags.ReadOnly);
        return store.Certificates.Find(X509FindType.FindByThumbprint, thumbprint, validOnly: false).FirstOrDefault()
            ?? throw new ConfigurationException(
                $"{Tcp}.ssl.certificate.thumbprint = '{thumbprint}': the store {location}/{name} has no such certificate");
    }
}
