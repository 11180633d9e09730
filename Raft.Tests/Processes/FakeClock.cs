using System.Globalization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// A fake wall clock for one process, implemented with libfaketime. The process keeps the machine's monotonic clock.
/// </summary>
/// <param name="file">The file from which the process reads its clock offset.</param>
internal sealed class FakeClock(string file)
{
    private static readonly string? Library = Directory.GetDirectories("/usr/lib", "*-linux-gnu")
        .Select(static directory => Path.Combine(directory, "faketime", "libfaketimeMT.so.1"))
        .FirstOrDefault(File.Exists);

    /// <summary>
    /// The reason why fake clocks are unavailable on this machine, or <see langword="null"/> if they are available.
    /// </summary>
    public static string? SkipReason { get; } = Library is null ? "requires libfaketime (apt-get install faketime)" : null;

    /// <summary>The environment variables to start the process with.</summary>
    public ImmutableDictionary<string, string> Environment { get; } = ImmutableDictionary<string, string>.Empty
        .Add("LD_PRELOAD", Library ?? throw new InvalidOperationException(SkipReason))
        .Add("FAKETIME_TIMESTAMP_FILE", file)
        .Add("FAKETIME_CACHE_DURATION", "1")
        .Add("FAKETIME_DONT_FAKE_MONOTONIC", "1")

        // Disable libfaketime's workaround for old versions of glibc, which makes waits in .NET return immediately.
        .Add("FAKETIME_FORCE_MONOTONIC_FIX", "0");

    /// <summary>Sets the clock. The change takes effect within a second.</summary>
    /// <param name="offset">The offset from real time, in whole seconds.</param>
    public void Set(TimeSpan offset) =>
        File.WriteAllText(file, offset.TotalSeconds.ToString("+0;-0", CultureInfo.InvariantCulture));

    /// <summary>Removes what libfaketime leaves behind when a process is killed.</summary>
    public static void Clean(int processId)
    {
        File.Delete($"/dev/shm/faketime_shm_{processId}");
        File.Delete($"/dev/shm/sem.faketime_sem_{processId}");
    }
}

/// <summary>Marks a test that changes clocks. Without libfaketime the test is skipped, or fails if CI=true.</summary>
public sealed class ClockFactAttribute : FactAttribute
{
    public ClockFactAttribute() => Skip = BuildServer.IsDetected ? null : FakeClock.SkipReason;
}
