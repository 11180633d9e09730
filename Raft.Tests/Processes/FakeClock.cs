using System.Globalization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>A wall clock that one process has for itself, by libfaketime. Its monotonic clock is the machine's.</summary>
/// <param name="file">Tells the process how far its clock is off.</param>
internal sealed class FakeClock(string file)
{
    private static readonly string? Library = Directory.GetDirectories("/usr/lib", "*-linux-gnu")
        .Select(static directory => Path.Combine(directory, "faketime", "libfaketimeMT.so.1"))
        .FirstOrDefault(File.Exists);

    /// <summary>Why there are no such clocks here; null: there are.</summary>
    public static string? Reason { get; } = Library is null ? "it needs libfaketime (apt-get install faketime)" : null;

    /// <summary>What the process is started with.</summary>
    public ImmutableDictionary<string, string> Environment { get; } = ImmutableDictionary<string, string>.Empty
        .Add("LD_PRELOAD", Library ?? throw new InvalidOperationException(Reason))
        .Add("FAKETIME_TIMESTAMP_FILE", file)
        .Add("FAKETIME_CACHE_DURATION", "1")
        .Add("FAKETIME_DONT_FAKE_MONOTONIC", "1")

        // With this "fix" for old versions of glibc, .NET's waits end at once.
        .Add("FAKETIME_FORCE_MONOTONIC_FIX", "0");

    /// <summary>Sets the clock, within a second.</summary>
    /// <param name="offset">How far it is off, in whole seconds.</param>
    public void Set(TimeSpan offset) =>
        File.WriteAllText(file, offset.TotalSeconds.ToString("+0;-0", CultureInfo.InvariantCulture));

    /// <summary>Removes what libfaketime leaves behind when a process is killed.</summary>
    public static void Clean(int processId)
    {
        File.Delete($"/dev/shm/faketime_shm_{processId}");
        File.Delete($"/dev/shm/sem.faketime_sem_{processId}");
    }
}

/// <summary>A test that sets clocks. Without libfaketime it is skipped, or fails where CI=true.</summary>
public sealed class ClockFactAttribute : FactAttribute
{
    public ClockFactAttribute() => Skip = BuildServer.IsHere ? null : FakeClock.Reason;
}
