using Raft.TestKit.Journal;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Scripting;

/// <summary>The scenario commands that inject server and disk faults.</summary>
internal static class ServerCommands
{
    private static readonly TimeSpan Forever = TimeSpan.FromDays(1000);

    public static ScenarioCommand[] All { get; } =
    [
        new("crash SERVER [before-write | after-write]", Crash),
        new("restart SERVER [elsewhere]", Restart),
        new("software SERVER VERSION", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.SupportedVersion = (int)tokens.TakeNumber("the supported state machine version");
        }),
        new("pause SERVER TIME", static (world, tokens) =>
        {
            var incarnation = TakeRunningServer(world, tokens).Incarnation!;
            incarnation.PausedUntil = world.World.Now + tokens.TakeTime().Ticks;
        }),
        new("step-clock SERVER STEP", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.StepClock(tokens.TakeStep());
        }),
        new("stall-disk SERVER [journal | snapshots] TIME", StallDisk),
        new("slow-disk SERVER TIME", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.Disk.SyncTime = tokens.TakeTime();
        }),
        new("fail-disk SERVER [TIME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.Disk.FailingUntil = world.World.Now + (tokens.IsAtEnd ? Forever : tokens.TakeTime()).Ticks;
        }),
        new("fill-disk SERVER", static (world, tokens) =>
            world.Group.LowDisksUntil[world.Server(tokens.TakeServer(), tokens.Line).Id] = world.World.Now + Forever.Ticks),
        new("free-disk SERVER", static (world, tokens) =>
            world.Group.LowDisksUntil.Remove(world.Server(tokens.TakeServer(), tokens.Line).Id)),
        new("lose-state SERVER", static (world, tokens) => world.Server(tokens.TakeServer(), tokens.Line).Disk.State.Delete()),
        new("lose-chunk SERVER NUMBER", static (world, tokens) =>
        {
            var snapshots = world.Server(tokens.TakeServer(), tokens.Line).Disk.Snapshots;
            var number = tokens.TakeNumber("the chunk's number");
            if (number < 1 || number > snapshots.Chunks)
            {
                throw tokens.Line.Error($"the chunk number must be between 1 and {snapshots.Chunks}");
            }

            snapshots.Damage((number - 0.5) / snapshots.Chunks, isLost: true);
        }),
        new("repair-machine SERVER", static (world, tokens) =>
            world.Server(tokens.TakeServer(), tokens.Line).AppliesPoisonCommands = true),
        new(
            "lose-disk SERVER",
            static (world, tokens) => world.Group.LoseDisk(world.Server(tokens.TakeServer(), tokens.Line), Forever)),
        new("return-disk SERVER", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            if (server.EarlierDisk is null)
            {
                throw tokens.Line.Error($"{server.Id} has no previous disk");
            }

            world.Group.ReturnDisk(server, Forever);
        }),
        new("foreign-disk SERVER", static (world, tokens) =>
            world.Group.MountForeignDisk(world.Server(tokens.TakeServer(), tokens.Line), Forever)),
        new("unlink-snapshots SERVER", static (world, tokens) =>
            world.Server(tokens.TakeServer(), tokens.Line).Disk.Snapshots.Unlink()),
        new("repair-disk SERVER", static (world, tokens) => RepairDisk(world.Server(tokens.TakeServer(), tokens.Line))),
    ];

    /// <summary>Heals all faults that a scenario has left active.</summary>
    public static void HealAll(ScenarioWorld world)
    {
        world.Group.Network.HealAll();
        world.Group.LowDisksUntil.Clear();
        foreach (var server in world.Group.Servers)
        {
            if (server.Disk.IsForeign)
            {
                world.Group.ReturnDisk(server, Forever);
            }

            RepairDisk(server);
            if (server.Incarnation is { } incarnation)
            {
                incarnation.PausedUntil = Math.Min(incarnation.PausedUntil, world.World.Now);
            }

            server.DownUntil = 0;
            world.Group.Start(server);
        }
    }

    private static void RepairDisk(SimulatedServer server)
    {
        server.Disk.Stall(0);
        server.Disk.FailingUntil = 0;
        server.Disk.Snapshots.IsUnlinked = false;
        server.Disk.CrashAtNextWrite = CrashPoint.None;
    }

    /// <summary>
    /// Crashes a server. Without a crash point, it crashes now and loses its writes in flight. Otherwise it crashes before or
    /// after its next write.
    /// </summary>
    private static void Crash(ScenarioWorld world, ScenarioTokens tokens)
    {
        var server = TakeRunningServer(world, tokens);
        if (tokens.TakeIf("before-write"))
        {
            server.Disk.CrashAtNextWrite = CrashPoint.BeforeDurable;
        }
        else if (tokens.TakeIf("after-write"))
        {
            server.Disk.CrashAtNextWrite = CrashPoint.BeforeAcknowledged;
        }
        else
        {
            world.Group.Crash(server, Forever);
        }
    }

    /// <summary>
    /// Stalls the journal, the snapshot store or both. They are separate files, which may be on different disks.
    /// </summary>
    private static void StallDisk(ScenarioWorld world, ScenarioTokens tokens)
    {
        var disk = world.Server(tokens.TakeServer(), tokens.Line).Disk;
        Action<long> stall = tokens.TakeIf("journal") ? until => disk.StalledUntil = until
            : tokens.TakeIf("snapshots") ? until => disk.Snapshots.StalledUntil = until
            : disk.Stall;
        stall(world.World.Now + tokens.TakeTime().Ticks);
    }

    /// <summary>
    /// Restarts a server. With <c>elsewhere</c>, it restarts at an address that differs from the one in the configuration.
    /// </summary>
    private static void Restart(ScenarioWorld world, ScenarioTokens tokens)
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        world.Group.Crash(server, Forever);
        server.Moves += tokens.TakeIf("elsewhere") ? 1 : 0;
        server.DownUntil = 0;
        world.Group.Start(server);
    }

    private static SimulatedServer TakeRunningServer(ScenarioWorld world, ScenarioTokens tokens)
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        return server.IsUp ? server : throw tokens.Line.Error($"{server.Id} is down");
    }
}
