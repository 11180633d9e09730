using Akka.Configuration;
using Akka.Event;
using Raft.Actors.Protocol.Stored;
using Raft.Simulation.Clients;
using Raft.Simulation.Groups;
using Raft.Simulation.Invariants;
using Raft.Simulation.Registers;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Scripting;

/// <summary>
/// The simulated group and client of one scenario, without random faults. Messages take one millisecond and disk writes about
/// as long, both stay in order, clocks do not drift, and nothing is lost unless a scenario command causes it.
/// </summary>
internal sealed class ScenarioWorld
{
    private const ulong Seed = 1;
    private const int SeededKey = 25;

    private readonly List<string> _settings = [];
    private readonly Dictionary<int, long[]> _logs = [];
    private readonly Dictionary<int, long> _terms = [];
    private Parts? _parts;

    /// <summary>
    /// The total number of servers, and how many of them are nonvoters. The nonvoters are the last servers.
    /// </summary>
    public (int All, int Nonvoters) Size { get; set; } = (3, 0);

    /// <summary>
    /// Whether the servers start without a configuration, and wait for bootstrap vote requests or a bootstrap request.
    /// </summary>
    public bool StartsEmpty { get; set; }

    /// <summary>
    /// Whether a write that takes over 10 s, and is reported as failed, still completes after the journal has been recovered.
    /// </summary>
    public bool WritesMayComeLate { get; set; }

    /// <summary>Whether the state machines keep their state on disk.</summary>
    public bool IsDurable { get; set; }

    public Trace Trace { get; } = new(keepsText: true);

    public bool IsBuilt => _parts is not null;

    public SimulatedWorld World => Built.World;

    public CheckedGroup Group => Built.Group;

    public ScenarioClient Client => Built.Client;

    private Parts Built => _parts ??= Build();

    /// <summary>
    /// Overrides a setting of reference.conf before the simulation starts. The name omits the <c>raft.</c> prefix.
    /// </summary>
    public void Set(string name, string value) => _settings.Add($"raft.{name} = {value}");

    /// <summary>
    /// Sets the terms of a server's initial log entries before the simulation starts. The first entry is the configuration.
    /// </summary>
    public void SetInitialLog(int server, long[] terms) => _logs[server] = terms;

    /// <summary>
    /// Sets a server's initial term before the simulation starts. It applies only if it exceeds the term of the last entry.
    /// </summary>
    public void SetInitialTerm(int server, long term) => _terms[server] = term;

    public SimulatedServer Server(int number, ScenarioLine line) =>
        Group.Servers.Find(server => server.Id == CheckedGroup.IdOf(number))
            ?? throw line.Error($"there is no server {number}");

    /// <summary>Advances virtual time, and stops early when a condition holds or an invariant is violated.</summary>
    /// <returns>Whether the condition holds.</returns>
    public bool Advance(TimeSpan time, Func<bool>? condition = null)
    {
        World.RunUntil(World.Elapsed + time, () => Group.Rules.Violations.Count > 0 || condition?.Invoke() == true);
        return condition?.Invoke() ?? true;
    }

    /// <summary>Applies the limits that a scenario may change, although a user cannot.</summary>
    private static RaftSettings WithInternalLimits(RaftSettings settings, Config raft) => settings with
    {
        RestartMaxBackoff = raft.GetTimeSpan("restart.max-backoff", settings.RestartMaxBackoff),
        Replication = settings.Replication with
        {
            MaxBackoff = raft.GetTimeSpan("replication.max-backoff", settings.Replication.MaxBackoff),
            MaxMessagesInFlight = raft.GetInt("replication.max-messages-in-flight", settings.Replication.MaxMessagesInFlight),
            ResponseTimeout = raft.GetTimeSpan("replication.response-timeout", settings.Replication.ResponseTimeout),
        },
        Sessions = settings.Sessions with { MaxResults = raft.GetInt("sessions.max-results", settings.Sessions.MaxResults) },
        Snapshots = settings.Snapshots with
        {
            ChunkBytes = (int?)raft.GetByteSize("snapshots.chunk-bytes", null) ?? settings.Snapshots.ChunkBytes,
            MaxEventsPerDelete = raft.GetInt("snapshots.max-events-per-delete", settings.Snapshots.MaxEventsPerDelete),
            MaxMessagesInFlight = raft.GetInt("snapshots.max-messages-in-flight", settings.Snapshots.MaxMessagesInFlight),
        },
    };

    private Parts Build()
    {
        var config = ConfigurationFactory.ParseString($$"""
            raft { group = {{CheckedGroup.Group}}, server-id = n1, snapshots.plugin = "{{Swarm.SnapshotPlugin}}" }
            raft.integrity { check-interval = 0s, scrub-interval = 0s }
            {{string.Join('\n', _settings)}}
            """);
        var settings = WithInternalLimits(RaftSettings.Create(config), config.GetConfig("raft"));
        var world = new SimulatedWorld(Seed, Trace) { MaxTimerLateness = TimeSpan.Zero };
        var millisecond = TimeSpan.FromMilliseconds(1);
        var group = new CheckedGroup(world, new Swarm
        {
            Servers = Size.All,
            Nonvoters = Size.Nonvoters,
            Settings = settings,
            WritesMayComeLate = WritesMayComeLate,
            StartsEmpty = StartsEmpty,
            IsDurable = IsDurable,
            Network = new NetworkFaults { MinDelay = millisecond, MaxDelay = millisecond },
            Disk = new DiskFaults { WriteTime = millisecond, LosesWritesInACrash = true },
        });
        world.Logged = (incarnation, entry) => OnLogged(world, group, incarnation, entry);
        foreach (var number in _logs.Keys.Union(_terms.Keys).Order())
        {
            group.Servers[number - 1].Disk.Preload(SeededEvents(number, group.Configuration));
        }

        group.StartAll();
        return new Parts(
            world,
            group,
            new ScenarioClient(world, group, new History(group.Rules, new ReadDeadlines(world, group.Rules, settings))));
    }

    private IEnumerable<IJournalEvent> SeededEvents(int number, Configuration configuration)
    {
        var terms = _logs.GetValueOrDefault(number) ?? [1];
        configuration = new Configuration(configuration.Servers, new GroupIdentity(1));
        yield return new JournalIdentified(new JournalIdentity((ulong)number), configuration.Identity);
        yield return new HardStateChanged(Math.Max(terms[^1], _terms.GetValueOrDefault(number)), default);
        yield return new EntriesAppended(
            [.. terms.Select((term, index) => SeededEntry(index + 1, term, configuration)).ToImmutableArray()]);
    }

    /// <summary>
    /// Creates an initial entry, which is identical on all servers for the same index and term. Its command has no effect.
    /// </summary>
    private static LogEntry SeededEntry(long index, long term, Configuration configuration) => index == 1
        ? new LogEntry(1, term, EntryKind.Configuration, ConfigurationCodec.Encode(configuration), default, 0)
        : new LogEntry(
            index, term, EntryKind.Command,
            new EncodedPayload(
                PayloadFormat.Bytes,
                new RegisterCommand((1_000_000 * term) + index, OperationKind.ReadThroughLog, SeededKey, 0, 0).ToBytes()),
            default, 0);

    private static void OnLogged(SimulatedWorld world, CheckedGroup group, Incarnation? incarnation, LogEvent entry)
    {
        if (entry.LogLevel() >= LogLevel.InfoLevel)
        {
            world.Trace.Line(world.Now, incarnation?.Name ?? string.Empty, $"log: {entry.Message}");
        }

        if (entry is Error { Cause: { } cause } && !SimulatedFaultException.IsInjected(cause))
        {
            group.Rules.Report(
                $"an actor of {incarnation} threw {cause.GetBaseException().GetType().Name}: {cause.GetBaseException().Message}");
        }
    }

    private sealed record Parts(SimulatedWorld World, CheckedGroup Group, ScenarioClient Client);
}
