using System.Globalization;

namespace Raft.Simulation.Faults;

/// <summary>A network partition that drops all messages on some one-way links.</summary>
/// <param name="Name">A human-readable description.</param>
/// <param name="Links">The sender and recipient of each link.</param>
/// <param name="For">The duration.</param>
internal sealed record LinkCut(string Name, ImmutableArray<(ServerId From, ServerId To)> Links, TimeSpan For) : Fault
{
    protected override string Description => $"{Name} for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis)
    {
        nemesis.World.RecordEvent(nemesis.World.Outside, Name);
        nemesis.Cut(Links, For);
    }
}

/// <summary>Drops all messages from the leader, and most messages to it.</summary>
/// <param name="StillReachLeader">The servers whose messages still reach the leader.</param>
/// <param name="For">The duration.</param>
internal sealed record LeaderCutOff(ImmutableArray<ServerId> StillReachLeader, TimeSpan For) : Fault
{
    protected override string Description =>
        $"isolate the leader for {FormatDuration(For)}"
            + (StillReachLeader.IsEmpty ? string.Empty : $", it still receives from {string.Join(' ', StillReachLeader)}");

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is not { } leader)
        {
            return;
        }

        nemesis.World.RecordEvent(leader.Incarnation!, "is cut off as the leader");
        var others = nemesis.Group.Servers.Where(server => server != leader).Select(static server => server.Id).ToArray();
        nemesis.Cut(
            [
                .. others.Select(other => (leader.Id, other)),
                .. others.Except(StillReachLeader).Select(other => (other, leader.Id)),
            ],
            For);
    }
}

/// <summary>Lets a leadership transfer take effect after the leader has abandoned it, and just as it is cut off.</summary>
internal sealed record LateTransfer(TimeSpan By) : Fault
{
    protected override string Description => $"a leadership transfer is {FormatDuration(By)} late";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is not { } leader)
        {
            return;
        }

        var network = nemesis.Group.Network;
        network.Lateness = message => message is TimeoutNow ? By : TimeSpan.Zero;
        network.Tell(leader.Incarnation!, new TransferLeadership(default), ActorRefs.Nobody);
        nemesis.ScheduleAfter(By, () =>
        {
            network.Lateness = null;
            var others = nemesis.Group.Servers.Where(server => server != leader);
            nemesis.Cut([.. others.Select(other => (other.Id, leader.Id))], TimeSpan.FromSeconds(1));
        });
    }
}

/// <summary>Limits the bandwidth of some one-way links.</summary>
internal sealed record ThinLinks(ImmutableArray<(ServerId From, ServerId To)> Links, int BytesPerSecond, TimeSpan For) : Fault
{
    protected override string Description =>
        $"{BytesPerSecond} B/s on {string.Join(' ', Links.Select(static link => $"{link.From}->{link.To}"))}, "
            + $"for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis)
    {
        var network = nemesis.Group.Network;
        foreach (var (from, to) in Links)
        {
            network.Narrow(from, to, BytesPerSecond);
            nemesis.ScheduleAfter(For, () => network.Widen(from, to));
        }
    }
}

/// <summary>Drops, duplicates and delays random messages.</summary>
internal sealed record NetworkNoise(
    double LossRate, double DuplicationRate, double LongDelayRate, TimeSpan LongDelay, TimeSpan For) : Fault
{
    protected override string Description => string.Create(
        CultureInfo.InvariantCulture,
        $"network: {LossRate:P0} lost, {DuplicationRate:P0} duplicated, "
            + $"{LongDelayRate:P0} up to {FormatDuration(LongDelay)} late, for {FormatDuration(For)}");

    public override void Inject(Nemesis nemesis)
    {
        var network = nemesis.Group.Network;
        var healthy = network.Faults with { LossRate = 0, DuplicationRate = 0, LongDelayRate = 0 };
        var noise = healthy with
        {
            LossRate = LossRate,
            DuplicationRate = DuplicationRate,
            LongDelayRate = LongDelayRate,
            LongDelay = LongDelay,
        };
        network.Faults = noise;
        nemesis.ScheduleAfter(For, () =>
        {
            if (ReferenceEquals(network.Faults, noise))
            {
                network.Faults = healthy;
            }
        });
    }
}
