using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Raft.Actors.Applying;
using Raft.Actors.Integrity;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Telemetry;

namespace Raft.Actors.Node;

/// <summary>
/// A node's inputs from outside, so that the same node runs in production and in a simulation. Its clock is the
/// actor system's scheduler.
/// </summary>
/// <param name="Settings">The server's settings.</param>
/// <param name="Peers">How it reaches the other servers.</param>
/// <param name="StateMachine">Makes a state machine without any state; called once per life of the node.</param>
/// <param name="Codec">Reads and writes typed commands.</param>
/// <param name="Seed">Begins the node's randomness (election timeouts, backoff); another number for each server.</param>
internal sealed record RaftEnvironment(
    RaftSettings Settings,
    IPeerResolver Peers,
    Func<IStateMachine> StateMachine,
    PayloadCodec Codec,
    int Seed)
{
    /// <summary>The state machine's changes, for those who watch; null where it does not tell.</summary>
    public Watching.ChangeFeed? Changes { get; init; }

    /// <summary>The process's <see cref="Resting.PulseActor"/>; null: the group never rests.</summary>
    public IActorRef? Pulse { get; init; }

    /// <summary>The pace that the process's groups share; null: this one never waits for others.</summary>
    public Elections.ElectionPace? Elections { get; init; }

    /// <summary>Makes the directory of a state on disk, and returns its path. Only such a state machine needs one.</summary>
    public Func<string> StateDirectory { get; init; } =
        static () => throw new InvalidOperationException("this server has no directory for a state on disk");

    /// <summary>Keeps the replica's marks, and a state that a repair replaces.</summary>
    public IReplicaFiles Files { get; init; } =
        new TransientReplicaFiles(static () => throw new InvalidOperationException("this server has no state on disk"));

    /// <summary>
    /// Whether the node announces its state machine, build and runtime. A simulation does not, because its traces must not
    /// depend on the build.
    /// </summary>
    public bool AnnouncesBuild { get; init; }

    /// <summary>What earlier incarnations of the node have recorded about the integrity of its state.</summary>
    public IntegrityHistory IntegrityHistory { get; init; } = IntegrityHistory.Empty;

    /// <summary>
    /// Draws the identities of groups and journals, and the secrets in the names of actors that wait for other servers'
    /// answers; no number twice, and none that others can guess. By default from the system's random numbers.
    /// </summary>
    public Func<UInt128> NewIdentity { get; init; } = RandomIdentity;

    /// <summary>
    /// Whether the transport proves that what says it comes from a server does. Then a message that contradicts what is
    /// committed here keeps this server out of its group until an operator decides; otherwise, as by default, it is refused
    /// and logged.
    /// </summary>
    public bool ArePeersProven { get; init; }

    /// <summary>The server's metrics.</summary>
    internal ServerMetrics Metrics { get; init; } = new(Settings.Group, Settings.ServerId);

    /// <summary>
    /// Whether gauges tell of the server. They know it until it stops in good order, which a simulated one never does.
    /// </summary>
    internal bool HasGauges { get; init; }

    /// <summary>
    /// Why an earlier life of the node takes no part any more, for the group's safety is broken; null where it does.
    /// </summary>
    internal string? BrokenSafety { get; init; }

    /// <summary>Where the state machine threw in an earlier life of the node; null where it did not.</summary>
    internal FailedEntries? FailedBefore { get; init; }

    /// <summary>
    /// The version of the library that the node announces. The simulation gives one that is the same in every build, for
    /// the bytes of its messages are part of a trace's hash.
    /// </summary>
    internal string Software { get; init; } = Protocol.Abilities.OwnSoftware;

    /// <summary>Shown each node as it is made; for the simulation, which looks and never touches.</summary>
    internal Action<RaftNode>? Observer { get; init; }

    private static UInt128 RandomIdentity()
    {
        Span<ulong> number = stackalloc ulong[2];
        RandomNumberGenerator.Fill(MemoryMarshal.AsBytes(number));
        return new UInt128(number[0], number[1]);
    }
}
