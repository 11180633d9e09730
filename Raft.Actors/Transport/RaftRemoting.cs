using System.Security.Cryptography.X509Certificates;
using Akka.Configuration;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Sockets;

namespace Raft;

/// <summary>Default settings and startup checks for running Raft over Akka.Remote. All members are thread-safe.</summary>
public static class RaftRemoting
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    // An actor system has one of each, so Raft cannot keep these to its own traffic.
    private static readonly string[] SharedKeys =
    [
        "akka.scheduler.implementation", "akka.coordinated-shutdown.phases.before-service-unbind.timeout",
        $"{Tcp}.transport-class", $"{Tcp}.maximum-frame-size", $"{Tcp}.send-buffer-size", $"{Tcp}.receive-buffer-size",
    ];

    /// <summary>
    /// The recommended Akka.Remote settings. Use them as a fallback of the actor system's configuration; the Raft.Hosting
    /// builder does this automatically.
    /// </summary>
    /// <remarks>
    /// With these settings, broken connections are retried quickly, unresponsive ones are dropped, and each side writes on
    /// its own connection (remoting.conf gives the reasons). Every inbound frame passes the inbound filter
    /// (<c>raft.inbound-filter</c> in reference.conf), which admits only the messages that a group needs.
    /// <para>The <c>akka</c> section of reference.conf is included, because it registers the serializer and messages can
    /// arrive as soon as the actor system listens, before any extension starts. The <c>raft</c> section is not included, so a
    /// later fallback, such as the host's own, still takes effect.</para>
    /// </remarks>
    /// <example>
    /// <code>
    /// var system = ActorSystem.Create("bank", config.WithFallback(RaftRemoting.Defaults));
    /// </code>
    /// </example>
    public static Config Defaults { get; } =
        ConfigurationFactory.FromResource("Raft.Actors.remoting.conf", typeof(RaftRemoting).Assembly)
            .WithFallback(GroupSections.WrapSection("akka", RaftSettings.DefaultConfig().GetValue("akka")));

    /// <summary>
    /// The part of <see cref="Defaults"/> for an actor system that the application uses too. It omits the settings of
    /// connections, because Raft opens its own there.
    /// </summary>
    internal static Config SharedDefaults { get; } = ConfigurationFactory
        .ParseString(string.Join('\n', SharedKeys.Select(static key => $"{key} = {HoconText.Quote(Defaults.GetString(key))}")))
        .WithFallback(GroupSections.WrapSection("akka", RaftSettings.DefaultConfig().GetValue("akka")))
        .WithFallback("raft.remoting.separate-connections = on");

    /// <summary>
    /// Loads this server's certificate and the trusted certificate authorities, to report configuration errors before
    /// startup. Does nothing unless <c>akka.remote.dot-netty.tcp.enable-ssl</c> is on. If identities are enforced
    /// (<c>raft.tls</c>), the certificate must identify this server.
    /// </summary>
    /// <param name="systemConfig">The actor system's configuration.</param>
    /// <exception cref="RaftConfigurationException">
    /// The certificate cannot be used; the message names the setting and the reason.
    /// </exception>
    internal static void RequireCertificate(Config systemConfig)
    {
        ArgumentNullException.ThrowIfNull(systemConfig);
        if (!systemConfig.GetBoolean($"{Tcp}.enable-ssl", false))
        {
            return;
        }

        try
        {
            RequireCertificate(systemConfig, IdentitySettings.Create(systemConfig));
        }
        catch (ConfigurationException exception)
        {
            throw new RaftConfigurationException(exception.Message, exception);
        }
    }

    private static void RequireCertificate(Config systemConfig, IdentitySettings identity)
    {
        if (!identity.AuthorityFiles.IsEmpty)
        {
            _ = SocketTransport.ReadAuthorities(new GroupCertificatePolicy(identity));
        }

        if (!systemConfig.GetBoolean($"{Tcp}.ssl.certificate.use-thumbprint-over-file", false))
        {
            var section = systemConfig.GetConfig($"{Tcp}.ssl.certificate") ?? Config.Empty;
            var certificate = SocketTransport.ReadCertificate(section);
            if (identity.Mode == IdentityMode.On)
            {
                foreach (var group in GroupSections.Names(systemConfig))
                {
                    RequireOwnIdentity(
                        identity, certificate, section.GetString("path"),
                        GroupSections.ForGroup(systemConfig, group).WithFallback(RaftSettings.DefaultConfig()));
                }
            }
        }
    }

    private static void RequireOwnIdentity(IdentitySettings identity, X509Certificate2 certificate, string path, Config config)
    {
        var server = new PrincipalName(config.GetString("raft.group"), config.GetString("raft.server-id"));
        var holder = CertificateIdentity.Of(certificate, identity.ListedCertificates);
        if (server.Name.Length > 0 && !holder.Servers.Contains(server))
        {
            throw new RaftConfigurationException(
                $"{Tcp}.ssl.certificate.path = '{path}': the certificate is {holder}, but this is server {server}, so its "
                + "peers would reject it; use a certificate that identifies this server "
                + $"({CertificateUri.OfServer(server.Group, new ServerId(server.Name))}), as from 'raftctl certificates "
                + $"--renew' with {server.Group} in --group, or list the certificate in raft.tls.servers");
        }
    }
}
