namespace Raft.Simulation.Groups;

/// <summary>The parameters of the simulated clients' workload.</summary>
internal sealed record ClientLoad
{
    public int Clients { get; init; } = 3;

    public int Keys { get; init; } = 3;

    /// <summary>The mean delay between a client's operations.</summary>
    public TimeSpan ThinkTime { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The probability that a client reads instead of picking from all kinds of operations.</summary>
    public double ReadRate { get; init; }

    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The probability that a client follows the leader hint instead of picking a random server.</summary>
    public double FollowsHintRate { get; init; } = 0.8;

    /// <summary>The probability that a linearizable read is sent as a follower read or a lease read.</summary>
    public double OtherReadRate { get; init; } = 0.5;

    /// <summary>The probability that a client sends a bounded-staleness read instead of its usual operation.</summary>
    public double BoundedReadRate { get; init; } = 0.1;

    /// <summary>
    /// Whether each client's final operation is a read, so that no client write helps a new leader to commit.
    /// </summary>
    public bool EndsWithReads { get; init; }

    /// <summary>
    /// The probability that a write has an enqueue timeout, and so may wait while the admission limit is reached.
    /// </summary>
    public double EnqueueTimeoutRate { get; init; } = 0.3;

    /// <summary>The number of additional clients that use sessions.</summary>
    public int SessionClients { get; init; }

    /// <summary>Whether an additional client restores snapshots manually.</summary>
    public bool Restores { get; init; }

    /// <summary>The number of processes that run entities, which require a durable state machine.</summary>
    public int EntityClients { get; init; }

    /// <summary>The number of processes that acquire locks.</summary>
    public int LockClients { get; init; }

    /// <summary>The time after which the locks of a dead process are released.</summary>
    public TimeSpan LockTimeToLive { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The maximum relative difference in clock rates that lock holders assume.</summary>
    public double MaxClockDrift { get; init; }

    /// <summary>The number of commands that a session client keeps in flight.</summary>
    public int CommandsInFlight { get; init; } = 2;
}
