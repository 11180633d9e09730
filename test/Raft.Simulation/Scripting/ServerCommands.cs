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
        new("software SERVER VERSION", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            server.SupportedVersion = (int)words.TakeNumber("the supported state machine version");
        }),
        new("pause SERVER TIME", static (world, words) =>
        {
            var life = UpServer(world, words).Life!;
            life.PausedUntil = world.World.Now + words.TakeTime().Ticks;
        }),
        new("step-clock SERVER STEP", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            server.StepClock(words.TakeStep());
        }),
        new("stall-disk SERVER [journal | snapshots] TIME", StallDisk),
        new("fail-disk SERVER [TIME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            server.Disk.FailingUntil = world.World.Now + (words.IsAtEnd ? Forever : words.TakeTime()).Ticks;
        }),
        new("lose-state SERVER", static (world, words) => world.Server(words.TakeServer(), words.Line).Disk.State.Delete()),
        new("lose-chunk SERVER NUMBER", static (world, words) =>
        {
            var snapshots = world.Server(words.TakeServer(), words.Line).Disk.Snapshots;
            var number = words.TakeNumber("the chunk's number");
            if (number < 1 || number > snapshots.Chunks)
            {
                throw words.Line.Error($"the chunk number must be between 1 and {snapshots.Chunks}");
            }

            snapshots.Damage((number - 0.5) / snapshots.Chunks, isLost: true);
        }),
        new("mend-machine SERVER", static (world, words) => world.Server(words.TakeServer(), words.Line).TakesPoison = true),
        new(
            "lose-disk SERVER",
            static (world, words) => world.Group.LoseDisk(world.Server(words.TakeServer(), words.Line), Forever)),
        new("return-disk SERVER", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            if (server.EarlierDisk is null)
            {
                throw words.Line.Error($"{server.Id} has no previous disk");
            }

            world.Group.ReturnDisk(server, Forever);
        }),
        new("foreign-disk SERVER", static (world, words) =>
            world.Group.MountForeignDisk(world.Server(words.TakeServer(), words.Line), Forever)),
        new("unlink-snapshots SERVER", static (world, words) =>
            world.Server(words.TakeServer(), words.Line).Disk.Snapshots.Unlink()),
        new("mend-disk SERVER", static (world, words) => MendDisk(world.Server(words.TakeServer(), words.Line))),
    ];

    /// <summary>Heals all faults that a scenario has left active.</summary>
    public static void MendAll(ScenarioWorld world)
    {
        world.Group.Network.MendAll();
        foreach (var server in world.Group.Servers)
        {
            if (server.Disk.IsForeign)
            {
                world.Group.ReturnDisk(server, Forever);
            }

            MendDisk(server);
            if (server.Life is { } life)
            {
                life.PausedUntil = Math.Min(life.PausedUntil, world.World.Now);
            }

            server.DownUntil = 0;
            world.Group.Start(server);
        }
    }

    private static void MendDisk(SimulatedServer server)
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
    private static void Crash(ScenarioWorld world, ScenarioWords words)
    {
        var server = UpServer(world, words);
        if (words.TakeIf("before-write"))
        {
            server.Disk.CrashAtNextWrite = CrashPoint.BeforeItIsMade;
        }
        else if (words.TakeIf("after-write"))
        {
            server.Disk.CrashAtNextWrite = CrashPoint.BeforeItIsAnswered;
        }
        else
        {
            world.Group.Crash(server, Forever);
        }
    }

    /// <summary>
    /// Stalls the journal, the snapshot store or both. They are separate files, which may be on different disks.
    /// </summary>
    private static void StallDisk(ScenarioWorld world, ScenarioWords words)
    {
        var disk = world.Server(words.TakeServer(), words.Line).Disk;
        Action<long> stall = words.TakeIf("journal") ? until => disk.StalledUntil = until
            : words.TakeIf("snapshots") ? until => disk.Snapshots.StalledUntil = until
            : disk.Stall;
        stall(world.World.Now + words.TakeTime().Ticks);
    }

    /// <summary>
    /// Restarts a server. With <c>elsewhere</c>, it restarts at an address that differs from the one in the configuration.
    /// </summary>
    private static void Restart(ScenarioWorld world, ScenarioWords words)
    {
        var server = world.Server(words.TakeServer(), words.Line);
        world.Group.Crash(server, Forever);
        server.Moves += words.TakeIf("elsewhere") ? 1 : 0;
        server.DownUntil = 0;
        world.Group.Start(server);
    }

    private static SimulatedServer UpServer(ScenarioWorld world, ScenarioWords words)
    {
        var server = world.Server(words.TakeServer(), words.Line);
        return server.IsUp ? server : throw words.Line.Error($"{server.Id} is down");
    }
}
