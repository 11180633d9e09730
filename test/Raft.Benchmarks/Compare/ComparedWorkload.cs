using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>A workload that is run on every implementation in a benchmark comparison.</summary>
/// <param name="Key">The key that selects it on the command line.</param>
/// <param name="Name">Its name in the results table.</param>
/// <param name="Clients">The number of clients, each with one outstanding request.</param>
/// <param name="Bytes">The size of a command.</param>
/// <param name="PercentReads">The percentage of requests that are linearizable reads.</param>
internal sealed record ComparedWorkload(string Key, string Name, int Clients, int Bytes, int PercentReads = 0)
{
    private const int SmallCommand = 256;

    /// <summary>The workloads that are compared by default.</summary>
    private static readonly ComparedWorkload[] Defaults =
    [
        new("1", "1 client", 1, SmallCommand),
        new("64", "64 clients", 64, SmallCommand),
        new("1024", "1024 outstanding", 1024, SmallCommand),
        new("64k", "16 clients of 64 KiB", 16, 64 * 1024),
        new("readers", "64 linearizable readers", 64, SmallCommand, 100),
        new("mixed", "64 clients, 90/10 reads", 64, SmallCommand, 90),
    ];

    private static readonly ComparedWorkload FollowerReaders =
        new("follower-readers", "64 readers at a follower", 64, SmallCommand, 100) { IsAtFollower = true };

    /// <summary>Additional client counts for the curve of throughput versus outstanding requests.</summary>
    private static readonly ComparedWorkload[] CurvePoints =
        [.. ((int[])[4, 16, 256, 4096, 10_000]).Select(
            static clients => new ComparedWorkload($"{clients}", $"{clients} outstanding", clients, SmallCommand))];

    /// <summary>Whether the clients run in a follower's process, wherever the side's others do.</summary>
    public bool IsAtFollower { get; private init; }

    public bool IsOnCurve => Bytes == SmallCommand && PercentReads == 0;

    public static IEnumerable<string> Keys =>
        [.. Defaults.Concat(CurvePoints).Append(FollowerReaders).Select(static workload => workload.Key), "usual", "curve"];

    /// <summary>Parses a comma-separated list of workload keys.</summary>
    /// <exception cref="UsageException">A key is unknown.</exception>
    public static ComparedWorkload[] Choose(string keys) => [.. keys.Split(',').SelectMany(Named).Distinct()];

    private static IEnumerable<ComparedWorkload> Named(string key) => key switch
    {
        "usual" => Defaults,
        "follower-readers" => [FollowerReaders],
        "curve" => Defaults.Concat(CurvePoints)
            .Where(static workload => workload.IsOnCurve)
            .OrderBy(static workload => workload.Clients),
        _ => Defaults.Concat(CurvePoints).FirstOrDefault(workload => workload.Key == key) is { } workload
            ? [workload]
            : throw new UsageException($"--workloads {key}: use one or more of {string.Join(",", Keys)}"),
    };
}
