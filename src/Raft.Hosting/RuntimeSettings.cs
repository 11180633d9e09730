using Akka.Configuration;
using Akka.Configuration.Hocon;
using Microsoft.Extensions.Configuration;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Startup;
using Raft.Actors.Transport.Identity;
using static Raft.HoconText;

namespace Raft.Hosting;

/// <summary>The settings of a runtime, merged from all sources and validated before anything touches a disk or a port.</summary>
internal sealed class RuntimeSettings
{
    /// <summary>The name of the Raft section in the host's configuration.</summary>
    public const string SectionName = "Raft";

    // Dead letters and lost connections are normal in a Raft group, so Akka's logging of them is disabled. Raft logs them itself
    // when they matter. Akka.Remote's actors get dedicated threads, instead of running on the sender's thread as Raft's actors
    // may. An endpoint serializes its whole buffer in one run. On the scheduler's thread or a connection's, that would delay the
    // heartbeats.
    private const string OwnSystemDefaults = """
        akka {
          log-dead-letters = off
          remote.log-remote-lifecycle-events = off
          remote.default-remote-dispatcher {
            executor = "Raft.Actors.Common.Dispatch.DedicatedThreadsExecutor, Raft.Actors"
            dedicated-threads.count = 4
          }
        }
        """;

    private readonly SectionReader? _reader;
    private readonly Dictionary<string, RequestContract?> _contracts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ImmutableArray<string>> _addresses = new(StringComparer.Ordinal);

    /// <param name="builder">The groups and features.</param>
    /// <param name="configuration">The configuration with the section <c>Raft</c>, if there is one.</param>
    /// <param name="isDevelopment">
    /// Whether to verify the state after every command, and to run a single local server if no server is configured.
    /// </param>
    /// <param name="application">The application's HOCON, if the servers run in its actor system.</param>
    /// <param name="services">The services for state machines and outbox handlers.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid, or features conflict.</exception>
    public RuntimeSettings(
        RaftBuilder builder, IConfiguration? configuration, bool isDevelopment, Config? application, IServiceProvider services)
    {
        Builder = builder;
        Services = services;
        Typed = builder.UsesTypedLayer ? TypedGroups.Create(builder, services) : null;

        var section = configuration?.GetSection(SectionName);
        var reference = builder.Features.Aggregate(HostingDefaults.Config, static (all, feature) =>
            all.WithFallback(feature.Defaults));
        var hocon = builder.Hocon.WithSafeFallback(application ?? Config.Empty);
        if (builder.Tool is not null)
        {
            section = null;
            hocon = DesignTimeTool.Replace(hocon);
        }

        // An application that configures everything in HOCON gets its errors with HOCON's paths.
        var groups = builder.Groups.Select(static group => group.Name).ToList();
        var records = Records.Concat(builder.Features.SelectMany(static feature => feature.SettingsRecords));
        _reader = section is not null && (section.Exists() || !hocon.HasPath("raft"))
            ? new SectionReader(section, builder.SystemName, groups, reference, records, hocon)
            : null;
        Config = Config.Empty;
        var userConfig = WithSettingPaths(() => _reader?.Read() ?? hocon);

        // The .NET configuration section has already been validated, so any unknown key here comes from HOCON and is reported
        // with its HOCON path.
        RequireKnownKeys(userConfig, reference);
        if (builder.Groups.All(static group => group.IsRemote))
        {
            userConfig = userConfig.WithSafeFallback("raft.client-only = on");
        }

        WithSettingPaths(() =>
        {
            Local = builder.UsesTemporaryServer ? LocalServer.Temporary()
                : isDevelopment && application is null && !LocalServer.IsConfigured(userConfig)
                    ? LocalServer.Development(userConfig)
                : null;
            RaftSettings.Check(
                Local is not null || application is not null || LocalServer.IsConfigured(userConfig),
                "raft.server-id",
                string.Empty,
                "no server is configured; set it and raft.servers. Only a host in the Development environment needs neither");
            Config = Complete(
                Local?.Apply(userConfig, builder.Groups.Select(static group => group.Name)) ?? userConfig, reference);
            Validate();
            return this;
        });
    }

    /// <summary>
    /// Disables Akka.NET's shutdown on SIGTERM, because the host's services still use the actor system at that point.
    /// </summary>
    public static Config NoShutdownHook { get; } = "akka.coordinated-shutdown.run-by-clr-shutdown-hook = off";

    /// <summary>The records that declare the settings of Raft.Actors and of this package.</summary>
    public static IReadOnlyList<Type> Records { get; } =
        [typeof(RaftSettings), typeof(RaftStorageSettings), typeof(Backups.BackupSettings)];

    public RaftBuilder Builder { get; }

    public IServiceProvider Services { get; }

    /// <inheritdoc cref="RaftSettings.IsDeployed"/>
    public bool IsDeployed { get; init; }

    /// <summary>Whether the process is on loopback, and runs in Development or without a .NET host.</summary>
    public bool IsTrial => !IsDeployed && ServerProcess.IsLoopback(OwnAddress?.Host);

    /// <summary>Whether the data may be lost, because this is a trial, or all groups have <c>raft.auto-init</c>.</summary>
    public bool IsDisposable => IsTrial || Builder.Groups.All(group => RaftSettingsReader.ReadValue(
        GroupSections.ForGroup(Config, group.Name).WithFallback(RaftSettings.DefaultConfig()), "raft.auto-init",
        SettingType.Boolean, static value => value.GetBoolean()));

    /// <summary>The typed state machines and outbox handlers; null if the builder has none.</summary>
    public TypedGroups? Typed { get; }

    /// <summary>The configuration of the servers' actor system.</summary>
    public Config Config { get; private set; }

    public bool IsClientOnly { get; private set; }

    public bool IsRescue { get; private set; }

    /// <summary>Whether a server counts as ready while its group does not exist yet.</summary>
    public bool IsReadyBeforeBootstrap { get; private set; }

    /// <summary>The store of backups and log archives, also in a client; null if none is set.</summary>
    public Backups.Stores.StoreUrl? BackupUrl { get; private set; }

    /// <summary>The settings of the log archive, also in a client; null if no URL is set.</summary>
    public Backups.Archiving.ArchiveSettings? Archive { get; private set; }

    /// <summary>Compresses and encrypts backups, also those that are not written to the store.</summary>
    public Backups.Stores.ObjectCodec BackupCodec { get; private set; } = Backups.Stores.ObjectCodec.Unencrypted;

    /// <summary>The single server that replaces the configured ones; null in a real deployment.</summary>
    public LocalServer? Local { get; private set; }

    /// <summary>This server's address in <c>raft.servers</c>; null for a client, or a server that waits to be added.</summary>
    public Address? OwnAddress { get; private set; }

    /// <summary>
    /// Returns the addresses that a group's client contacts. If this process runs a server, its address is first, because it
    /// needs no network connection.
    /// </summary>
    public ImmutableArray<string> ContactsOf(string group, ActorSystem system)
    {
        var own = ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();
        if (Builder.Tool is not null)
        {
            return [own];
        }

        return IsClientOnly ? _addresses[group] : [own, .. _addresses[group]];
    }

    /// <summary>
    /// Refuses settings with which this process's clients may know only its own, empty server. Akka.Cluster moves shards and
    /// singletons to a new member at once, whatever its readiness, and each of their requests would fail.
    /// </summary>
    /// <exception cref="RaftConfigurationException">A group has neither a server list nor discovery.</exception>
    public void RequireContactsForClusterMember()
    {
        foreach (var group in IsClientOnly ? [] : Builder.Groups)
        {
            var server = RaftSettings.Create(Config, group.Name);
            var client = ClientOf(group.Name, []);
            var hasContacts = !server.InitialConfiguration.IsEmpty || !client.Contacts.IsDefaultOrEmpty;
            var findsContacts = server.Discovery.Enabled || server.Discovery.Hosts.Length > 0 || client.ClusterRole is not null;
            RaftSettings.Check(
                hasContacts || findsContacts, "raft.servers", string.Empty,
                $"this process joins an Akka.Cluster, whose actors may send to group '{group.Name}' before this server is a "
                + "member; list the group's current servers, as the other processes do");
        }
    }

    /// <summary>Returns the requests that this process sends to a group; null if they are not known.</summary>
    public RequestContract? ContractOf(string group) => _contracts[group];

    public RaftClientSettings ClientOf(string group, ImmutableArray<string> contacts)
    {
        var defaults = new RaftClientSettings { Group = group, Contacts = contacts };
        return Builder.Tool is null ? Builder.ClientSettings(defaults) : defaults;
    }

    /// <summary>
    /// Runs a startup step, and rewrites the HOCON paths in its errors to the configuration keys that the user wrote.
    /// </summary>
    public T WithSettingPaths<T>(Func<T> step)
    {
        try
        {
            return step();
        }
        catch (RaftConfigurationException error) when (_reader is not null)
        {
            throw new RaftConfigurationException(_reader.ToSectionPaths(error.Message), error);
        }
    }

    /// <inheritdoc cref="WithSettingPaths{T}"/>
    public void WithSettingPaths(Action step) => WithSettingPaths(() =>
    {
        step();
        return this;
    });

    /// <summary>
    /// Returns a group's defaults as HOCON. Keys that the user has set for all groups are omitted, because the user's
    /// settings take precedence.
    /// </summary>
    private static string SectionOf(GroupDefinition group, Config userConfig)
    {
        var defaults = group.Defaults.Leaves()
            .Where(leaf => !userConfig.HasPath($"raft.{leaf.Path}"))
            .Select(static leaf => $"{leaf.Path} = {Quote(leaf.Value.GetString())}");
        return $"{Quote(group.Name)} {{ {string.Join(", ", defaults)} }}";
    }

    private void RequireKnownKeys(Config userConfig, Config reference)
    {
        if (ConfigurationKeys.FindUnknown(userConfig, reference) is [var unknown, ..])
        {
            throw new RaftConfigurationException($"In HOCON, {unknown}");
        }

        if (GroupSections.Sections(userConfig).Keys.FirstOrDefault(name => Builder.FindGroup(name) is null) is { } stray)
        {
            throw new RaftConfigurationException(
                $"{GroupSections.Path}.{GroupSections.Quoted(stray)}: the process has no such group, only "
                + $"{string.Join(", ", Builder.Groups.Select(static group => group.Name))}; correct the name, or remove it");
        }
    }

    private Config Complete(Config userConfig, Config reference)
    {
        var declared = new List<Type>();
        foreach (var group in Builder.Groups)
        {
            var machine = Typed?.FindMachine(group.Name);
            declared.AddRange((machine as IMessageTypeSource)?.MessageTypes ?? []);
            _contracts[group.Name] = (machine as IContractSource)?.Contract ?? group.Contract;
        }

        var added = Builder.Types.Concat(declared).Select(static type => type.AssemblyQualifiedName!).ToList();
        var types = userConfig.GetStringList("raft.types", []).Concat(added);

        // Put all group sections in one HOCON document, because each section lookup merges every fallback again.
        var sections = string.Join('\n', Builder.Groups.Select(group => SectionOf(group, userConfig)));
        var config = NoShutdownHook
            .WithFallback(added.Count == 0 ? Config.Empty : $"raft.types = [{string.Join(", ", types.Select(Quote))}]")
            .WithFallback(userConfig)
            .WithFallback($"{GroupSections.Path} {{\n{sections}\n}}")
            .WithFallback(Builder.UsesApplicationActorSystem ? "raft.inbound-filter.application-messages = on" : Config.Empty)
            .WithFallback(reference)
            .WithFallback("akka.actor.provider = remote");
        return Builder.UsesApplicationActorSystem ? config : config.WithFallback(OwnSystemDefaults);
    }

    private void Validate()
    {
        if (Builder.Groups.Count == 0)
        {
            throw new RaftConfigurationException("The Raft builder has nothing to run; call AddGroup, AddLocks or the like.");
        }

        if (Builder is { UsesApplicationActorSystem: true, UsesTemporaryServer: true })
        {
            throw new RaftConfigurationException(
                "UseTemporaryServer needs an actor system and a port of its own; remove UseApplicationActorSystem in tests.");
        }

        RequireUnloggedSecrets();
        Builder.Features.ForEach(feature => feature.Validate(Builder, Config));
        if (Config.GetString("raft.group", null) is { } main && main != RaftSettings.DefaultConfig().GetString("raft.group"))
        {
            _ = GroupSections.Main(Config);
        }

        IsClientOnly = RaftSettingsReader.ReadValue(
            Config, "raft.client-only", SettingType.Boolean, static value => value.GetBoolean());
        IsRescue = RaftSettingsReader.ReadValue(Config, RescueMode.Path, SettingType.Boolean, static value => value.GetBoolean());
        IsReadyBeforeBootstrap = !IsRescue && RaftSettingsReader.ReadValue(
            Config, "raft.ready-before-bootstrap", SettingType.Boolean, static value => value.GetBoolean());
        if (!IsClientOnly && Builder.Groups.FirstOrDefault(static group => group.IsRemote) is { } remote)
        {
            throw new RaftConfigurationException(
                $"{remote.AddedBy} has no state machine for group '{remote.Name}', but this process runs servers; set "
                + "raft.client-only, or add the group with its state machine.");
        }

        foreach (var group in Builder.Groups)
        {
            ReadAddresses(group.Name);
        }

        if (!Builder.UsesTemporaryServer)
        {
            ReadBackupSettings();
        }

        _ = PayloadCodec.Of(Config);
        Config = Config.WithFallback(ListenSettings())
            .WithFallback(Builder.UsesApplicationActorSystem ? RaftRemoting.SharedDefaults : RaftRemoting.Defaults);
        RaftSettings.Check(
            Config.GetBoolean($"{ListeningAddress.Tcp}.enable-ssl", false)
                || IdentitySettings.Create(Config).AuthorityFiles.IsEmpty,
            $"{ListeningAddress.Tcp}.ssl.certificate.path", string.Empty,
            "set it to this process's .pfx file, because raft.tls.authority is set");
        RaftRemoting.RequireCertificate(Config);
    }

    /// <summary>Akka.NET logs every value of its configuration on request, and hides none.</summary>
    private void RequireUnloggedSecrets()
    {
        const string LogsConfig = "akka.log-config-on-start";
        if (!Config.GetBoolean(LogsConfig))
        {
            return;
        }

        var secret = Config.Leaves().FirstOrDefault(static leaf => IsSecret(leaf.Path, leaf.Value)).Path;
        RaftSettings.Check(
            secret is null, LogsConfig, "on",
            $"Akka.NET would write {secret} to the log; turn it off. GET /settings shows the settings without their secrets");

        static bool IsSecret(string path, HoconValue value) =>
            (path is "raft.backup.encryption-key" or $"{ListeningAddress.Tcp}.ssl.certificate.password"
                || (path.StartsWith("raft.", StringComparison.Ordinal)
                    && path.EndsWith(".storage.connection-string", StringComparison.Ordinal)))
            && (!value.IsString() || value.GetString() is not (null or "" or "none"));
    }

    private void ReadBackupSettings()
    {
        var backup = Backups.BackupSettings.ReadValues(Config);
        if (!IsClientOnly)
        {
            Backups.BackupSettings.CheckExceptGroups(Config, [.. Builder.Groups.Select(static group => group.Name)]);
        }

        BackupUrl = Backups.BackupSettings.ReadUrl(Config);
        BackupCodec = Backups.BackupSettings.ReadCodec(Config);
        RaftSettings.Check(
            BackupUrl is not { IsLocal: false } || BackupCodec.IsChosen, "raft.backup.encryption-key", string.Empty,
            "the bucket in raft.backup.url would get all data unencrypted; set a key from 'openssl rand -hex 32', here or in "
            + "raft.backup.encryption-key-file, or set this to none");
        if (BackupUrl is not null)
        {
            Archive = new(backup.ArchiveInterval, backup.Interval, backup.Keep) { FlushTimeout = backup.ArchiveFlushTimeout };
        }
    }

    private void ReadAddresses(string group)
    {
        var server = IsClientOnly ? null : RaftSettings.Create(Config, group);
        var listed = server?.InitialConfiguration ?? GroupSections.Read(Config, group, RaftSettingsReader.ServersOf);
        _addresses[group] = [.. listed.Servers.Where(peer => peer.Id != server?.ServerId).Select(static peer => peer.Address)];
        if (server is null)
        {
            var client = ClientOf(group, _addresses[group]);
            RaftSettings.Check(
                !client.Contacts.IsDefaultOrEmpty || client.ClusterRole is not null, "raft.servers", string.Empty,
                $"list the servers of group '{group}'");
        }
        else if (ListeningAddress.Of(server) is { } address)
        {
            RaftSettings.Check(
                (OwnAddress ??= address) == address, "raft.servers", address,
                $"group '{group}' lists this server there, and another group at {OwnAddress}; all groups share one port");
        }
    }

    private Config ListenSettings()
    {
        // The application's remoting may be configured after this, and then takes precedence.
        if (Builder.UsesApplicationActorSystem || OwnAddress is not null)
        {
            return ListeningAddress.MissingSettings(Config, OwnAddress);
        }

        if (ListeningAddress.IsConfiguredIn(Config))
        {
            return IsClientOnly ? $"{ListeningAddress.Tcp}.port = 0" : Config.Empty;
        }

        throw new RaftConfigurationException(IsClientOnly
            ? $"{ListeningAddress.HostAndPort}: not set; set the address at which servers can send responses to this "
                + "client, such as 10.0.0.9 with port 0 for any free port"
            : $"raft.servers has no address of server '{GroupSections.ForGroup(Config, Builder.Groups[0].Name)
                .GetString("raft.server-id")}' to listen at; add it, or set {ListeningAddress.HostAndPort}");
    }
}
