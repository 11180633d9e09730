using System.Globalization;

namespace Raft.Backups.Archiving;

/// <summary>
/// One history of a group in the archive: bases, and the segments of one log. An index means the same entry everywhere in it.
/// </summary>
/// <param name="Name">The name of its folder.</param>
/// <param name="Group">The group's identity; none if the name does not tell.</param>
/// <param name="Recoveries">The number of forced recoveries before it.</param>
internal sealed record Timeline(string Name, GroupIdentity Group, long Recoveries)
{
    public static long RecoveriesOf(long term) => term >> TermLimits.ElectionBits;

    /// <summary>
    /// Names a timeline. The first of a history has the number 0, so that two leaders who both begin it write the same one. A
    /// later one needs a random number, because a copy of the cluster may be beginning its own.
    /// </summary>
    public static Timeline Create(GroupIdentity group, long term, uint number) =>
        new(FormattableString.Invariant($"{group}-{RecoveriesOf(term)}-{number:x}"), group, RecoveriesOf(term));

    public static Timeline Parse(string name) =>
        name.Split('-') is [var identity, var recoveries, _]
        && GroupIdentity.TryParse(identity, out var group)
        && ArchiveNames.TryParseNumber(recoveries) is { } count
            ? new(name, group, count)
            : new(name, default, 0);
}

/// <summary>Identifies a log entry. Its timestamp is in Unix milliseconds, but need not be the real time.</summary>
internal readonly record struct LogPosition(long Index, long Term, long Timestamp)
{
    public static LogPosition Of(LogEntry entry) => new(entry.Index, entry.Term, entry.Timestamp);

    /// <summary>
    /// Returns whether no log can have both entries, because terms and timestamps never go back. Index and term alone would miss
    /// volumes that were rolled back together, which elect leaders of the same terms again.
    /// </summary>
    public bool Contradicts(LogPosition other)
    {
        if (Index == other.Index)
        {
            return this != other;
        }

        return Index < other.Index ? Term > other.Term || Timestamp > other.Timestamp : other.Contradicts(this);
    }
}

/// <summary>An entry as an operator sees it, with its real time if that is known, and else with its timestamp.</summary>
internal readonly record struct Moment(long Index, long UnixMilliseconds)
{
    public DateTimeOffset Time => DateTimeOffset.FromUnixTimeMilliseconds(UnixMilliseconds);

    public static Moment Of(LogEntry entry) => new(entry.Index, entry.RealTime ?? entry.Timestamp);

    public override string ToString() => $"{ArchiveNames.Format(Time)} (index {Index})";
}

/// <summary>An object with the whole state of a replica after an entry. Times are in milliseconds.</summary>
/// <param name="Last">That entry.</param>
/// <param name="Time">Its <see cref="Moment.UnixMilliseconds"/>.</param>
/// <param name="LogTime">Its <see cref="Command.LogTime"/>, by which the base ages.</param>
/// <param name="Retention">The retention that its writer had. A copy of the cluster with a shorter one must keep to it.</param>
/// <param name="Build">The writer's <see cref="Actors.Node.Services.Archive.AppliedEntries.Build"/>.</param>
internal sealed record StoredBase(LogPosition Last, long Time, long LogTime, long Retention, long Build)
{
    private const string Extension = ".base";

    /// <summary>The stored size; 0 unless the base was listed.</summary>
    public long Bytes { get; init; }

    public Moment Moment => new(Last.Index, Time);

    public string Name =>
        ArchiveNames.Join(Extension, Last.Index, Last.Term, Last.Timestamp, Time, LogTime, Retention, Build);

    public static StoredBase? TryParse(string name) =>
        ArchiveNames.Split(name, Extension) is [var index, var term, var timestamp, var time, var logTime, var kept, var build]
        && ArchiveNames.AreTimes(timestamp, time)
            ? new StoredBase(new LogPosition(index, term, timestamp), time, logTime, kept, build)
            : null;
}

/// <summary>
/// An object with consecutive log entries of one term and one hour. Two histories part at the start of a term, so the names of
/// their segments contradict each other.
/// </summary>
/// <param name="First">The first entry.</param>
/// <param name="Last">The last entry.</param>
/// <param name="Earliest">The lowest real time of its entries; 0 if none is known.</param>
/// <param name="Latest">The highest; 0 if none is known.</param>
internal sealed record StoredSegment(LogPosition First, LogPosition Last, long Earliest, long Latest)
{
    private const string Extension = ".log";

    /// <inheritdoc cref="StoredBase.Bytes"/>
    public long Bytes { get; init; }

    public Moment End => new(Last.Index, Latest > 0 ? Latest : Last.Timestamp);

    public string Name =>
        ArchiveNames.Join(Extension, First.Index, First.Term, First.Timestamp, Last.Index, Last.Timestamp, Earliest, Latest);

    public static StoredSegment Of(ImmutableArray<LogEntry> entries) => new(
        LogPosition.Of(entries[0]), LogPosition.Of(entries[^1]), entries.Min(static entry => entry.RealTime) ?? 0,
        entries.Max(static entry => entry.RealTime) ?? 0);

    public static StoredSegment? TryParse(string name) =>
        ArchiveNames.Split(name, Extension) is [var first, var term, var from, var last, var to, var earliest, var latest]
        && first <= last && ArchiveNames.AreTimes(from, to, earliest, latest)
            ? new StoredSegment(new LogPosition(first, term, from), new LogPosition(last, term, to), earliest, latest)
            : null;

    /// <summary>Returns whether it continues a log that ends at an index. Segments of two leaders may overlap.</summary>
    public bool Continues(long index) => First.Index <= index + 1 && Last.Index > index;
}

/// <summary>
/// The parts of the objects' names (docs/internals/archive.md). Names sort by an index, and say enough to plan a restore from a
/// listing. Each object repeats its name inside, so a renamed or foreign one is refused when it is read.
/// </summary>
/// <remarks>
/// Folders by index would not serve: a range that suits an idle group gives a busy one a folder per segment, and one that suits a
/// busy group gives an idle one years of segments to list.
/// </remarks>
internal static class ArchiveNames
{
    private const string HourFormat = "yyyyMMddHH";

    public static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns the folder of the segments with a timestamp. One per hour keeps listings short.</summary>
    public static string HourOf(long timestamp) =>
        DateTimeOffset.FromUnixTimeMilliseconds(timestamp).ToString(HourFormat, CultureInfo.InvariantCulture);

    public static bool IsHour(string name) => name.Length == HourFormat.Length && TryParseNumber(name) is not null;

    public static bool AreTimes(params long[] times) => times.Max() <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    public static long? TryParseNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    public static string Join(string extension, long index, params long[] others) =>
        FormattableString.Invariant($"{index:D19}-{string.Join('-', others)}{extension}");

    /// <summary>Returns the numbers in a name; none if it has another form.</summary>
    public static long[] Split(string name, string extension)
    {
        var parts = name.EndsWith(extension, StringComparison.Ordinal) ? name[..^extension.Length].Split('-') : [];
        long[] numbers = [.. parts.Select(TryParseNumber).OfType<long>()];
        return numbers.Length == parts.Length ? numbers : [];
    }
}
