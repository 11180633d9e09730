using System.Globalization;
using Raft.Simulation.Groups;
using Raft.TestKit.World;

namespace Raft.Simulation.Faults;

/// <summary>Stalls a disk for a while.</summary>
internal sealed record DiskStall(ServerId Server, TimeSpan For) : Fault
{
    protected override string Description => $"the disk of {Server} stalls for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis)
    {
        var server = nemesis.Group.Server(Server);
        server.Disk.Stall(nemesis.World.Now + For.Ticks);
        nemesis.World.RecordEvent(server.Incarnation!, "has a disk that stalls");
    }
}

/// <summary>Slows down each journal write of some servers for a while.</summary>
internal sealed record SlowDisks(ImmutableArray<(ServerId Server, TimeSpan Sync)> Disks, TimeSpan For) : Fault
{
    protected override string Description =>
        $"syncs take {string.Join(", ", Disks.Select(static disk => $"{FormatDuration(disk.Sync)} on {disk.Server}"))} "
        + $"for {FormatDuration(For)}";

    public static SlowDisks Draw(FaultDraw from)
    {
        var servers = Enumerable.Range(1, from.Swarm.AllServers).Select(CheckedGroup.IdOf);
        return new(DrawSyncTimes(from.Random, servers, from.Swarm.Settings.Journal.StallTimeout), from.Seconds(0.5, 8));
    }

    /// <summary>Draws sync times up to a limit: the same for all servers, the same for some, or one for each.</summary>
    public static ImmutableArray<(ServerId Server, TimeSpan Sync)> DrawSyncTimes(
        SeededRandom random, IEnumerable<ServerId> servers, TimeSpan limit)
    {
        var common = random.Chance(0.3) ? limit : random.Between(TimeSpan.Zero, limit);
        var draw = random.Pick<Func<TimeSpan>>(
            () => common, () => random.Pick(common, TimeSpan.Zero), () => random.Between(TimeSpan.Zero, limit));
        return [.. servers.Select(server => (server, draw()))];
    }

    public override void Inject(Nemesis nemesis)
    {
        foreach (var (server, sync) in Disks)
        {
            var disk = nemesis.Group.Server(server).Disk;
            disk.SyncTime = sync;
            nemesis.ScheduleAfter(For, () => disk.SyncTime = TimeSpan.Zero);
        }
    }
}

/// <summary>Fails every read and write of a disk for a while.</summary>
internal sealed record DiskFailure(ServerId Server, TimeSpan For) : Fault
{
    protected override string Description => $"the disk of {Server} fails for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis)
    {
        var server = nemesis.Group.Server(Server);
        server.Disk.FailingUntil = nemesis.World.Now + For.Ticks;
        nemesis.World.RecordEvent(server.Incarnation!, "has a disk that fails");
    }
}

/// <summary>Makes some writes on all disks slow, fail, get rejected, or crash the process.</summary>
internal sealed record DiskNoise(
    double SlowWriteRate, TimeSpan SlowWriteTime, double FailRate, double RejectRate, double CrashRate, TimeSpan For) : Fault
{
    protected override string Description => string.Create(
        CultureInfo.InvariantCulture,
        $"disks: {SlowWriteRate:P1} up to {FormatDuration(SlowWriteTime)} slower, "
            + $"{FailRate:P1} fail, {RejectRate:P1} rejected, crash in {CrashRate:P1}, for {FormatDuration(For)}");

    public override void Inject(Nemesis nemesis)
    {
        foreach (var disk in nemesis.Group.Servers.Select(static server => server.Disk))
        {
            var healthy = disk.Faults with { SlowWriteRate = 0, FailRate = 0, RejectRate = 0, CrashRate = 0 };
            var noise = healthy with
            {
                SlowWriteRate = SlowWriteRate,
                SlowWriteTime = SlowWriteTime,
                FailRate = FailRate,
                RejectRate = RejectRate,
                CrashRate = CrashRate,
            };
            disk.Faults = noise;
            nemesis.ScheduleAfter(For, () =>
            {
                if (ReferenceEquals(disk.Faults, noise))
                {
                    disk.Faults = healthy;
                }
            });
        }
    }
}
