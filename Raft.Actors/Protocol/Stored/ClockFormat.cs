using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>
/// The voters' clocks in the extensions of a barrier or of a restore's last step: the earliest and the latest real time, each as
/// its difference from the entry's timestamp.
/// </summary>
internal static class ClockFormat
{
    // More than any two dates differ, and too little to overflow a sum.
    private const long MaxMilliseconds = 1L << 50;

    public static bool IsIn(LogEntry entry) =>
        entry.Kind is EntryKind.Barrier or EntryKind.CompleteRestore && !entry.Extensions.IsEmpty;

    public static byte[] Encode(TimeBounds offsets)
    {
        var writer = new WireWriter(0);
        writer.Signed(offsets.Earliest);
        writer.Signed(offsets.Latest);
        return writer.ToArray();
    }

    /// <summary>Returns the real time at an entry for which <see cref="IsIn"/> is true.</summary>
    /// <exception cref="MalformedMessageException">The extensions are malformed.</exception>
    public static TimeBounds Decode(LogEntry entry)
    {
        var reader = new WireReader(entry.Extensions);
        var offsets = new TimeBounds(reader.Signed(), reader.Signed());
        reader.End();
        return offsets is { Earliest: > -MaxMilliseconds, Latest: < MaxMilliseconds } && offsets.Earliest <= offsets.Latest
            && entry.Timestamp is >= 0 and < MaxMilliseconds
            ? offsets.Shift(entry.Timestamp)
            : throw new MalformedMessageException($"the clocks {offsets} at timestamp {entry.Timestamp} are out of range");
    }
}
