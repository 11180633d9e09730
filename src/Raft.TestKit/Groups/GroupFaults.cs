using System.Globalization;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.TestKit.Groups;

/// <summary>Injects faults into a simulated group. The seed determines which faults occur and when.</summary>
internal sealed class GroupFaults
{
    private readonly SimulatedWorld _world;
    private readonly SimulatedGroup _group;
    private readonly SeededRandom _random;
    private readonly List<string> _injected = [];
    private bool _isStopped;

    public GroupFaults(SimulatedWorld world, SimulatedGroup group)
    {
        _world = world;
        _group = group;
        _random = SeededRandom.Stream(world.Seed, "faults");
        ScheduleNextFault();
    }

    /// <summary>Human-readable descriptions of the faults injected so far.</summary>
    public IReadOnlyList<string> Injected => _injected;

    /// <summary>
    /// Derives a group's configuration from a seed: fast or slow network and disks, and small, frequent snapshots.
    /// </summary>
    public static GroupPlan Plan(ulong seed)
    {
        var random = SeededRandom.Stream(seed, "plan");
        return new GroupPlan
        {
            Servers = random.Pick(1, 3, 3, 3, 5),
            Network = new NetworkFaults { MaxDelay = TimeSpan.FromMilliseconds(random.Pick(1, 3, 20)) },
            Disk = new DiskFaults
            {
                WriteTime = TimeSpan.FromMilliseconds(random.Pick(0.3, 3, 20)),
                SlowWriteRate = random.Pick(0, 0.05),
            },
            Snapshots = new SnapshotSettings
            {
                Interval = TimeSpan.FromMilliseconds(random.Pick(50, 500)),
                ThresholdEntries = random.Pick(5, 20, 50),
                TrailingEntries = random.Pick(0, 1, 10),
                ChunkBytes = random.Pick(64, 256, 4096),
            },
        };
    }

    /// <summary>Stops injecting faults, and heals all current ones.</summary>
    public void Stop()
    {
        _isStopped = true;
        foreach (var server in _group.Servers)
        {
            _group.Reconnect(server);
            _group.Start(server);
            server.Disk.Stall(0);
            server.Incarnation!.PausedUntil = 0;
        }
    }

    private void ScheduleNextFault() => _world.Schedule(_random.Around(TimeSpan.FromSeconds(1)), null, () =>
    {
        if (!_isStopped)
        {
            InjectFault(_group.Servers[_random.Next(_group.Servers.Count)]);
            ScheduleNextFault();
        }
    });

    private void InjectFault(SimulatedServer server)
    {
        var duration = _random.Between(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(4));
        var until = _world.Now + duration.Ticks;
        switch (_random.Next(6))
        {
            case 0:
                Record($"{server.Id} is killed", duration);
                _group.Kill(server);
                ScheduleRecovery(duration, () => _group.Start(server));
                break;
            case 1:
                Record($"{server.Id} is isolated", duration);
                _group.Isolate(server);
                ScheduleRecovery(duration, () => _group.Reconnect(server));
                break;
            case 2 when server.IsUp:
                Record($"{server.Id} is paused", duration);
                server.Incarnation!.PausedUntil = until;
                break;
            case 3:
                Record($"the disk of {server.Id} hangs", duration);
                server.Disk.Stall(until);
                break;
            case 4 when _random.Chance(0.3):
                Record("all servers are killed", duration);
                _group.Servers.ForEach(_group.Kill);
                ScheduleRecovery(duration, () => _group.Servers.ForEach(_group.Start));
                break;
            case 5 when server.IsUp:
                Record($"{server.Id} takes a snapshot", TimeSpan.Zero);
                _group.Ask(server, new TakeSnapshot(), static _ => { });
                break;
        }
    }

    private void ScheduleRecovery(TimeSpan delay, Action action) => _world.Schedule(delay, null, () =>
    {
        if (!_isStopped)
        {
            action();
        }
    });

    private void Record(string description, TimeSpan duration) => _injected.Add(string.Create(
        CultureInfo.InvariantCulture,
        $"{_world.Elapsed.TotalSeconds:F2} s: {description}"
        + $"{(duration > TimeSpan.Zero ? $" for {duration.TotalSeconds:F2} s" : "")}"));
}
