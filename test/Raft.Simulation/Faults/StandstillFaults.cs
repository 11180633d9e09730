using Raft.TestKit.Network;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Faults;

/// <summary>
/// Freezes a machine, as a VM migration or a garbage collection does. Unlike in a <see cref="Pause"/>, messages to it wait in
/// the network and may be reordered.
/// </summary>
internal sealed record Freeze(ServerId Server, TimeSpan For) : Fault
{
    protected override string Description => $"freeze {Server} for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis) => Begin(nemesis, nemesis.Group.Server(Server), For);

    public static void Begin(Nemesis nemesis, SimulatedServer server, TimeSpan length)
    {
        if (server.Incarnation is { IsAlive: true } incarnation)
        {
            var end = nemesis.World.Now + length.Ticks;
            incarnation.PausedUntil = Math.Max(incarnation.PausedUntil, end);
            incarnation.FrozenUntil = Math.Max(incarnation.FrozenUntil, end);
            nemesis.World.RecordEvent(incarnation, "freezes");
        }
    }
}

/// <summary>
/// Freezes the leader, and delays its peers' messages after it resumes. It then receives the responses that were in flight
/// when it froze, and requests from clients that have seen newer state.
/// </summary>
/// <param name="For">The duration of the freeze.</param>
/// <param name="InboundDelay">
/// The additional delay of peer messages after the freeze. With zero, they arrive immediately.
/// </param>
/// <param name="AtHeartbeatResponse">
/// Whether to freeze while a heartbeat response is in flight to the leader, which random timing rarely achieves.
/// </param>
internal sealed record LeaderFreeze(TimeSpan For, TimeSpan InboundDelay, bool AtHeartbeatResponse) : Fault
{
    protected override string Description =>
        $"freeze the leader for {FormatDuration(For)}"
            + $"{(AtHeartbeatResponse ? " when the next heartbeat is acknowledged" : string.Empty)}, "
            + $"peer messages arrive {FormatDuration(InboundDelay)} later";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is not { } leader)
        {
            return;
        }

        if (AtHeartbeatResponse)
        {
            nemesis.Group.Network.OnceSent = ((to, message) => to == leader && message is HeartbeatResponse, () => Begin(
                nemesis,
                leader));
        }
        else
        {
            Begin(nemesis, leader);
        }
    }

    private void Begin(Nemesis nemesis, SimulatedServer leader)
    {
        Freeze.Begin(nemesis, leader, For);
        if (InboundDelay > TimeSpan.Zero)
        {
            nemesis.Slow(
                [.. nemesis.Group.Servers.Where(server => server != leader).Select(server => (server.Id, leader.Id))],
                For + InboundDelay, For + InboundDelay);
        }
    }
}

/// <summary>
/// Deposes a leader behind its back. It starts a heartbeat round for some reads, and freezes while the responses are delayed.
/// When it resumes, the others have usually elected a new leader. It then receives more reads, and after them the old responses.
/// </summary>
/// <param name="For">The time until the leader resumes.</param>
/// <param name="ResponseDelay">The further time until the responses arrive.</param>
internal sealed record DeposedLeaderReads(TimeSpan For, TimeSpan ResponseDelay) : Fault
{
    protected override string Description =>
        $"read from a leader that was frozen for {FormatDuration(For)}, responses arrive {FormatDuration(ResponseDelay)} later";

    public static DeposedLeaderReads Draw(FaultDraw from)
    {
        var election = from.Swarm.Settings.HeartbeatTimeout + from.Swarm.Settings.ElectionTimeout;
        return new DeposedLeaderReads(from.Random.Between(election, 3 * election), from.Seconds(0, 0.01));
    }

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is not { } leader)
        {
            return;
        }

        var others = nemesis.Group.Servers.Where(server => server != leader).Select(static server => server.Id).ToList();
        nemesis.Slow([.. others.Select(other => (other, leader.Id))], For + ResponseDelay, For);
        SendReads(nemesis, leader);

        // By then the round's heartbeats have arrived.
        var sendTime = nemesis.Group.Network.Faults.MaxDelay + TimeSpan.FromMilliseconds(1);
        nemesis.ScheduleAfter(sendTime, () =>
        {
            Freeze.Begin(nemesis, leader, For - sendTime);
            nemesis.Cut([.. others.Select(other => (leader.Id, other))], For);
        });
        nemesis.ScheduleAfter(For, () => SendReads(nemesis, leader));
    }

    /// <summary>Sends each kind of read that the leader must confirm. <see cref="Invariants.ReadRules"/> judges them.</summary>
    private static void SendReads(Nemesis nemesis, SimulatedServer leader)
    {
        if (leader.Incarnation is not { IsAlive: true } incarnation)
        {
            return;
        }

        var network = nemesis.Group.Network;
        ReadOnlyMemory<byte> key = BitConverter.GetBytes(0);
        IRaftRequest[] reads = [new Read(key), new VerifyLeader(), new Read(key, ReadConsistency.Lease)];
        foreach (var read in reads)
        {
            network.Tell(incarnation, read, new ClientRef(nemesis.World, network, "reader", static _ => { }));
        }
    }
}

/// <summary>Adds latency to some one-way links.</summary>
/// <param name="Links">The sender and recipient of each link.</param>
/// <param name="By">The added latency per message.</param>
/// <param name="For">The duration.</param>
internal sealed record SlowLinks(ImmutableArray<(ServerId From, ServerId To)> Links, TimeSpan By, TimeSpan For) : Fault
{
    protected override string Description =>
        $"slow by {FormatDuration(By)}: {string.Join(' ', Links.Select(static link => $"{link.From}->{link.To}"))}, "
            + $"for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis) => nemesis.Slow(Links, By, For);
}
