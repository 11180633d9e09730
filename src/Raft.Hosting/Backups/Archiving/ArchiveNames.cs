using System.Globalization;

namespace Raft.Backups.Archiving;

/// <summary>
/// One history of a group in the archive: bases, and the segments of one log. An index means the same entry everywhere in it.
/// A leader begins another timeline whenever it cannot prove that its log continues an existing one.
/// </summary>
/// <param name="Name">The name of its folder, which begins with the time of its creation.</param>
/// <param name="Group">The group's identity.</param>
/// <param name="Recoveries">The number of forced recoveries before it.</param>
internal sealed record Timeline(string Name, GroupIdentity Group, long Recoveries)
{
    public static long RecoveriesOf(long term) => term >> TermLimits.ElectionBits;

    public static Timeline Create(GroupIdentity group, long term, DateTimeOffset now, long random)
    {
        var name = FormattableString.Invariant(
            $"{now.UtcDateTime:yyyyMMdd'T'HHmmss'Z'}-{group}-{RecoveriesOf(term)}-{(uint)random:x8}");
        return new(name, group, RecoveriesOf(term));
    }

    public static Timeline? TryParse(string name) =>
        name.Split('-') is [_, var identity, var recoveries, _]
        && GroupIdentity.TryParse(identity, out var group)
        && ArchiveNames.TryParseNumber(recoveries) is { } count
            ? new(name, group, count)
            : null;
}

/// <summary>Identifies a log entry. Its timestamp is in milliseconds since the Unix epoch.</summary>
internal readonly record struct LogPosition(long Index, long Term, long Timestamp)
{
    public DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(Timestamp);

    public static LogPosition Of(LogEntry entry) => new(entry.Index, entry.Term, entry.Timestamp);

    public override string ToString() => $"{ArchiveNames.Format(Time)} (index {Index})";
}

/// <summary>An object with the whole state of a replica after an entry.</summary>
internal sealed record StoredBase(LogPosition Last, long Bytes);

/// <summary>An object with consecutive log entries.</summary>
internal sealed record StoredSegment(long FirstIndex, LogPosition Last, long Bytes);

/// <summary>
/// The names of a timeline's objects (docs/internals/archive.md). They sort by their last entry, and say enough to plan a restore
/// from a listing. Each object repeats its name inside, so a renamed or foreign one is refused when it is read.
/// </summary>
internal static class ArchiveNames
{
    public const string Bases = "bases";
    public const string Log = "log";

    private const string BaseExtension = ".base";
    private const string SegmentExtension = ".log";

    public static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    public static string OfBase(LogPosition last) => $"{Bases}/{Encode(last)}{BaseExtension}";

    public static string OfSegment(long firstIndex, LogPosition last) =>
        FormattableString.Invariant($"{Log}/{HourOf(last)}/{Encode(last)}-{firstIndex}{SegmentExtension}");

    /// <summary>Returns a segment's folder. One per hour keeps listings short, also in a file system.</summary>
    public static string HourOf(LogPosition last) => last.Time.UtcDateTime.ToString("yyyyMMddHH", CultureInfo.InvariantCulture);

    public static StoredBase? TryParseBase(string name, long bytes) =>
        NumbersOf(name, BaseExtension) is [{ } index, { } term, { } time] && IsTime(time)
            ? new StoredBase(new LogPosition(index, term, time), bytes)
            : null;

    public static StoredSegment? TryParseSegment(string name, long bytes) =>
        NumbersOf(name, SegmentExtension) is [{ } index, { } term, { } time, { } first] && IsTime(time) && first <= index
            ? new StoredSegment(first, new LogPosition(index, term, time), bytes)
            : null;

    public static long? TryParseNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string Encode(LogPosition last) =>
        FormattableString.Invariant($"{last.Index:D19}-{last.Term}-{last.Timestamp}");

    private static bool IsTime(long timestamp) => timestamp <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    private static long?[] NumbersOf(string name, string extension) => name.EndsWith(extension, StringComparison.Ordinal)
        ? [.. name[..^extension.Length].Split('-').Select(TryParseNumber)]
        : [];
}
