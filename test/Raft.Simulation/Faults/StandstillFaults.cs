using Raft.TestKit.Servers;

namespace Raft.Simulation.Faults;

/// <summary>
/// Freezes a machine, as a VM migration or a garbage collection does. Unlike in a <see cref="Pause"/>, messages to it wait in
/// the network and may be reordered.
/// </summary>
internal sealed record Freeze(ServerId Server, TimeSpan For) : Fault
{
    protected override string What => $"freeze {Server} for {Text(For)}";

    public override void Strike(Nemesis nemesis) => Begin(nemesis, nemesis.Group.Server(Server), For);

    public static void Begin(Nemesis nemesis, SimulatedServer server, TimeSpan length)
    {
        if (server.Life is { IsAlive: true } life)
        {
            var end = nemesis.World.Now + length.Ticks;
            life.PausedUntil = Math.Max(life.PausedUntil, end);
            life.FrozenUntil = Math.Max(life.FrozenUntil, end);
            nemesis.World.Note(life, "freezes");
        }
    }
}

/// <summary>
/// Freezes the leader, and delays its peers' messages after it resumes. It then receives the responses that were in flight
/// when it froze, and requests from clients that have seen newer state.
/// </summary>
/// <param name="For">The duration of the freeze.</param>
/// <param name="HearsLateBy">
/// The additional delay of peer messages after the freeze. With zero, they arrive immediately.
/// </param>
/// <param name="AtAnswer">
/// Whether to freeze while a heartbeat response is in flight to the leader, which random timing rarely achieves.
/// </param>
internal sealed record LeaderFreeze(TimeSpan For, TimeSpan HearsLateBy, bool AtAnswer) : Fault
{
    protected override string What =>
        $"freeze the leader for {Text(For)}{(AtAnswer ? " when the next heartbeat is answered" : string.Empty)}, peer "
            + $"messages arrive {Text(HearsLateBy)} later";

    public override void Strike(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is not { } leader)
        {
            return;
        }

        if (AtAnswer)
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
        if (HearsLateBy > TimeSpan.Zero)
        {
            nemesis.Slow(
                [.. nemesis.Group.Servers.Where(server => server != leader).Select(server => (server.Id, leader.Id))],
                For + HearsLateBy, For + HearsLateBy);
        }
    }
}

/// <summary>Adds latency to some one-way links.</summary>
/// <param name="Links">The sender and recipient of each link.</param>
/// <param name="By">The added latency per message.</param>
/// <param name="For">The duration.</param>
internal sealed record SlowLinks(ImmutableArray<(ServerId From, ServerId To)> Links, TimeSpan By, TimeSpan For) : Fault
{
    protected override string What =>
        $"slow by {Text(By)}: {string.Join(' ', Links.Select(static link => $"{link.From}->{link.To}"))}, for {Text(For)}";

    public override void Strike(Nemesis nemesis) => nemesis.Slow(Links, By, For);
}
