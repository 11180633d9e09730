using Akka.Configuration;
using Hocon = Akka.Configuration.Hocon;

namespace Raft.Actors.Transport.Identity;

/// <summary>Specifies how certificate identities are enforced.</summary>
internal enum IdentityMode
{
    /// <summary>Identities are ignored: any peer with an accepted certificate may send any message.</summary>
    Off,

    /// <summary>Violations are logged, but the message is accepted.</summary>
    Log,

    /// <summary>A message that the sender's certificate does not authorize is rejected.</summary>
    On,
}

/// <summary>The <c>raft.tls</c> settings, together with the server addresses from <c>raft.servers</c>.</summary>
internal sealed record IdentitySettings
{
    private const string Section = "raft.tls";

    /// <summary>The enforcement mode (<c>raft.tls.identities</c>).</summary>
    public required IdentityMode Mode { get; init; }

    /// <summary>The PEM files of the trusted CAs (<c>raft.tls.authority</c>); empty if none is set.</summary>
    public required ImmutableArray<string> AuthorityFiles { get; init; }

    /// <summary>Whether client certificates must carry an identity (<c>raft.tls.clients = named</c>).</summary>
    public required bool ClientsNeedNames { get; init; }

    /// <summary>Whether clients may send Akka.Cluster messages (<c>raft.tls.clients-in-cluster</c>).</summary>
    public required bool ClientsInCluster { get; init; }

    /// <summary>The roles of clients, by the names in their certificates (<c>raft.tls.roles</c>).</summary>
    public required ImmutableDictionary<string, Role> Roles { get; init; }

    /// <summary>The role of all other clients (<c>raft.tls.default-role</c>).</summary>
    public required Role DefaultRole { get; init; }

    /// <summary>The certificates that are explicitly mapped to servers (<c>raft.tls.servers</c>).</summary>
    public required ImmutableArray<ListedCertificate> ListedCertificates { get; init; }

    /// <summary>The servers and addresses in <c>raft.servers</c>, for all groups of this process.</summary>
    public required ImmutableArray<KnownServer> Servers { get; init; }

    /// <summary>Reads the settings from a configuration.</summary>
    /// <exception cref="RaftConfigurationException">A setting is invalid; the message names it.</exception>
    public static IdentitySettings Create(Config config)
    {
        var raft = config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft");
        var groups = GroupSections.Names(config);
        var files = ReadStrings(raft.GetValue("tls.authority"));
        var mode = raft.GetString("tls.identities")?.ToLowerInvariant() switch
        {
            "auto" => files.IsEmpty ? IdentityMode.Off : IdentityMode.On,
            "log" => IdentityMode.Log,
            "off" or "false" or "no" => IdentityMode.Off,
            "on" or "true" or "yes" => IdentityMode.On,
            var other => throw new RaftConfigurationException($"{Section}.identities = '{other}': use auto, off, log or on"),
        };
        if (mode != IdentityMode.Off && files.IsEmpty)
        {
            throw new RaftConfigurationException(
                $"{Section}.identities = '{raft.GetString("tls.identities")}' requires {Section}.authority: without it, any "
                + "certificate authority that this machine trusts could issue a certificate for any server");
        }

        return new IdentitySettings
        {
            Mode = mode,
            AuthorityFiles = files,
            ClientsNeedNames = raft.GetString("tls.clients")?.ToLowerInvariant() switch
            {
                "named" => true,
                "any" => false,
                var other => throw new RaftConfigurationException($"{Section}.clients = '{other}': use named or any"),
            },
            ClientsInCluster = raft.GetBoolean("tls.clients-in-cluster", false),
            Roles = ReadRoles(raft.GetValue("tls.roles")),
            DefaultRole = ParseRole($"{Section}.default-role", raft.GetString("tls.default-role")),
            ListedCertificates = ReadListedCertificates(raft, groups),
            Servers = mode == IdentityMode.Off ? [] :
                [.. groups.SelectMany(group => GroupSections.Read(config, group, own => ReadKnownServers(own, group)))],
        };
    }

    /// <summary>Returns the reason why a certificate is unacceptable, or null if it is acceptable.</summary>
    public string? GetViolation(CertificateIdentity holder) => ClientsNeedNames && !holder.HasName
        ? "identifies neither a server nor a client (docs/operations/security.md, Certificates); set raft.tls.clients = "
            + "any to accept it "
            + "as a client certificate"
        : null;

    /// <summary>
    /// Returns the reason why a certificate may not be used at an address, or null if it may. <c>raft.servers</c> lists only
    /// the initial members, so an unlisted server may have replaced a listed one at its address. A client, or another listed
    /// server, may not claim that address.
    /// </summary>
    public string? GetViolation(CertificateIdentity holder, string host, long port)
    {
        // A process that hosts several groups has one server per group at the same address.
        var serversAtAddress = Servers.Where(server =>
            server.Port == port && server.Host.Equals(host, StringComparison.OrdinalIgnoreCase)).ToArray();
        return serversAtAddress.Length == 0
            || serversAtAddress.Any(server => holder.Servers.Contains(server.Name))
            || (!holder.Servers.IsEmpty && !holder.Servers.Any(own => Servers.Any(server => server.Name == own)))
                ? null
                : $"is {holder}, but raft.servers lists {host}:{port} as the address of server {serversAtAddress[0].Name}";
    }

    /// <summary>Returns a peer's role. If its certificate has several names with a role, the lowest counts.</summary>
    public Role RoleOf(CertificateIdentity holder)
    {
        if (!holder.Servers.IsEmpty)
        {
            return Role.Operate;
        }

        Role? lowest = null;
        foreach (var client in holder.Clients)
        {
            if (Roles.TryGetValue(client.Name, out var role) && !(lowest <= role))
            {
                lowest = role;
            }
        }

        return lowest ?? DefaultRole;
    }

    /// <summary>Parses the value of a setting that names a role.</summary>
    /// <exception cref="RaftConfigurationException">It names none.</exception>
    public static Role ParseRole(string setting, string? text) => text?.ToLowerInvariant() switch
    {
        "read" => Role.Read,
        "write" => Role.Write,
        "operate" => Role.Operate,
        _ => throw new RaftConfigurationException($"{setting} = '{text}': use read, write or operate"),
    };

    private static ImmutableDictionary<string, Role> ReadRoles(Hocon.HoconValue section)
    {
        if (section.IsObject())
        {
            return section.GetObject().Items.ToImmutableDictionary(
                static client => client.Key,
                static client => ParseRole($"{Section}.roles.{client.Key}", client.Value.GetString()));
        }

        // HOCON merges objects, so only an empty string can override the roles of a fallback with none.
        return section.IsString() && section.GetString() is ""
            ? []
            : throw new RaftConfigurationException($"{Section}.roles = '{section}': use {{ NAME = ROLE }}");
    }

    private static ImmutableArray<KnownServer> ReadKnownServers(Config config, string group) =>
    [
        .. RaftSettingsReader.ServersOf(config).Servers.Select(server =>
        {
            var address = Address.Parse(server.Address);
            return new KnownServer(new PrincipalName(group, server.Id.Value), address.Host!, address.Port!.Value);
        }),
    ];

    private static ImmutableArray<ListedCertificate> ReadListedCertificates(Config raft, ImmutableArray<string> groups)
    {
        var listed = ImmutableArray.CreateBuilder<ListedCertificate>();
        var section = raft.GetValue("tls.servers");
        foreach (var (key, value) in section is not null && section.IsObject() ? section.GetObject().Items : [])
        {
            PrincipalName[] names = key.Split('/') switch
            {
                [var server] when ServerId.IsValid(server) => [.. groups.Select(group => new PrincipalName(group, server))],
                [var group, var server] when ServerId.IsValid(group) && ServerId.IsValid(server) =>
                    [new PrincipalName(group, server)],
                _ => throw new RaftConfigurationException(
                    $"{Section}.servers: '{key}' is not a valid server; use its ID, as in n1, or \"GROUP/n1\""),
            };
            var certificates = ReadStrings(value);
            if (certificates.IsEmpty)
            {
                throw new RaftConfigurationException(
                    $"{Section}.servers.{key}: identify the certificate by its DNS name, common name or URI, or as "
                    + "sha256:THUMBPRINT");
            }

            listed.AddRange(
                from name in names
                from text in certificates
                select new ListedCertificate(name, ListedCertificate.Normalize(text)));
        }

        return listed.ToImmutable();
    }

    /// <summary>Reads a setting that is either a string or a list of strings.</summary>
    private static ImmutableArray<string> ReadStrings(Hocon.HoconValue? value) => value is null ? []
        : [.. (value.IsArray() ? value.GetStringList() : [value.GetString()])
            .Where(static text => !string.IsNullOrWhiteSpace(text))];
}

/// <summary>A server and its address from <c>raft.servers</c>.</summary>
internal sealed record KnownServer(PrincipalName Name, string Host, long Port);
