using Akka.Configuration;

namespace Raft.Hosting.Dictionaries;

/// <summary>
/// The default limits of a key-value store's in-memory log, as settings under <c>raft</c>. The quota bounds only the state, and
/// even refused writes pass through the log, so a small heap needs lower limits than those of reference.conf. They may differ
/// between servers, because they do not affect the result of any command.
/// </summary>
internal static class KeyValueLogLimits
{
    /// <summary>The limits for this process's heap, which is 75% of a container's memory limit by default.</summary>
    public static Config Current => For(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);

    public static Config For(long heapBytes)
    {
        var usual = new SnapshotSettings();
        return ConfigurationFactory.ParseString($$"""
            snapshots {
              threshold-bytes = {{Math.Min(usual.ThresholdBytes, heapBytes / 16)}}
              trailing-bytes = {{Math.Min(usual.TrailingBytes, heapBytes / 48)}}
              max-log-bytes = {{Math.Min(usual.MaxLogBytes, heapBytes / 6)}}
            }
            """);
    }
}
