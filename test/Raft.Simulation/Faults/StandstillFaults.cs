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
