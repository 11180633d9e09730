using System.Diagnostics.CodeAnalysis;
using Akka.Configuration;
using Hocon = Akka.Configuration.Hocon;

namespace Raft.Settings;

/// <summary>Reads <see cref="RaftSettings"/> from HOCON; each error names the setting.</summary>
internal static class RaftSettingsReader
{
    public static RaftSettings Read(Config config)
    {
        var raft = config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft");
        var serverId = ReadString(raft, "server-id");
        foreach (var (list, elements) in new[] { ("types", "type names"), ("object-formats", "json and hyperion") })
        {
            if (!IsList(raft.GetValue(list)))
            {
                throw new RaftConfigurationException($"raft.{list} = '{raft.GetString(list)}': must be a list of {elements}");
            }
        }

        return new RaftSettings
        {
            Group = ReadString(raft, "group"),
            ServerId = serverId.Length == 0
                ? throw new RaftConfigurationException("raft.server-id = '': give each server of the group a unique id")
                : ParseServerId(serverId, "raft.server-id"),
            InitialConfiguration = Servers(raft),
            HeartbeatTimeout = ReadDuration(raft, "heartbeat-timeout"),
            ElectionTimeout = ReadDuration(raft, "election-timeout"),
            LeaderLeaseTimeout = ReadDuration(raft, "leader-lease-timeout"),
            CommitTimeout = ReadDuration(raft, "commit-timeout"),
            QuiesceAfter = ReadDuration(raft, "quiesce-after"),
            PreVote = ReadBoolean(raft, "pre-vote"),
            ApplyOnFollower = ReadString(raft, "apply-on-follower") switch
            {
                "redirect" => ApplyOnFollower.Redirect,
                "forward" => ApplyOnFollower.Forward,
                var other => throw new RaftConfigurationException($"raft.apply-on-follower = '{other}': use redirect or forward"),
            },
            ShutdownOnRemove = ReadBoolean(raft, "shutdown-on-remove"),
            AcceptRemoteShutdown = ReadBoolean(raft, "accept-remote-shutdown"),
            MaxObservers = ReadInt(raft, "max-observers"),
            Membership = new MembershipSettings
            {
                CatchUpTimeout = ReadDuration(raft, "membership.catch-up-timeout"),
                CatchUpBytesPerSecond = ReadByteSize(raft, "membership.catch-up-bytes-per-second", long.MaxValue),
                ResponseTimeout = ReadDuration(raft, "membership.response-timeout"),
                ReplaceLostJournals = ReadBoolean(raft, "membership.replace-lost-journals"),
            },
            Discovery = new DiscoverySettings
            {
                Enabled = ReadBoolean(raft, "discovery.enabled"),
                Role = ReadString(raft, "discovery.role"),
                BootstrapExpect = ReadInt(raft, "discovery.bootstrap-expect"),
                JoinAs = ReadString(raft, "discovery.join-as") switch
                {
                    "voter" => JoinPolicy.Voter,
                    "nonvoter" => JoinPolicy.Nonvoter,
                    "none" => JoinPolicy.None,
                    var other => throw new RaftConfigurationException(
                        $"raft.discovery.join-as = '{other}': use voter, nonvoter or none"),
                },
                Interval = ReadDuration(raft, "discovery.interval"),
                StableFor = ReadDuration(raft, "discovery.stable-for"),
                RemoveAfter = ReadDuration(raft, "discovery.remove-after"),
                MinVoters = ReadInt(raft, "discovery.min-voters"),
            },
            Replication = new ReplicationSettings
            {
                MaxEntriesPerMessage = ReadInt(raft, "replication.max-entries-per-message"),
                MaxBytesPerMessage = (int)ReadByteSize(raft, "replication.max-bytes-per-message", int.MaxValue),
                MaxMessagesInFlight = ReadInt(raft, "replication.max-messages-in-flight"),
                ResponseTimeout = ReadDuration(raft, "replication.response-timeout"),
                MinBackoff = ReadDuration(raft, "replication.min-backoff"),
                MaxBackoff = ReadDuration(raft, "replication.max-backoff"),
            },
            Admission = new AdmissionSettings
            {
                MaxCommandsInFlight = ReadInt(raft, "admission.max-commands-in-flight"),
                MaxBytesInFlight = ReadByteSize(raft, "admission.max-bytes-in-flight", long.MaxValue),
                MaxCommandsWaiting = ReadInt(raft, "admission.max-commands-waiting"),
                MaxBytesWaiting = ReadByteSize(raft, "admission.max-bytes-waiting", long.MaxValue),
                EnqueueTimeout = ReadDuration(raft, "admission.enqueue-timeout"),
                MaxCommandBytes = (int)ReadByteSize(raft, "admission.max-command-bytes", int.MaxValue),
                MaxReadsWaiting = ReadInt(raft, "admission.max-reads-waiting"),
                DiskReserve = ReadByteSize(raft, "admission.disk-reserve", long.MaxValue),
            },
            Journal = new JournalSettings
            {
                Plugin = ReadString(raft, "journal.plugin"),
                MaxEntriesPerEvent = ReadInt(raft, "journal.max-entries-per-event"),
                MaxBytesPerEvent = (int)ReadByteSize(raft, "journal.max-bytes-per-event", int.MaxValue),
                StallTimeout = ReadDuration(raft, "journal.stall-timeout"),
            },
            Reads = new ReadSettings
            {
                Timeout = ReadDuration(raft, "reads.timeout"),
                MaxStaleness = ReadDuration(raft, "reads.max-staleness"),
                Lease = ReadBoolean(raft, "reads.lease"),
                MaxClockDrift = ReadDuration(raft, "reads.max-clock-drift"),
            },
            Sessions = new SessionSettings
            {
                Timeout = ReadDuration(raft, "sessions.timeout"),
                MaxSessions = ReadInt(raft, "sessions.max-sessions"),
                MaxResults = ReadInt(raft, "sessions.max-results"),
                MaxResultBytes = (int)ReadByteSize(raft, "sessions.max-result-bytes", int.MaxValue),
                MaxRetainedBytes = ReadByteSize(raft, "sessions.max-retained-bytes", long.MaxValue),
            },
            Snapshots = new SnapshotSettings
            {
                Plugin = ReadString(raft, "snapshots.plugin"),
                Interval = ReadDuration(raft, "snapshots.interval"),
                ThresholdEntries = ReadInt(raft, "snapshots.threshold-entries"),
                ThresholdBytes = ReadByteSize(raft, "snapshots.threshold-bytes", long.MaxValue),
                MaxAge = ReadDuration(raft, "snapshots.max-age"),
                Retain = ReadInt(raft, "snapshots.retain"),
                TrailingEntries = ReadInt(raft, "snapshots.trailing-entries"),
                TrailingBytes = ReadByteSize(raft, "snapshots.trailing-bytes", long.MaxValue),
                ChunkBytes = (int)ReadByteSize(raft, "snapshots.chunk-bytes", int.MaxValue),
                MaxMessagesInFlight = ReadInt(raft, "snapshots.max-messages-in-flight"),
                MaxEventsPerDelete = ReadInt(raft, "snapshots.max-events-per-delete"),
                MaxLogBytes = ReadByteSize(raft, "snapshots.max-log-bytes", long.MaxValue),
                MaxRestoreBytes = ReadByteSize(raft, "snapshots.max-restore-bytes", long.MaxValue),
                RestoreOnStart = ReadBoolean(raft, "snapshots.restore-on-start"),
            },
            Watch = new WatchSettings
            {
                MaxBytes = ReadByteSize(raft, "watch.max-bytes", long.MaxValue),
                MaxWaiting = ReadInt(raft, "watch.max-waiting"),
            },
            Integrity = new IntegritySettings
            {
                CheckInterval = ReadDuration(raft, "integrity.check-interval"),
                CheckDelay = ReadDuration(raft, "integrity.check-delay"),
                HashBytesPerSecond = ReadByteSize(raft, "integrity.hash-bytes-per-second", long.MaxValue),
                ScrubInterval = ReadDuration(raft, "integrity.scrub-interval"),
                ScrubBytesPerSecond = ReadByteSize(raft, "integrity.scrub-bytes-per-second", long.MaxValue),
                MaxRepairs = ReadInt(raft, "integrity.max-repairs"),
            },
            RestartMinBackoff = ReadDuration(raft, "restart.min-backoff"),
            RestartMaxBackoff = ReadDuration(raft, "restart.max-backoff"),
            Dispatcher = ReadString(raft, "dispatcher"),
            StateMachineDispatcher = ReadString(raft, "state-machine.dispatcher"),
            StateMachineMaxBatchSize = ReadInt(raft, "state-machine.max-batch-size"),
            StateMachineName = ReadString(raft, "state-machine.name"),
            StateMachineCommitInterval = ReadDuration(raft, "state-machine.commit-interval"),
            LogTimeInterval = ReadDuration(raft, "log-time-interval"),
        }.Validate();
    }

    /// <summary>Reads <c>raft.servers</c> from a root configuration.<inheritdoc cref="Servers" path="/exception"/></summary>
    public static Configuration ServersOf(Config config) =>
        Servers(config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft"));

    /// <summary>Reads <c>raft.servers</c>.</summary>
    /// <param name="raft">The <c>raft</c> section, including its defaults.</param>
    /// <exception cref="RaftConfigurationException">The list is malformed. The message names the invalid element.</exception>
    public static Configuration Servers(Config raft)
    {
        var value = raft.GetValue("servers");
        if (!IsList(value))
        {
            throw new RaftConfigurationException("raft.servers: must be a list of { id, address } objects");
        }

        var servers = ImmutableArray.CreateBuilder<Server>();
        foreach (var item in value.IsArray() ? value.GetArray() : [])
        {
            var elementPath = $"raft.servers[{servers.Count}]";
            if (item.GetObject() is not { } server)
            {
                throw new RaftConfigurationException(
                    $"{elementPath}: must be an object such as {{ id = n1, address = \"akka.tcp://raft@10.0.0.1:4053\" }}");
            }

            servers.Add(new Server(
                ParseServerId(ReadField(server, "id", elementPath), $"{elementPath}.id"),
                ValidateAddress(ReadField(server, "address", elementPath), $"{elementPath}.address"),
                ParseSuffrage(ReadField(server, "suffrage", elementPath, "voter"), $"{elementPath}.suffrage")));
        }

        try
        {
            return new Configuration(servers.ToImmutable());
        }
        catch (ArgumentException exception)
        {
            throw new RaftConfigurationException($"raft.servers: {exception.Message}", exception);
        }
    }

    // HoconValue.IsArray() is false for an empty list, so inspect the parts. The parser keeps the space in "[…] }" as a part
    // of the value.
    private static bool IsList([NotNullWhen(true)] Hocon.HoconValue? value) =>
        value is not null && value.Values.Exists(static part => part.IsArray())
        && value.Values.TrueForAll(
            static part => part.IsArray() || (part.IsString() && string.IsNullOrWhiteSpace(part.GetString())));

    private static string ReadField(Hocon.HoconObject server, string key, string elementPath, string? fallback = null) =>
        server.GetKey(key)?.GetString() ?? fallback ?? throw new RaftConfigurationException($"{elementPath}: '{key}' is missing");

    private static string ValidateAddress(string text, string setting) =>
        Akka.Actor.Address.TryParse(text, out var address) && address.Host is not null && address.Port is not null
            ? text
            : throw new RaftConfigurationException(
                $"{setting} = '{text}': must be an address such as akka.tcp://raft@10.0.0.1:4053");

    private static Suffrage ParseSuffrage(string text, string setting) => text switch
    {
        "voter" => Suffrage.Voter,
        "nonvoter" => Suffrage.Nonvoter,
        _ => throw new RaftConfigurationException($"{setting} = '{text}': use voter or nonvoter"),
    };

    private static ServerId ParseServerId(string text, string setting)
    {
        try
        {
            return new ServerId(text);
        }
        catch (ArgumentException exception)
        {
            throw new RaftConfigurationException($"{setting}: {exception.Message}", exception);
        }
    }

    public static string ReadString(Config raft, string key) =>
        Get(raft, key, static (config, path) => config.GetString(path) ?? string.Empty);

    public static TimeSpan ReadDuration(Config raft, string key) =>
        Get(raft, key, static (config, path) => config.GetTimeSpan(path, allowInfinite: false));

    public static int ReadInt(Config raft, string key) => Get(raft, key, static (config, path) => config.GetInt(path));

    public static bool ReadBoolean(Config raft, string key) => Get(raft, key, static (config, path) => config.GetBoolean(path));

    public static long ReadByteSize(Config raft, string key, long limit)
    {
        var bytes = Get(raft, key, static (config, path) => config.GetByteSize(path, 0)) ?? 0;
        RaftSettings.Check(bytes <= limit, "raft." + key, bytes, $"must not be above {limit}");
        return bytes;
    }

    private static T Get<T>(Config raft, string key, Func<Config, string, T> read)
    {
        try
        {
            return read(raft, key);
        }
        catch (Exception error) when (error is not RaftConfigurationException)
        {
            throw new RaftConfigurationException($"raft.{key} = '{raft.GetString(key)}': {error.Message}", error);
        }
    }
}
