using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Backups;
using Raft.Locks;
using Raft.Persistence;
using Raft.Simulation.Clients;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Simulated servers that host several services, and the environment in which the library's real clients reach them. Clients and
/// the operator are ordinary async methods, whose continuations run on the simulation's thread.
/// </summary>
internal sealed class SimulatedCluster : ClientEnvironment
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    // Discovery judges by responses that may be four rounds old.
    private static readonly TimeSpan DiscoveryLag = TimeSpan.FromSeconds(12);

    private readonly SeededRandom _ids;
    private long _lastNumber;

    public SimulatedCluster(ClusterPlan plan, ulong seed, Trace trace)
    {
        Plan = plan;
        World = new SimulatedWorld(seed, trace, TypedService.TypesFor(plan), clients: this) { Logged = OnLogged };
        World.Hints = new ConnectionHints(World);
        Time = new ClientProcess(World, clockRate: 1) { StartedAt = SimulatedScheduler.Epoch };
        Coverage = new Coverage(World);
        Servers = [.. Enumerable.Range(plan.Group.FirstNumber, plan.Group.Servers).Select(static one => new ServerId($"n{one}"))];
        Members = [.. Servers.Take(plan.Servers)];
        _ids = SeededRandom.Stream(seed, "ids");
    }

    public ClusterPlan Plan { get; }

    public SimulatedWorld World { get; }

    public override TimeProvider Time { get; }

    public override bool IsSingleThreaded => true;

    public Coverage Coverage { get; }

    public SimulatedBucket Bucket => field ??= new SimulatedBucket(this);

    public WallClocks Clocks => field ??= new WallClocks(this);

    public LibraryUpgrade Library => field ??= new LibraryUpgrade(this);

    public ImmutableArray<ServerId> Servers { get; }

    /// <summary>The servers that the operator wants as members.</summary>
    public List<ServerId> Members { get; }

    /// <summary>The release of the application that each server runs after its next start.</summary>
    public Dictionary<ServerId, int> Releases { get; } = [];

    public List<Service> Services { get; } = [];

    /// <summary>A service of another cluster, whose backup an operator restores by mistake; null until then.</summary>
    public Service? ForeignService { get; set; }

    /// <summary>The servers of each <see cref="ClusterCopy"/>.</summary>
    public List<SimulatedHosts> Copies { get; } = [];

    public List<BackupFile> BackupFiles { get; } = [];

    public IEnumerable<ReplicaGroup> Groups => Services.Select(static service => service.Group);

    public List<string> Violations { get; } = [];

    /// <summary>Whether the schedule has ended.</summary>
    public bool IsHealed { get; set; }

    /// <summary>Whether a step needs the cluster to itself, so that others wait before they begin.</summary>
    public bool IsReserved { get; set; }

    public TimeSpan Now => World.Elapsed;

    public override Task<bool> WatchAsync(IActorRef actor) => new StopWatcher((IInternalActorRef)actor).WatchAsync();

    public override long NewId() => (long)(_ids.NextBits() >> 1);

    public long NextNumber() => ++_lastNumber;

    public override IActorRef Resolve(IActorRefProvider provider, string address, string name)
    {
        var hosts = Services.Find(one => ServerPath.NameOf(one.Name) == name)?.Hosts
            ?? Copies.Find(one => ServerPath.NameOf(one.Name) == name) ?? ForeignService!.Hosts;
        return hosts.Connect(SimulatedHosts.Clients, address);
    }

    public List<SimulatedProcess> ProcessesOf(ServerId server) => Services.ConvertAll(service => service.ProcessOf(server));

    public void Kill(ServerId server) => ProcessesOf(server).ForEach(static process => process.Kill());

    public void Start(ServerId server) => ProcessesOf(server).ForEach(static process => process.StartProcess());

    public void Report(string violation) =>
        Violations.Add(FormattableString.Invariant($"at {Now.TotalSeconds:F3} s: {violation}"));

    /// <summary>Runs a script in the background. An exception that it does not expect is a violation.</summary>
    public void Spawn(Func<Task> script, TimeSpan delay = default)
    {
        World.Schedule(delay, null, () => _ = RunAsync());

        async Task RunAsync()
        {
            try
            {
                await script();
            }
            catch (Exception failure)
            {
                Report($"a client threw {failure}");
            }
        }
    }

    public Task DelayAsync(TimeSpan time) => Task.Delay(time + TimeSpan.FromMilliseconds(1), Time);

    public Task PauseAsync() => DelayAsync(PollInterval);

    /// <summary>Waits until a condition holds, or a timeout has passed.</summary>
    public async Task UntilAsync(Func<bool> condition, TimeSpan? timeout = null)
    {
        var deadline = Now + timeout ?? TimeSpan.MaxValue;
        while (!condition() && Now < deadline)
        {
            await PauseAsync();
        }
    }

    /// <summary>Waits for a call, and returns false if it failed in a way that faults can cause.</summary>
    public async Task<bool> TryAsync(Task call)
    {
        try
        {
            await call;
            return true;
        }
        catch (Exception failure) when (OutcomeOf(failure) is not null)
        {
            Trace("client", failure.Message);
            return false;
        }
    }

    /// <summary>Returns the outcome that a client's documented exception reports; null for any other exception.</summary>
    public static RaftOutcome? OutcomeOf(Exception? failure) => failure switch
    {
        RaftRequestException request => request.Outcome,
        RaftPersistenceException persistence => persistence.Outcome,
        BackupException backup => backup.Outcome,
        CoordinationException => RaftOutcome.Unknown,
        _ => null,
    };

    public void Trace(string source, string text)
    {
        if (World.Trace.KeepsText)
        {
            World.Trace.Line(World.Now, source, text);
        }
    }

    private void OnLogged(Incarnation? incarnation, LogEvent entry)
    {
        if (World.Trace.KeepsText)
        {
            Trace(incarnation?.Name ?? string.Empty, $"{entry.LogLevel()} {entry.Message}");
        }

        if (entry is Warning && !Services.Exists(service => service.IsRecovering || Now - service.RecoveredAt < DiscoveryLag)
            && $"{entry.Message}".Contains("offline recover", StringComparison.Ordinal))
        {
            Report($"a server advises a forced recovery, although no majority is lost; {entry.Message}");
        }

        if (entry is Error { Cause: { } cause } && !SimulatedFaultException.IsInjected(cause))
        {
            Report($"an actor of {incarnation} threw {cause.GetBaseException()}");
        }
    }
}
