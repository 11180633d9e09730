using Raft.Actors.Node;

namespace Raft.TestKit.World;

/// <summary>
/// One incarnation of a server's process, from start to crash. It owns all volatile state. After it has ended, its actors'
/// mailboxes never run, its timers never fire, and its messages are dropped.
/// </summary>
internal sealed class Incarnation
{
    public Incarnation(string name, double clockRate, TimeSpan clockOffset)
    {
        Name = name;
        Key = Digest.Of(name);
        ClockRate = clockRate;
        ClockOffset = clockOffset;
    }

    /// <summary>The name of the incarnation's supervisor actor under <c>/user</c>.</summary>
    public string Name { get; }

    public ulong Key { get; }

    /// <summary>The speed of the incarnation's clock relative to virtual time; 1.01 runs 1% fast.</summary>
    public double ClockRate { get; }

    /// <summary>The offset of the incarnation's wall clock from virtual time.</summary>
    public TimeSpan ClockOffset { get; set; }

    public bool IsAlive { get; set; } = true;

    /// <summary>Whether a graceful shutdown was requested, after which messages may find no recipient.</summary>
    public bool IsStopping { get; set; }

    /// <summary>
    /// The virtual time until which no mailbox runs and no timer fires, as in a long GC pause or a suspended process.
    /// </summary>
    public long PausedUntil { get; set; }

    /// <summary>The virtual time until which the state machine's mailbox does not run, as in a slow command.</summary>
    public long BlockedUntil { get; set; }

    /// <summary>The virtual time at which the running message handler ends, if it takes time; otherwise 0.</summary>
    public long HandlerEndsAt { get; set; }

    /// <summary>The clock that times the state machine's commands and queries.</summary>
    public TimeSpan ApplyTime { get; set; }

    /// <summary>
    /// The virtual time until which the network delivers no message to the incarnation. Messages wait in the network, and
    /// arrive afterwards in any order.
    /// </summary>
    public long FrozenUntil { get; set; }

    /// <summary>
    /// If positive, the number of sends until the incarnation crashes in the middle of a message handler. The last of these
    /// sends does not happen.
    /// </summary>
    public int SendsUntilCrash { get; set; }

    /// <summary>The current node instance, which changes whenever the supervisor restarts the node.</summary>
    public RaftNode? Node { get; set; }

    /// <summary>The server's discovery actor, or null if it has none.</summary>
    public IActorRef? Discovery { get; set; }

    public override string ToString() => Name;

    /// <summary>Lets the state machine's current call take time, after its earlier ones. Returns when the call begins.</summary>
    public TimeSpan Work(TimeSpan now, TimeSpan duration)
    {
        var start = Math.Max(BlockedUntil, now.Ticks);
        HandlerEndsAt = BlockedUntil = start + duration.Ticks;
        ApplyTime += duration;
        return new TimeSpan(start);
    }
}
