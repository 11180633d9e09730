namespace Raft.Actors.Common.Telemetry;

/// <summary>The registry of this process's running servers, which the observable gauges report on.</summary>
internal static class MeasuredServers
{
    private static ImmutableList<ServerMetrics> _all = [];

    public static ImmutableList<ServerMetrics> All => Volatile.Read(ref _all);

    public static void Add(ServerMetrics server) =>
        ImmutableInterlocked.Update(ref _all, static (all, candidate) => all.Add(candidate), server);

    public static void Remove(ServerMetrics server) =>
        ImmutableInterlocked.Update(ref _all, static (all, candidate) => all.Remove(candidate), server);

    /// <summary>
    /// Returns the age of a server's newest snapshot, or null if it has none or is not running in this process.
    /// </summary>
    public static TimeSpan? AgeOfSnapshot(string group, ServerId server)
    {
        var metrics = All.FirstOrDefault(candidate => candidate.State.Group == group && candidate.State.ServerId == server);
        return metrics?.Snapshot is { } snapshot ? TimeSpan.FromSeconds(metrics.AgeOf(snapshot.At)) : null;
    }
}
