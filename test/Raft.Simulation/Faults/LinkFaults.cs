using System.Globalization;

namespace Raft.Simulation.Faults;

/// <summary>A network partition that drops all messages on some one-way links.</summary>
/// <param name="Name">A human-readable description.</param>
/// <param name="Links">The sender and recipient of each link.</param>
/// <param name="For">The duration.</param>
internal sealed record Cut(string Name, ImmutableArray<(ServerId From, ServerId To)> Links, TimeSpan For) : Fault
{
    protected override string What => $"{Name} for {Text(For)}";

    public override void Strike(Nemesis nemesis)
    {
        nemesis.World.Note(nemesis.World.Outside, Name);
        nemesis.Cut(Links, For);
    }
}

/// <summary>Drops all messages from the leader, and most messages to it.</summary>
/// <param name="StillHeardByLeader">The servers whose messages still reach the leader.</param>
/// <param name="For">The duration.</param>
internal sealed record LeaderCutOff(ImmutableArray<ServerId> StillHeardByLeader, TimeSpan For) : Fault
{
    protected override string What =>
        $"isolate the leader for {Text(For)}"
            + (StillHeardByLeader.IsEmpty ? string.Empty : $", it still receives from {string.Join(' ', StillHeardByLeader)}");

    public override void Strike(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is not { } leader)
        {
            return;
        }

        nemesis.World.Note(leader.Life!, "is cut off as the leader");
        var others = nemesis.Group.Servers.Where(server => server != leader).Select(static server => server.Id).ToArray();
        nemesis.Cut(
            [
                .. others.Select(other => (leader.Id, other)),
                .. others.Except(StillHeardByLeader).Select(other => (other, leader.Id)),
            ],
            For);
    }
}

/// <summary>Drops, duplicates and delays random messages.</summary>
internal sealed record NetworkNoise(
    double LossRate, double DuplicationRate, double LongDelayRate, TimeSpan LongDelay, TimeSpan For) : Fault
{
    protected override string What => string.Create(
        CultureInfo.InvariantCulture,
        $"network: {LossRate:P0} lost, {DuplicationRate:P0} duplicated, {LongDelayRate:P0} up to {Text(LongDelay)} late, for "
            + $"{Text(For)}");

    public override void Strike(Nemesis nemesis)
    {
        var network = nemesis.Group.Network;
        var calm = network.Faults with { LossRate = 0, DuplicationRate = 0, LongDelayRate = 0 };
        var noise = calm with
        {
            LossRate = LossRate,
            DuplicationRate = DuplicationRate,
            LongDelayRate = LongDelayRate,
            LongDelay = LongDelay,
        };
        network.Faults = noise;
        nemesis.Later(For, () =>
        {
            if (ReferenceEquals(network.Faults, noise))
            {
                network.Faults = calm;
            }
        });
    }
}
