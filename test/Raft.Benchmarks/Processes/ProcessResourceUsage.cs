using System.Globalization;

namespace Raft.Benchmarks.Processes;

/// <summary>The resources that a process has used since it started.</summary>
/// <param name="Microseconds">CPU time.</param>
/// <param name="Allocated">Bytes allocated on the managed heap.</param>
internal sealed record ProcessResourceUsage(double Microseconds, double Allocated)
{
    public static ProcessResourceUsage OfThisProcess() =>
        new(Environment.CpuUsage.TotalTime.TotalMicroseconds, GC.GetTotalAllocatedBytes(precise: true));

    public ProcessResourceUsage Since(ProcessResourceUsage before) =>
        new(Microseconds - before.Microseconds, Allocated - before.Allocated);

    public string Encode() => string.Create(CultureInfo.InvariantCulture, $"{Microseconds:R} {Allocated:R}");

    public static ProcessResourceUsage Decode(string text)
    {
        var parts = text.Split(' ');
        return new ProcessResourceUsage(
            double.Parse(parts[0], CultureInfo.InvariantCulture), double.Parse(parts[1], CultureInfo.InvariantCulture));
    }
}
