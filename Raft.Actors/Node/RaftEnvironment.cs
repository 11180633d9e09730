using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node;

/// <summary>
/// The node's external dependencies, which let the same node run in production and in the simulation. The clock is the actor
/// system's scheduler.
/// </summary>
/// <param name="Settings">The server's settings.</param>
/// <param name="Peers">Resolves the other servers.</param>
/// <param name="StateMachine">Creates an empty state machine; called once per incarnation of the node.</param>
/// <param name="Codec">Serializes typed commands.</param>
/// <param name="Seed">The seed for election timeouts and backoff; must differ between servers.</param>
internal sealed record RaftEnvironment(
    RaftSettings Settings,
    IPeerResolver Peers,
    Func<IStateMachine> StateMachine,
    PayloadCodec Codec,
    int Seed)
{
    /// <summary>Reports lost connections, and bounds the responses to remote clients.</summary>
    public required IRemoting Remoting { get; init; }

    /// <summary>The state machine's change feed for watchers; null if it publishes no changes.</summary>
    public ChangeFeed? Changes { get; init; }

    /// <summary>Creates the layer above the replica; null if only low-level state machines run.</summary>
    public IReplicaLayerFactory? Layer { get; init; }

    /// <summary>
    /// Whether the list of servers may be that of an existing group, so that an empty server first listens for its survivors.
    /// Discovery finds them, so this is set together with the server's discovery.
    /// </summary>
    public bool ListensBeforeBootstrap { get; init; }

    /// <summary>Decides whether a new group waits for an operator.</summary>
    public InitRule Init { get; init; } = InitRule.Automatic;

    /// <summary>The election rate limiter shared by the process's groups; null if this group is not limited.</summary>
    public ElectionRateLimiter? Elections { get; init; }

    /// <summary>
    /// Creates the directory for an on-disk state and returns its path. Only durable state machines need one.
    /// </summary>
    public Func<string> StateDirectory { get; init; } =
        static () => throw new InvalidOperationException("this server has no directory for an on-disk state");

    /// <summary>
    /// Returns the free and total bytes of the server's disk, or null if they are unknown. Without it, there is no reserve.
    /// It must not block.
    /// </summary>
    public Func<(long Free, long Total)?>? MeasureDisk { get; init; }

    /// <summary>Describes a file of the server that is gone, or returns null. It may block, or throw an IOException.</summary>
    public Func<string?>? FindLostFile { get; init; }

    /// <summary>
    /// Whether the snapshots or the journal are in a database. Compaction then frees nothing on the server's disk: PostgreSQL
    /// is elsewhere, and SQLite keeps freed pages in its files. Only a state on disk has a reserve in that case.
    /// </summary>
    public bool UsesDatabase { get; init; }

    /// <summary>The log cache that the groups of this process share.</summary>
    public LogCache LogCache { get; init; } = new();

    /// <summary>The disk and the memory for manual restores.</summary>
    public RestoreResources RestoreResources { get; init; } = RestoreResources.Unlimited;

    /// <summary>The limiter of early snapshots shared by the process's groups; null if this group is not limited.</summary>
    public EarlySnapshotLimiter? EarlySnapshots { get; init; }

    /// <summary>Stores the replica's persistent integrity flags, and preserves a state that a repair replaces.</summary>
    public IReplicaFiles Files { get; init; } =
        new TransientReplicaFiles(static () => throw new InvalidOperationException("this server has no on-disk state"));

    /// <summary>
    /// The text that the node announces instead of its state machine's assembly version and the .NET runtime; null for the real
    /// ones. A simulation sets it, because its traces must not depend on how the code was compiled.
    /// </summary>
    public string? FixedBuild { get; init; }

    /// <summary>
    /// The clock that times the state machine's commands; null for the scheduler's. In a simulation, that one stands still while
    /// a command runs.
    /// </summary>
    public Func<TimeSpan>? ApplyClock { get; init; }

    /// <summary>Returns the idle time that a test has skipped. It counts as log time, but toward no timeout.</summary>
    public Func<TimeSpan> SkippedTime { get; init; } = static () => TimeSpan.Zero;

    /// <summary>Runs the handlers of commands. By default they have no time limit, because a simulation has no threads.</summary>
    public HandlerRunner RunHandlers { get; init; } = HandlerThread.RunInline;

    /// <summary>Whether snapshots are read on threads of their own, which a simulation does not have.</summary>
    public bool HasThreads { get; init; }

    /// <summary>The replica's faults and repairs, as recorded before the node's last restart.</summary>
    public IntegrityHistory IntegrityHistory { get; init; } = IntegrityHistory.Empty;

    /// <summary>
    /// Generates group and journal identities, and the secret parts of the names of actors that receive peer responses.
    /// Values must be unique and unguessable. The default uses the system's cryptographic random number generator.
    /// </summary>
    public Func<UInt128> NewIdentity { get; init; } = RandomIdentity;

    /// <summary>
    /// Whether the transport authenticates the sender of each peer message. If so, a message that contradicts committed
    /// entries excludes this server from its group until an operator intervenes. Otherwise, which is the default, the message
    /// is rejected and logged.
    /// </summary>
    public bool ArePeersAuthenticated { get; init; }

    /// <summary>The server's metrics.</summary>
    internal ServerMetrics Metrics { get; init; } = new(Settings.Group, Settings.ServerId);

    /// <summary>
    /// Whether the server is registered with the metric gauges. The gauges keep a reference to the server until it shuts down
    /// gracefully, which a simulated server never does.
    /// </summary>
    internal bool HasGauges { get; init; }

    /// <summary>The safety violation that excluded an earlier incarnation of the node; null if there was none.</summary>
    internal string? BrokenSafety { get; init; }

    /// <summary>
    /// The entries at which the state machine threw in an earlier incarnation of the node; null if it did not throw.
    /// </summary>
    internal FailedEntries? PreviousFailure { get; init; }

    /// <summary>
    /// The library version that the node announces. The simulation uses a fixed value, because message bytes are part of a
    /// trace's hash.
    /// </summary>
    internal string Software { get; init; } = Protocol.Capabilities.LocalVersion;

    /// <summary>The highest level that the node supports. A simulation changes it to stand for another release.</summary>
    internal int SupportedLevel { get; init; } = GroupLevel.Newest;

    /// <summary>
    /// A callback that receives each node when it is created. The simulation uses it for read-only inspection.
    /// </summary>
    internal Action<RaftNode>? Observer { get; init; }

    private static UInt128 RandomIdentity()
    {
        Span<ulong> number = stackalloc ulong[2];
        RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(number));
        return new UInt128(number[0], number[1]);
    }
}
