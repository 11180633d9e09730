using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using Akka.Remote.Transport.DotNetty;
using Raft.Actors.Transport.Identity;
using Raft.Actors.Transport.Tls;

namespace Raft.Actors.Transport.Classic;

/// <summary>Refuses a port of Akka.Remote that strangers could use, and TLS settings that would protect nothing.</summary>
/// <param name="system">The actor system's configuration.</param>
/// <param name="section">The path of the transport's settings.</param>
/// <param name="setup">The application's TLS setup, which takes precedence over those settings.</param>
internal sealed class PortProtection(Config system, string section = TlsSettings.Tcp, DotNettySslSetup? setup = null)
{
    private const string Docs = "docs/operations/security.md";

    /// <summary>Whether the transport is Raft's, which alone reads <c>raft.tls</c>.</summary>
    private bool IsRaftTransport => Type.GetType(Transport.GetString("transport-class", string.Empty)) == typeof(RaftTransport);

    /// <summary>Whether <c>raft.tls.insecure</c> allows an unprotected port.</summary>
    public bool IsInsecureAllowed => RaftSettingsReader.ReadValue(
        system.WithFallback(RaftSettings.DefaultConfig()), "raft.tls.insecure", SettingType.Boolean,
        static value => value.GetBoolean());

    /// <summary>The transport's settings.</summary>
    public Config Transport { get; init; } = system.GetConfig(section) ?? Config.Empty;

    private bool HasTls => Transport.GetBoolean("enable-ssl", false);

    private bool IsMutual =>
        setup?.RequireMutualAuthentication ?? Transport.GetBoolean("ssl.require-mutual-authentication", true);

    private bool HasValidator => setup?.CustomValidator is not null;

    private bool AcceptsAnyCertificate =>
        !HasValidator && (setup?.SuppressValidation ?? Transport.GetBoolean("ssl.suppress-validation", false));

    /// <summary>Describes a port beyond loopback that lacks mutual TLS; null if there is none.</summary>
    public string? FindExposure()
    {
        var lack = (HasTls, IsMutual, AcceptsAnyCertificate) switch
        {
            (false, _, _) => "without mutual TLS",
            (_, false, _) => "without mutual TLS (ssl.require-mutual-authentication is off)",
            (_, _, true) => "without mutual TLS (ssl.suppress-validation is on)",
            _ when !IsRaftTransport && !HasValidator =>
                "with a transport that trusts every certificate authority of this machine (RaftRemoting.Defaults selects Raft's)",
            _ => null,
        };
        var host = Transport.GetString("hostname", string.Empty).Trim();
        return lack is null || IsLoopback(host)
            ? null
            : $"Akka.Remote listens on {(host.Length == 0 ? "all addresses" : host)} ({section}.hostname) {lack}";
    }

    /// <exception cref="RaftConfigurationException">The port is unprotected, or a setting would be ignored.</exception>
    public void Require()
    {
        RequireEffectiveSettings(IdentitySettings.Create(system));
        if (!IsInsecureAllowed && FindExposure() is { } exposure)
        {
            throw new RaftConfigurationException(
                $"{exposure}, so anyone who can reach it could read and change all data. Run 'raftctl certificates --out DIR "
                + $"--group {string.Join(',', GroupSections.Names(system))} --servers ID=HOST,… --clients NAME=HOST,…', and give "
                + $"each process its file in {section}.ssl.certificate.path and authority.pem in raft.tls.authority ({Docs}). "
                + "Or listen on 127.0.0.1; or, if you trust everyone on the network, set raft.tls.insecure = on");
        }
    }

    private static bool IsLoopback(string host)
    {
        try
        {
            var addresses = host.Length == 0 ? [IPAddress.Any]
                : IPAddress.TryParse(host.Trim('[', ']'), out var literal) ? [literal] : Dns.GetHostAddresses(host);
            return addresses.All(IPAddress.IsLoopback);
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException)
        {
            // A container's name may resolve a moment later, when the transport binds it.
            return false;
        }
    }

    private void RequireEffectiveSettings(IdentitySettings identity)
    {
        if (!identity.AuthorityFiles.IsEmpty && !IsRaftTransport)
        {
            throw new RaftConfigurationException(
                $"raft.tls.authority is set, but {section}.transport-class is not Raft's, and would ignore it; use "
                + "RaftRemoting.Defaults as a fallback of the actor system's configuration, and set no transport of your own");
        }

        if (!identity.AuthorityFiles.IsEmpty && !HasTls)
        {
            throw new RaftConfigurationException(
                $"raft.tls.authority is set, but has no effect without {section}.enable-ssl = on");
        }

        if (identity.AuthorityFiles.IsEmpty && IsRaftTransport && HasTls && !HasValidator && !AcceptsAnyCertificate)
        {
            throw new RaftConfigurationException(
                "raft.tls.authority is not set, so a certificate from any authority that this machine trusts would give access "
                + "to all data; set it to the PEM file of the authority that signed your certificates, such as authority.pem. If "
                + $"they carry no identities, also set raft.tls.identities = off ({Docs})");
        }

        if (identity.Mode == IdentityMode.Off && (!identity.Roles.IsEmpty || identity.DefaultRole != Role.Write))
        {
            var setting = identity.Roles.IsEmpty ? "raft.tls.default-role" : "raft.tls.roles";
            var remedy = identity.AuthorityFiles.IsEmpty
                ? $"set {section}.ssl.certificate.path and raft.tls.authority"
                : "remove raft.tls.identities = off";
            throw new RaftConfigurationException(
                $"{setting} would be ignored, and every client could do everything, because no certificate's identity is "
                + $"checked; {remedy}, or remove the roles ({Docs})");
        }
    }
}
