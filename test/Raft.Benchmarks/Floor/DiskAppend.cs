using System.Diagnostics;
using Raft.Benchmarks.Load;

namespace Raft.Benchmarks.Floor;

/// <summary>
/// Measures one append to a preallocated file plus its fdatasync, which is a lower bound on commit latency.
/// </summary>
internal static class DiskAppend
{
    public static WorkloadResult Measure(string path, int bytes, int seconds)
    {
        using var file = new AppendedFile(path, bytes);
        var latencies = new List<double>();
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed.TotalSeconds < seconds)
        {
            var startedAt = Stopwatch.GetTimestamp();
            file.Append();
            latencies.Add(Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
        }

        return WorkloadResult.Of(latencies, 0, clock.Elapsed.TotalSeconds);
    }
}
