using Raft.TestKit.Journal;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Scripting;

/// <summary>The scenario commands that inject server and disk faults.</summary>
internal static class ServerCommands
{
    private static readonly TimeSpan Forever = TimeSpan.FromDays(1000);

    public static ScenarioCommand[] All { get; } =
    [
        // Kills the process now, or around its next write.
        new("crash SERVER [before-write | after-write]", Crash),

        // Starts or restarts the process. With "elsewhere", it gets a new address.
        new("restart SERVER [elsewhere]", Restart),

        // Sets the command version that the server supports from its next start.
        new("software SERVER VERSION", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.SupportedVersion = (int)tokens.TakeNumber("the supported state machine version");
        }),

        // Suspends the process.
        new("pause SERVER TIME", static (world, tokens) =>
        {
            var incarnation = TakeRunningServer(world, tokens).Incarnation!;
            incarnation.PausedUntil = world.World.Now + tokens.TakeTime().Ticks;
        }),

        // Steps the wall clock: step-clock 3 +1h.
        new("step-clock SERVER STEP", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.StepClock(tokens.TakeStep());
        }),

        // Makes the disk hang, or only one of its two stores.
        new("stall-disk SERVER [journal | snapshots] TIME", StallDisk),

        // Adds this time to each journal write.
        new("slow-disk SERVER TIME", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.Disk.SyncTime = tokens.TakeTime();
        }),

        // Fails all I/O, for the given time or until repair-disk.
        new("fail-disk SERVER [TIME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.Disk.FailingUntil = world.World.Now + (tokens.IsAtEnd ? Forever : tokens.TakeTime()).Ticks;
        }),

        // Leaves the disk with only half of its reserve of free space.
        new("fill-disk SERVER", static (world, tokens) =>
            world.Group.LowDisksUntil[world.Server(tokens.TakeServer(), tokens.Line).Id] = world.World.Now + Forever.Ticks),

        // Undoes fill-disk.
        new("free-disk SERVER", static (world, tokens) =>
            world.Group.LowDisksUntil.Remove(world.Server(tokens.TakeServer(), tokens.Line).Id)),

        // Deletes the state on disk.
        new("lose-state SERVER", static (world, tokens) => world.Server(tokens.TakeServer(), tokens.Line).Disk.State.Delete()),

        // Deletes one snapshot chunk. They are numbered from 1.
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

        // Makes the state machine throw when it loads a snapshot, or run out of memory.
        new("fail-loads SERVER [memory]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            world.Group.LoadFailures[server.Id] =
                tokens.TakeIf("memory") ? new InsufficientMemoryException() : new InvalidDataException("an unknown format");
        }),

        // Makes the state machine apply poison commands instead of throwing, and ends fail-loads.
        new("repair-machine SERVER", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            server.AppliesPoisonCommands = true;
            world.Group.LoadFailures.Remove(server.Id);
        }),

        // Kills the process. It restarts with an empty disk.
        new(
            "lose-disk SERVER",
            static (world, tokens) => world.Group.LoseDisk(world.Server(tokens.TakeServer(), tokens.Line), Forever)),

        // Kills the process. It restarts with its previous disk.
        new("return-disk SERVER", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            if (server.EarlierDisk is null)
            {
                throw tokens.Line.Error($"{server.Id} has no previous disk");
            }

            world.Group.ReturnDisk(server, Forever);
        }),

        // Kills the process. It restarts with another group's disk.
        new("foreign-disk SERVER", static (world, tokens) =>
            world.Group.MountForeignDisk(world.Server(tokens.TakeServer(), tokens.Line), Forever)),

        // Empties the snapshot store, which silently discards writes until a restart.
        new("unlink-snapshots SERVER", static (world, tokens) =>
            world.Server(tokens.TakeServer(), tokens.Line).Disk.Snapshots.Unlink()),

        // Ends stall-disk, fail-disk and unlink-snapshots.
        new("repair-disk SERVER", static (world, tokens) => RepairDisk(world.Server(tokens.TakeServer(), tokens.Line))),
    ];

    /// <summary>Heals all faults that a scenario has left active.</summary>
    public static void HealAll(ScenarioWorld world)
    {
        world.Group.Network.HealAll();
        world.Group.LowDisksUntil.Clear();
        world.Group.LoadFailures.Clear();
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
