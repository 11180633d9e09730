using System.Diagnostics.CodeAnalysis;
using Akka.Configuration;
using Hocon = Akka.Configuration.Hocon;

namespace Raft.Actors.Settings;

/// <summary>Reads <see cref="RaftSettings"/> from HOCON; each error names the setting.</summary>
internal static class RaftSettingsReader
{
    public static RaftSettings Read(Config config)
    {
        var raft = config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft");
        var serverId = Text(raft, "server-id");
        foreach (var (list, elements) in new[] { ("types", "type names"), ("object-formats", "json and hyperion") })
        {
            if (!IsList(raft.GetValue(list)))
            {
                throw new RaftConfigurationException($"raft.{list} = '{raft.GetString(list)}': must be a list of {elements}");
            }
        }

        return new RaftSettings
        {
            Group = Text(raft, "group"),
            ServerId = serverId.Length == 0
                ? throw new RaftConfigurationException("raft.server-id = '': give each server of the group a unique id")
                : Id(serverId, "raft.server-id"),
            InitialConfiguration = Servers(raft),
            HeartbeatTimeout = Duration(raft, "heartbeat-timeout"),
            ElectionTimeout = Duration(raft, "election-timeout"),
            LeaderLeaseTimeout = Duration(raft, "leader-lease-timeout"),
            CommitTimeout = Duration(raft, "commit-timeout"),
            RestAfter = Duration(raft, "rest-after"),
            PreVote = Flag(raft, "pre-vote"),
            ApplyOnFollower = Text(raft, "apply-on-follower") switch
            {
                "redirect" => ApplyOnFollower.Redirect,
                "forward" => ApplyOnFollower.Forward,
                var other => throw new RaftConfigurationException($"raft.apply-on-follower = '{other}': use redirect or forward"),
            },
            ShutdownOnRemove = Flag(raft, "shutdown-on-remove"),
            AcceptRemoteShutdown = Flag(raft, "accept-remote-shutdown"),
            MaxObservers = Number(raft, "max-observers"),
            Membership = new MembershipSettings
            {
                CatchUpTimeout = Duration(raft, "membership.catch-up-timeout"),
                CatchUpBytesPerSecond = Bytes(raft, "membership.catch-up-bytes-per-second", long.MaxValue),
                AnswerTimeout = Duration(raft, "membership.answer-timeout"),
                ReplaceLostJournals = Flag(raft, "membership.replace-lost-journals"),
            },
            Discovery = new DiscoverySettings
            {
                Enabled = Flag(raft, "discovery.enabled"),
                Role = Text(raft, "discovery.role"),
                BootstrapExpect = Number(raft, "discovery.bootstrap-expect"),
                JoinAs = Text(raft, "discovery.join-as") switch
                {
                    "voter" => JoinPolicy.Voter,
                    "nonvoter" => JoinPolicy.Nonvoter,
                    "none" => JoinPolicy.None,
                    var other => throw new RaftConfigurationException(
                        $"raft.discovery.join-as = '{other}': use voter, nonvoter or none"),
                },
                Interval = Duration(raft, "discovery.interval"),
                StableFor = Duration(raft, "discovery.stable-for"),
                RemoveAfter = Duration(raft, "discovery.remove-after"),
                MinVoters = Number(raft, "discovery.min-voters"),
            },
            Replication = new ReplicationSettings
            {
                MaxEntriesPerMessage = Number(raft, "replication.max-entries-per-message"),
                MaxBytesPerMessage = (int)Bytes(raft, "replication.max-bytes-per-message", int.MaxValue),
                MaxMessagesInFlight = Number(raft, "replication.max-messages-in-flight"),
                ResponseTimeout = Duration(raft, "replication.response-timeout"),
                MinBackoff = Duration(raft, "replication.min-backoff"),
                MaxBackoff = Duration(raft, "replication.max-backoff"),
            },
            Intake = new IntakeSettings
            {
                MaxCommandsInFlight = Number(raft, "intake.max-commands-in-flight"),
                MaxBytesInFlight = Bytes(raft, "intake.max-bytes-in-flight", long.MaxValue),
                MaxCommandsWaiting = Number(raft, "intake.max-commands-waiting"),
                MaxBytesWaiting = Bytes(raft, "intake.max-bytes-waiting", long.MaxValue),
                EnqueueTimeout = Duration(raft, "intake.enqueue-timeout"),
                MaxCommandBytes = (int)Bytes(raft, "intake.max-command-bytes", int.MaxValue),
                MaxReadsWaiting = Number(raft, "intake.max-reads-waiting"),
            },
            Journal = new JournalSettings
            {
                Plugin = Text(raft, "journal.plugin"),
                MaxEntriesPerEvent = Number(raft, "journal.max-entries-per-event"),
                MaxBytesPerEvent = (int)Bytes(raft, "journal.max-bytes-per-event", int.MaxValue),
                StallTimeout = Duration(raft, "journal.stall-timeout"),
            },
            Reads = new ReadSettings
            {
                Timeout = Duration(raft, "reads.timeout"),
                MaxStaleness = Duration(raft, "reads.max-staleness"),
                Lease = Flag(raft, "reads.lease"),
                MaxClockDrift = Duration(raft, "reads.max-clock-drift"),
            },
            Sessions = new SessionSettings
            {
                Timeout = Duration(raft, "sessions.timeout"),
                MaxSessions = Number(raft, "sessions.max-sessions"),
                MaxAnswers = Number(raft, "sessions.max-answers"),
                MaxAnswerBytes = (int)Bytes(raft, "sessions.max-answer-bytes", int.MaxValue),
                MaxKeptBytes = Bytes(raft, "sessions.max-kept-bytes", long.MaxValue),
            },
            Snapshots = new SnapshotSettings
            {
                Plugin = Text(raft, "snapshots.plugin"),
                Interval = Duration(raft, "snapshots.interval"),
                ThresholdEntries = Number(raft, "snapshots.threshold-entries"),
                ThresholdBytes = Bytes(raft, "snapshots.threshold-bytes", long.MaxValue),
                MaxAge = Duration(raft, "snapshots.max-age"),
                Retain = Number(raft, "snapshots.retain"),
                TrailingEntries = Number(raft, "snapshots.trailing-entries"),
                TrailingBytes = Bytes(raft, "snapshots.trailing-bytes", long.MaxValue),
                ChunkBytes = (int)Bytes(raft, "snapshots.chunk-bytes", int.MaxValue),
                MaxMessagesInFlight = Number(raft, "snapshots.max-messages-in-flight"),
                MaxEventsPerDelete = Number(raft, "snapshots.max-events-per-delete"),
                MaxLogBytes = Bytes(raft, "snapshots.max-log-bytes", long.MaxValue),
                MaxRestoreBytes = Bytes(raft, "snapshots.max-restore-bytes", long.MaxValue),
                RestoreOnStart = Flag(raft, "snapshots.restore-on-start"),
            },
            Watch = new WatchSettings
            {
                MaxBytes = Bytes(raft, "watch.max-bytes", long.MaxValue),
                MaxWaiting = Number(raft, "watch.max-waiting"),
            },
            Integrity = new IntegritySettings
            {
                CheckInterval = Duration(raft, "integrity.check-interval"),
                CheckDelay = Duration(raft, "integrity.check-delay"),
                HashBytesPerSecond = Bytes(raft, "integrity.hash-bytes-per-second", long.MaxValue),
                ScrubInterval = Duration(raft, "integrity.scrub-interval"),
                ScrubBytesPerSecond = Bytes(raft, "integrity.scrub-bytes-per-second", long.MaxValue),
                MaxRepairs = Number(raft, "integrity.max-repairs"),
            },
            RestartMinBackoff = Duration(raft, "restart.min-backoff"),
            RestartMaxBackoff = Duration(raft, "restart.max-backoff"),
            Dispatcher = Text(raft, "dispatcher"),
            StateMachineDispatcher = Text(raft, "state-machine.dispatcher"),
            StateMachineMaxBatchSize = Number(raft, "state-machine.max-batch-size"),
            StateMachineName = Text(raft, "state-machine.name"),
            StateMachineCommitInterval = Duration(raft, "state-machine.commit-interval"),
            LogTimeInterval = Duration(raft, "log-time-interval"),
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
            var place = $"raft.servers[{servers.Count}]";
            if (item.GetObject() is not { } server)
            {
                throw new RaftConfigurationException(
                    $"{place}: must be an object such as {{ id = n1, address = \"akka.tcp://raft@10.0.0.1:4053\" }}");
            }

            servers.Add(new Server(
                Id(Field(server, "id", place), $"{place}.id"),
                Address(Field(server, "address", place), $"{place}.address"),
                Voice(Field(server, "suffrage", place, "voter"), $"{place}.suffrage")));
        }

        try
        {
            return new Configuration(servers.ToImmutable());
        }
        catch (ArgumentException duplicate)
        {
            throw new RaftConfigurationException($"raft.servers: {duplicate.Message}", duplicate);
        }
    }

    // HoconValue.IsArray() is false for an empty list, so inspect the parts. The parser keeps the space in "[…] }" as a part
    // of the value.
    private static bool IsList([NotNullWhen(true)] Hocon.HoconValue? value) =>
        value is not null && value.Values.Exists(static part => part.IsArray())
        && value.Values.TrueForAll(
            static part => part.IsArray() || (part.IsString() && string.IsNullOrWhiteSpace(part.GetString())));

    private static string Field(Hocon.HoconObject server, string key, string place, string? fallback = null) =>
        server.GetKey(key)?.GetString() ?? fallback ?? throw new RaftConfigurationException($"{place}: '{key}' is missing");

    private static string Address(string text, string setting) =>
        Akka.Actor.Address.TryParse(text, out var address) && address.Host is not null && address.Port is not null
            ? text
            : throw new RaftConfigurationException(
                $"{setting} = '{text}': must be an address such as akka.tcp://raft@10.0.0.1:4053");

    private static Suffrage Voice(string text, string setting) => text switch
    {
        "voter" => Suffrage.Voter,
        "nonvoter" => Suffrage.Nonvoter,
        _ => throw new RaftConfigurationException($"{setting} = '{text}': use voter or nonvoter"),
    };

    private static ServerId Id(string text, string setting)
    {
        try
        {
            return new ServerId(text);
        }
        catch (ArgumentException invalid)
        {
            throw new RaftConfigurationException($"{setting}: {invalid.Message}", invalid);
        }
    }

    public static string Text(Config raft, string key) =>
        Get(raft, key, static (config, path) => config.GetString(path) ?? string.Empty);

    public static TimeSpan Duration(Config raft, string key) =>
        Get(raft, key, static (config, path) => config.GetTimeSpan(path, allowInfinite: false));

    public static int Number(Config raft, string key) => Get(raft, key, static (config, path) => config.GetInt(path));

    public static bool Flag(Config raft, string key) => Get(raft, key, static (config, path) => config.GetBoolean(path));

    public static long Bytes(Config raft, string key, long limit)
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
