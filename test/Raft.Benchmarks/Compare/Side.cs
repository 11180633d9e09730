using Raft.Benchmarks.Load;
using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>The processes in which a side's clients run.</summary>
internal enum ClientPlacement
{
    Leader,
    Follower,
    ClientOnly,
}

/// <summary>One contestant in a benchmark comparison: a Raft implementation, or a particular build of RaftAkka.</summary>
/// <param name="Name">Its name in the results table.</param>
/// <param name="NewGroup">Creates its server processes in a directory.</param>
internal sealed record Side(string Name, Func<string, ProcessGroup> NewGroup)
{
    /// <summary>Generates load by awaiting <c>RaftClient</c> calls, as applications do.</summary>
    public const string ByCalls = "calls";

    /// <summary>Generates load with actors that send directly to the node.</summary>
    public const string ByActors = "mixed";

    /// <summary>The control command that makes a process generate load, such as <see cref="ByCalls"/>.</summary>
    public string Load { get; init; } = ByActors;

    public ClientPlacement Placement { get; init; }

    /// <summary>Sides with the same value use the same processes; null for a side with its own.</summary>
    public string? SharedGroup { get; init; }

    /// <summary>The milliseconds that a command must take at least; a faster one shows that the disk is not slow.</summary>
    public int MinLatency { get; init; }

    /// <summary>Creates a <see cref="Side"/> that runs RaftAkka servers.</summary>
    /// <param name="name">Its name in the results table.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="hocon">Additional settings for each server.</param>
    /// <param name="executable">The executable that runs the servers, or null for the current one.</param>
    public static Side Ours(string name, int servers, string hocon, string? executable = null) =>
        new(name, directory => new NodeGroup(directory, servers, hocon, executable));

    public static Side DotNext(int servers) =>
        new("DotNext", directory => new DotNextGroup(directory, servers, DotNextGroup.DefaultTimeouts));

    /// <summary>Runs a workload wherever the leader is now.</summary>
    /// <exception cref="RequestsFailedException">A request has failed.</exception>
    public async Task<WorkloadResult> RunAsync(ProcessGroup group, ComparedWorkload workload, long seconds)
    {
        var result = (await LoadAsync(group, workload, seconds)).RequireSuccess($"{Name}, {workload.Name}");
        return result.P50 < MinLatency
            ? throw new InvalidOperationException($"{Name} was faster than its fsync, so the preloaded library had no effect")
            : result;
    }

    /// <summary>Runs a workload without measuring it. Code that is still being compiled may cause an election.</summary>
    /// <exception cref="RequestsFailedException">All requests have failed.</exception>
    public async Task WarmUpAsync(ProcessGroup group, ComparedWorkload workload, long seconds)
    {
        if (await LoadAsync(group, workload, seconds) is { Operations: 0 } result)
        {
            result.RequireSuccess($"{Name}, {workload.Name}");
        }
    }

    private async Task<WorkloadResult> LoadAsync(ProcessGroup group, ComparedWorkload workload, long seconds)
    {
        if (Load is BookingActors.ByTell or BookingActors.ByTellApply && !workload.IsOnCurve)
        {
            throw new UsageException($"the side {Name} sends only records; use --workloads 1,64,1024");
        }

        if (workload.IsAtFollower && Load != ByCalls)
        {
            throw new UsageException($"the side {Name} sends only to the leader; leave out --workloads {workload.Key}");
        }

        var leader = await group.LeaderAsync();
        var node = (workload.IsAtFollower ? ClientPlacement.Follower : Placement) switch
        {
            ClientPlacement.Leader => leader,
            ClientPlacement.Follower => group.Running.First(other => other != leader),
            _ => group[group.Count - 1],
        };
        return WorkloadResult.DecodeWithFailures(
            await node.AskAsync($"{Load} {workload.Clients} {workload.Bytes} {workload.PercentReads} 0 {seconds}"));
    }
}
