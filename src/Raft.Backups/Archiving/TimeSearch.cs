namespace Raft.Backups.Archiving;

/// <summary>
/// Finds the entries on both sides of a real time. They are neighbours, unless the archive has a gap there, the clocks went back,
/// or the entries between them have no known time.
/// </summary>
/// <param name="time">The time.</param>
internal sealed class TimeSearch(DateTimeOffset time)
{
    private readonly long _time = time.ToUnixTimeMilliseconds();
    private StoredSegment? _lastReached;
    private StoredSegment? _firstBeyond;

    public DateTimeOffset Time => time;

    /// <inheritdoc cref="TimelineSurvey.Add"/>
    public void Add(StoredSegment segment)
    {
        if (segment.Earliest > 0 && segment.Earliest <= _time && !(_lastReached?.Last.Index > segment.Last.Index))
        {
            _lastReached = segment;
        }

        if (segment.Latest > _time)
        {
            _firstBeyond ??= segment;
        }
    }

    /// <summary>Returns the last entry that is not later than the time; null if there is none.</summary>
    public async Task<LogEntry?> FindLastReachedAsync(TimelineFolder folder, CancellationToken cancellationToken) =>
        (await ReadAsync(folder, _lastReached, cancellationToken).ConfigureAwait(false))
            .LastOrDefault(entry => entry.RealTime <= _time);

    /// <summary>Returns the first entry that is later than the time; null if there is none.</summary>
    public async Task<LogEntry?> FindFirstBeyondAsync(TimelineFolder folder, CancellationToken cancellationToken) =>
        (await ReadAsync(folder, _firstBeyond, cancellationToken).ConfigureAwait(false))
            .FirstOrDefault(entry => entry.RealTime > _time);

    private static async Task<ImmutableArray<LogEntry>> ReadAsync(
        TimelineFolder folder, StoredSegment? segment, CancellationToken cancellationToken) =>
        segment is null ? [] : (await folder.ReadAsync(segment, cancellationToken).ConfigureAwait(false)).Entries;
}
