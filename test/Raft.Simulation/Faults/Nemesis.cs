using Raft.Simulation.Clients;
using Raft.Simulation.Groups;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Faults;

/// <summary>Injects the faults of a schedule into a group until it is stopped.</summary>
internal sealed class Nemesis
{
    private readonly SortedDictionary<string, int> _injectedCounts = new(StringComparer.Ordinal);
    private Operator? _operator;
    private bool _isStopped;

    public Nemesis(SimulatedWorld world, CheckedGroup group, Schedule schedule)
    {
        World = world;
        Group = group;
        foreach (var fault in schedule.Faults.Cast<Fault>())
        {
            ScheduleAfter(fault.At - world.Elapsed, () => Inject(fault));
        }
    }

    public SimulatedWorld World { get; }

    public CheckedGroup Group { get; }

    /// <summary>The operator that skips entries that the state machines cannot apply. It is created on first use.</summary>
    public Operator Operator => _operator ??= new Operator(World, Group);

    /// <summary>The number of poison commands sent, which no state machine can apply.</summary>
    public int PoisonCount { get; set; }

    /// <summary>The number of network partitions.</summary>
    public int Partitions { get; private set; }

    /// <summary>The number of injected faults, by kind.</summary>
    public IReadOnlyDictionary<string, int> InjectedCounts => _injectedCounts;

    /// <summary>Schedules an action, which is dropped if fault injection has been stopped by then.</summary>
    public void ScheduleAfter(TimeSpan delay, Action action) => World.Schedule(delay, null, () =>
    {
        if (!_isStopped)
        {
            action();
        }
    });

    /// <summary>
    /// Cuts links, and heals them later. Cuts may overlap, so a link works again only when all its cuts have healed.
    /// </summary>
    public void Cut(ImmutableArray<(ServerId From, ServerId To)> links, TimeSpan length)
    {
        Partitions++;
        foreach (var (from, to) in links)
        {
            Group.Network.Cut(from, to);
        }

        ScheduleAfter(length, () =>
        {
            foreach (var (from, to) in links)
            {
                Group.Network.Heal(from, to);
            }

            World.RecordEvent(World.Outside, "a network partition heals");
        });
    }

    /// <summary>Adds latency to links, and removes it later. Overlapping delays add up.</summary>
    public void Slow(ImmutableArray<(ServerId From, ServerId To)> links, TimeSpan by, TimeSpan length)
    {
        foreach (var (from, to) in links)
        {
            Group.Network.AddDelay(from, to, by);
        }

        ScheduleAfter(length, () =>
        {
            foreach (var (from, to) in links)
            {
                Group.Network.AddDelay(from, to, -by);
            }
        });
    }

    /// <summary>
    /// Ends all faults: heals the links, resumes paused servers and starts stopped ones. Shutdowns in progress still run to
    /// completion.
    /// </summary>
    public void Stop()
    {
        _isStopped = true;
        Group.StateMachineFaultRate = 0;
        Group.LongestDowntime = TimeSpan.FromSeconds(1);
        Group.LowDisksUntil.Clear();
        Group.Network.HealAll();
        Group.Network.Faults = new NetworkFaults();
        foreach (var server in Group.Servers)
        {
            if (server.Disk.IsForeign)
            {
                Group.ReturnDisk(server, TimeSpan.Zero);
            }

            server.Disk.Stall(0);
            server.Disk.FailingUntil = 0;
            server.Disk.SyncTime = TimeSpan.Zero;
            server.Disk.Faults = new DiskFaults();
            if (server.Incarnation is { } incarnation)
            {
                incarnation.PausedUntil = Math.Min(incarnation.PausedUntil, World.Now);
                incarnation.FrozenUntil = Math.Min(incarnation.FrozenUntil, World.Now);
                incarnation.SendsUntilCrash = 0;
            }

            if (CheckedGroup.Observe(server) is { StoppedAt: > 0 })
            {
                // This server's state machine has stopped at an entry. Either the cause has cleared, or it affects every
                // server. Restart the server now instead of waiting for its own retry.
                Group.Crash(server);
            }

            server.DownUntil = 0;
            Group.Start(server);
        }
    }

    private void Inject(Fault fault)
    {
        _injectedCounts[fault.Kind] = _injectedCounts.GetValueOrDefault(fault.Kind) + 1;
        World.Trace.Mix((ulong)fault.Number);
        if (World.Trace.KeepsText)
        {
            World.Trace.Line(World.Now, "FAULT", fault.ToString().TrimStart());
        }

        fault.Inject(this);
    }
}
