namespace Raft.Actors.Telemetry;

/// <summary>The servers of this process that gauges tell of: those that run.</summary>
internal static class MeasuredServers
{
    private static ImmutableList<ServerMetrics> _all = [];

    public static ImmutableList<ServerMetrics> All => Volatile.Read(ref _all);

    public static void Add(ServerMetrics server) =>
        ImmutableInterlocked.Update(ref _all, static (all, one) => all.Add(one), server);

    public static void Remove(ServerMetrics server) =>
        ImmutableInterlocked.Update(ref _all, static (all, one) => all.Remove(one), server);

    /// <summary>How old a server's newest snapshot is; null if it has none, or does not run here.</summary>
    public static TimeSpan? AgeOfSnapshot(string group, ServerId server)
    {
        var metrics = All.FirstOrDefault(one => one.State.Group == group && one.State.ServerId == server);
        return metrics?.AgeOf(metrics.Snapshot?.At) is { } seconds ? TimeSpan.FromSeconds(seconds) : null;
    }
}
