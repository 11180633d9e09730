using System.Globalization;

namespace Raft.Benchmarks.Processes;

/// <summary>Resource counters, which vary less with a machine's noise than times do. An unknown value is NaN.</summary>
/// <param name="CpuMicroseconds">The CPU time of a group's processes.</param>
/// <param name="AllocatedBytes">The bytes that these processes allocated on the managed heap.</param>
/// <param name="ContextSwitches">The context switches of the whole machine; Linux only.</param>
/// <param name="DiskFlushes">The cache flushes of all disks, of which concurrent fsyncs may share one; Linux only.</param>
internal sealed record ResourceUsage(double CpuMicroseconds, double AllocatedBytes, double ContextSwitches, double DiskFlushes)
{
    /// <summary>The command to which a server process responds with <see cref="OfThisProcess"/>.</summary>
    public const string Command = "resources";

    // The position of the flush count in /sys/block/*/stat, since Linux 5.5.
    private const int FlushField = 15;

    public static string OfThisProcess() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Environment.CpuUsage.TotalTime.TotalMicroseconds:R} {GC.GetTotalAllocatedBytes(precise: true)}");

    public static async Task<ResourceUsage> OfAsync(ProcessGroup group)
    {
        var responses = await Task.WhenAll(group.Running.Select(static node => node.AskAsync(Command)));
        return new ResourceUsage(
            group.ProcessorTime.TotalMicroseconds,
            responses.Sum(static response => Field(response, 1)),
            OperatingSystem.IsLinux()
                ? Field(File.ReadLines("/proc/stat").First(static line => line.StartsWith("ctxt ", StringComparison.Ordinal)), 1)
                : double.NaN,
            OperatingSystem.IsLinux()
                ? Directory.GetDirectories("/sys/block").Sum(static disk => Field(File.ReadAllText($"{disk}/stat"), FlushField))
                : double.NaN);
    }

    /// <summary>Returns the usage per request since an earlier reading.</summary>
    public ResourceUsage PerRequest(ResourceUsage before, long requests) => new(
        (CpuMicroseconds - before.CpuMicroseconds) / requests,
        (AllocatedBytes - before.AllocatedBytes) / requests,
        (ContextSwitches - before.ContextSwitches) / requests,
        (DiskFlushes - before.DiskFlushes) / requests);

    // An older build or kernel may lack the field.
    private static double Field(string line, int position) => double.TryParse(
        line.Split(' ', StringSplitOptions.RemoveEmptyEntries).ElementAtOrDefault(position), CultureInfo.InvariantCulture,
        out var value)
        ? value
        : double.NaN;
}
