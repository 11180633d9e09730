using Akka.Configuration;
using Raft.Actors.Settings;
using Hocon = Akka.Configuration.Hocon;

namespace Raft.Actors.Remoting.Identity;

/// <summary>The use that is made of the holder's name in a certificate.</summary>
internal enum IdentityMode
{
    /// <summary>Nothing: any certificate that is accepted may say anything.</summary>
    Off,

    /// <summary>A message that would be refused is logged and let in.</summary>
    Log,

    /// <summary>A message that its sender's certificate does not allow is refused.</summary>
    On,
}

/// <summary>The section <c>raft.tls</c>, and what <c>raft.servers</c> says of addresses.</summary>
internal sealed record IdentitySettings
{
    private const string Section = "raft.tls";

    /// <summary><c>raft.tls.identities</c>.</summary>
    public required IdentityMode Mode { get; init; }

    /// <summary><c>raft.tls.authority</c>: PEM files; none: what the machine trusts.</summary>
    public required ImmutableArray<string> AuthorityFiles { get; init; }

    /// <summary><c>raft.tls.clients = named</c>.</summary>
    public required bool ClientsNeedNames { get; init; }

    /// <summary><c>raft.tls.clients-in-cluster</c>.</summary>
    public required bool ClientsInCluster { get; init; }

    /// <summary><c>raft.tls.servers</c>.</summary>
    public required ImmutableArray<ListedCertificate> Listed { get; init; }

    /// <summary><c>raft.servers</c>, of each group of the process: the servers and their addresses.</summary>
    public required ImmutableArray<KnownServer> Servers { get; init; }

    /// <summary>Reads the section out of a configuration.</summary>
    /// <exception cref="RaftConfigurationException">A setting does not make sense; the message names it.</exception>
    public static IdentitySettings Create(Config config)
    {
        var raft = config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft");
        var groups = GroupSections.Names(config);
        var files = Texts(raft.GetValue("tls.authority"));
        var mode = raft.GetString("tls.identities") switch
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
                $"{Section}.identities = '{raft.GetString("tls.identities")}' needs {Section}.authority: "
                + "without it, every authority that this machine trusts could make any server's certificate");
        }

        return new IdentitySettings
        {
            Mode = mode,
            AuthorityFiles = files,
            ClientsNeedNames = raft.GetString("tls.clients") switch
            {
                "named" => true,
                "any" => false,
                var other => throw new RaftConfigurationException($"{Section}.clients = '{other}': use named or any"),
            },
            ClientsInCluster = raft.GetBoolean("tls.clients-in-cluster", false),
            Listed = Certificates(raft, groups),
            Servers = mode == IdentityMode.Off ? [] :
                [.. groups.SelectMany(group => GroupSections.Read(config, group, own => Addresses(own, group)))],
        };
    }

    /// <summary>Why a certificate does not do at all; null: it does.</summary>
    public string? ObjectionTo(CertificateHolder holder) => ClientsNeedNames && !holder.HasName
        ? "names no server and no client (docs/protect.md, Certificates); raft.tls.clients = any takes it for a client's"
        : null;

    /// <summary>
    /// Why a holder of that certificate cannot be at an address; null if it may. The list of <c>raft.servers</c> is from the
    /// beginning of the group. A server that it does not name may have taken the place of one that it names. A client, or
    /// another server that it names, has not.
    /// </summary>
    public string? ObjectionTo(CertificateHolder holder, string host, long port)
    {
        // A process with several groups has a server of each at its address.
        var there = Servers.Where(server =>
            server.Port == port && server.Host.Equals(host, StringComparison.OrdinalIgnoreCase)).ToArray();
        return there.Length == 0
            || there.Any(server => holder.Servers.Contains(server.Name))
            || (!holder.Servers.IsEmpty && !holder.Servers.Any(own => Servers.Any(server => server.Name == own)))
                ? null
                : $"is {holder}, and by raft.servers {host}:{port} is the address of server {there[0].Name}";
    }

    private static ImmutableArray<KnownServer> Addresses(Config config, string group) =>
    [
        .. RaftSettingsReader.ServersOf(config).Servers.Select(server =>
        {
            var address = Address.Parse(server.Address);
            return new KnownServer(new HolderName(group, server.Id.Value), address.Host!, address.Port!.Value);
        }),
    ];

    private static ImmutableArray<ListedCertificate> Certificates(Config raft, ImmutableArray<string> groups)
    {
        var listed = ImmutableArray.CreateBuilder<ListedCertificate>();
        var section = raft.GetValue("tls.servers");
        foreach (var (key, value) in section is not null && section.IsObject() ? section.GetObject().Items : [])
        {
            HolderName[] names = key.Split('/') switch
            {
                [var server] when ServerId.IsValid(server) => [.. groups.Select(group => new HolderName(group, server))],
                [var group, var server] when ServerId.IsValid(group) && ServerId.IsValid(server) =>
                    [new HolderName(group, server)],
                _ => throw new RaftConfigurationException(
                    $"{Section}.servers: '{key}' is no server; use its id, as in n1, or \"GROUP/n1\""),
            };
            var certificates = Texts(value);
            if (certificates.IsEmpty)
            {
                throw new RaftConfigurationException(
                    $"{Section}.servers.{key}: name its certificate by a DNS name, common name or URI in it, "
                    + "or as sha256:THUMBPRINT");
            }

            listed.AddRange(
                from name in names
                from text in certificates
                select new ListedCertificate(name, ListedCertificate.Normal(text)));
        }

        return listed.ToImmutable();
    }

    /// <summary>A text, or a list of them.</summary>
    private static ImmutableArray<string> Texts(Hocon.HoconValue? value) => value is null ? []
        : [.. (value.IsArray() ? value.GetStringList() : [value.GetString()])
            .Where(static text => !string.IsNullOrWhiteSpace(text))];
}

/// <summary>Where a server is, by <c>raft.servers</c>.</summary>
internal sealed record KnownServer(HolderName Name, string Host, long Port);
