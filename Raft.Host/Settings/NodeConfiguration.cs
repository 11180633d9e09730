using System.Collections.Immutable;
using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote;
using Raft.Actors.Protocol;
using Raft.AspNetCore.Requests;
using Raft.Backups;
using Raft.Commands.Settings;
using Raft.Host.Security;
using Raft.Hosting;
using Raft.Hosting.Dictionaries;

namespace Raft.Host.Settings;

/// <summary>The complete configuration of one node, parsed and validated before anything starts.</summary>
/// <param name="System">The actor system's configuration.</param>
/// <param name="Groups">
/// The settings of each of this server's groups (section <c>raft</c>), with <c>raft.group</c> first.
/// </param>
/// <param name="Host">The settings of the section <c>host</c>.</param>
/// <param name="RemoteHost">The address that Akka.Remote listens on.</param>
/// <param name="RemotePort">The port that Akka.Remote listens on.</param>
internal sealed record NodeConfiguration(
    Config System, ImmutableArray<RaftSettings> Groups, HostSettings Host, string RemoteHost, int RemotePort)
{
    private const string Tcp = "akka.remote.dot-netty.tcp";
    private const int DefaultRemotePort = 4053;

    /// <summary>The settings of the default group, <c>raft.group</c>, which is usually the only one.</summary>
    public RaftSettings Raft => Groups[0];

    /// <summary>The host name or address that this server advertises to its peers.</summary>
    public string PublicHost => System.GetString($"{Tcp}.public-hostname");

    /// <summary>Returns the host's defaults: hocon/defaults.conf and <see cref="RaftRemoting.Defaults"/>.</summary>
    public static Config Defaults() => Resource("Raft.Host.defaults.conf").WithFallback(RaftRemoting.Defaults);

    /// <summary>Returns the development group's configuration, hocon/dev.conf.</summary>
    public static Config Development() => Resource("Raft.Host.dev.conf");

    /// <summary>Reads the settings from a configuration, and validates them against each other.</summary>
    /// <exception cref="RaftConfigurationException">
    /// A setting is missing, malformed or inconsistent with the others.
    /// </exception>
    public static NodeConfiguration Create(Config config)
    {
        RequireKnownKeys(config);
        var host = HostSettings.Create(config);
        config = WithMachineName(config);

        // The default group comes first. It must exist, because it serves the HTTP routes without a group prefix.
        var defaultGroup = RaftSettings.Create(config).Group;
        var names = RaftSettings.GroupsOf(config).OrderBy(group => group != defaultGroup).ToList();

        // The host overrides two settings of every group: forwarding follows host.writes-on-follower, and the journal is
        // always the host's own.
        var fixedByHost = $$"""
            apply-on-follower = {{(host.WritesOnFollower == WritesOnFollower.Forward ? "forward" : "redirect")}}
            journal.plugin = ""
            """;
        var sections = names.Select(name => $"raft.groups {{ {HoconText.Quote(name)} {{\n{fixedByHost}\n}} }}");

        // Validate before adding the overrides, so that an error names the path that the operator wrote.
        names.ForEach(name => RaftSettings.Create(config, name));
        config = ConfigurationFactory.ParseString(string.Join('\n', sections)).WithFallback(config);
        var groups = names.Select(name => RaftSettings.Create(config, name)).ToImmutableArray();
        if (host.LockGroups.FirstOrDefault(name => !groups.Any(group => group.Group == name)) is { } unknown)
        {
            throw new RaftConfigurationException(
                $"host.lock-groups: '{unknown}' is none of this server's groups ({string.Join(", ", groups.Select(
                    static group => group.Group))}); add it to raft.groups");
        }

        config = WithOwnAddress(config, groups, out var bindHost, out var port);
        config = UserList.Create(config).AddRolesTo(config);
        var remote = config.WithFallback(
            ConfigurationFactory.FromResource<RemoteActorRefProvider>("Akka.Remote.Configuration.Remote.conf"));
        foreach (var group in groups)
        {
            FrameSizeCheck.Validate(remote, group);
        }

        config = config.WithFallback(UntrustedModeConfig(groups));
        if (host.Insecure == InsecureMode.On)
        {
            config = ConfigurationFactory.ParseString("raft.tls.insecure = on").WithFallback(config);
        }

        // The builder would take the library's defaults, which are added below, for the user's choice, and keep them.
        config = config.WithFallback(GroupSections.WrapSection("raft", KeyValueLogLimits.Current.Root));

        // The library adds its default settings only when it starts, but Akka.Remote listens earlier. Without the library's
        // serializer, Akka.Remote would drop the first messages from peers and log a misleading warning.
        return new NodeConfiguration(config.WithFallback(RaftSettings.DefaultConfig()), groups, host, bindHost, port);
    }

    /// <summary>
    /// Enables Akka.Remote's untrusted mode, a second line of defense behind the inbound filter (<c>raft.inbound-filter</c>).
    /// It blocks remote deployment, PoisonPill and stop messages, and all actor selections except those that the groups and
    /// Akka.Cluster use. It needs full actor paths, which only the host knows.
    /// </summary>
    private static Config UntrustedModeConfig(ImmutableArray<RaftSettings> groups) => ConfigurationFactory.ParseString($$"""
        akka.remote {
          untrusted-mode = on
          trusted-selection-paths = [
            {{string.Join('\n', groups.Select(
                static raft => $"\"/user/raft-{raft.Group}\", \"/user/raft-{raft.Group}-discovery\""))}}
            "/system/cluster/core/daemon", "/system/cluster/heartbeatReceiver"
          ]
        }
        """);

    /// <summary>Rejects unknown keys, because a misspelled setting would otherwise silently keep its default.</summary>
    private static void RequireKnownKeys(Config config)
    {
        var reference = Resource("Raft.Host.defaults.conf").WithFallback(Development());
        var backup = GroupSections.WrapSection(
            "raft", GroupSections.WrapSection("backup", HostingDefaults.Config.GetValue(BackupSettings.Path)).Root);
        var unknown = ConfigurationKeys.FindUnknown(config, backup)
            .AddRange(
                ConfigurationKeys.FindUnknownInSection(config, reference, "host", ["host.http-addresses", "host.http.users"]));
        if (!unknown.IsEmpty)
        {
            throw new RaftConfigurationException(string.Join("; ", unknown));
        }
    }

    /// <summary>
    /// With discovery enabled, defaults the server id and the public host name to the name of the machine or container.
    /// </summary>
    private static Config WithMachineName(Config config)
    {
        if (!RaftSettingsReader.ReadValue(
            config.WithFallback(RaftSettings.DefaultConfig()), "raft.discovery.enabled", SettingType.Boolean,
            static value => value.GetBoolean()))
        {
            return config;
        }

        var name = HoconText.Quote(Dns.GetHostName());
        if (config.GetString("raft.server-id", string.Empty).Length == 0)
        {
            config = ConfigurationFactory.ParseString($"raft.server-id = {name}").WithFallback(config);
        }

        var needsPublicHost = config.GetString($"{Tcp}.public-hostname", string.Empty).Length == 0
            && ReadHost(config, "hostname") is "" or "0.0.0.0" or "[::]";
        return needsPublicHost
            ? ConfigurationFactory.ParseString($"{Tcp}.public-hostname = {name}").WithFallback(config)
            : config;
    }

    /// <summary>
    /// Defaults the listen address to this server's entry in the group's configuration. Rejects settings that differ from
    /// that entry, because Akka.Remote drops messages sent to any address but its own.
    /// </summary>
    private static Config WithOwnAddress(
        Config config, ImmutableArray<RaftSettings> groups, out string bindHost, out int port)
    {
        var raft = groups.FirstOrDefault(static group => OwnAddress(group) is not null) ?? groups[0];
        var ownAddress = OwnAddress(raft);
        bindHost = ReadHost(config, "hostname");
        var publicHost = ReadHost(config, "public-hostname");
        if (bindHost.Length == 0)
        {
            bindHost = publicHost.Length > 0 ? publicHost : ownAddress?.Host ?? throw new RaftConfigurationException(
                $"{Tcp}.hostname is not set, and raft.servers has no entry for '{raft.ServerId}' to take it from; "
                + $"list all servers, as in Raft__Servers={raft.ServerId}@host:port,…, or set Raft__Address to the host:port at "
                + "which the other servers reach this one");
        }

        if (publicHost.Length == 0)
        {
            publicHost = bindHost is "0.0.0.0" or "[::]" ? ownAddress?.Host ?? throw new RaftConfigurationException(
                $"{Tcp}.hostname = '{bindHost}' is not an address at which others can reach this server; "
                + "set public-hostname (Raft__Address)") : bindHost;
        }

        port = Port(config, $"{Tcp}.port", ownAddress?.Port ?? DefaultRemotePort);
        var publicPort = Port(config, $"{Tcp}.public-port", 0);
        var scheme = AddressScheme.Of(config);
        var advertised = new Address(scheme, ServerConfiguration.SystemName, publicHost, publicPort == 0 ? port : publicPort);
        if (groups.FirstOrDefault(group => OwnAddress(group) is { } other && other != advertised) is { } mismatched)
        {
            throw new RaftConfigurationException(
                $"raft.servers lists '{mismatched.ServerId}' at {OwnAddress(mismatched)}, "
                + $"but this node would advertise {advertised} "
                + $"({Tcp}: hostname, public-hostname, port, public-port, enable-ssl); the two must match");
        }

        RequireReachableSeeds(config, advertised);
        return ConfigurationFactory.ParseString(
            $"{Tcp} {{ hostname = {HoconText.Quote(bindHost)}, public-hostname = {HoconText.Quote(publicHost)}, port = {port} }}")
            .WithFallback(config);
    }

    /// <summary>
    /// Rejects Akka.Cluster seed nodes with a different protocol or system name, as happens when TLS is enabled on top of
    /// hocon/cluster.conf. The server would retry joining forever, while Raft ran without a cluster.
    /// </summary>
    private static void RequireReachableSeeds(Config config, Address ownAddress)
    {
        var seeds = config.GetString("akka.actor.provider", string.Empty) == "cluster"
            ? config.GetStringList("akka.cluster.seed-nodes", [])
            : [];
        foreach (var seed in seeds)
        {
            if (!Address.TryParse(seed, out var address)
                || address.Protocol != ownAddress.Protocol
                || address.System != ownAddress.System)
            {
                throw new RaftConfigurationException(
                    $"akka.cluster.seed-nodes has '{seed}', which this server at {ownAddress} could never join; "
                    + $"write it as {ownAddress.Protocol}://{ownAddress.System}@host:port, or set Host__Seeds=host:port,...");
            }
        }
    }

    private static string ReadHost(Config config, string key) =>
        IpSpelling.OfHost($"{Tcp}.{key}", config.GetString($"{Tcp}.{key}", string.Empty));

    private static Address? OwnAddress(RaftSettings raft) =>
        raft.InitialConfiguration.Find(raft.ServerId) is { } server ? Address.Parse(server.Address) : null;

    private static int Port(Config config, string setting, int fallback)
    {
        var text = config.GetString(setting, null);
        if (text is null)
        {
            return fallback;
        }

        if (int.TryParse(text, out var port) && port is >= 0 and <= 65535)
        {
            return port;
        }

        throw new RaftConfigurationException($"{setting} = '{text}': must be a port, 0 to 65535");
    }

    private static Config Resource(string name) => ConfigurationFactory.FromResource(name, typeof(NodeConfiguration).Assembly);
}
