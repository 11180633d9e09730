namespace Raft.Backups.Archiving;

/// <summary>
/// Checks that a follower could restore and continue its leader's archive. Only the leader uses the store all the time, so a
/// follower's wrong URL, key or credentials would otherwise show in a failover, or in a disaster.
/// </summary>
/// <remarks>
/// One task calls <see cref="StartIfDue"/>. Any thread may read <see cref="Problem"/>.
/// <para>It does not report that this follower runs another release than the base's writer, because that would block every
/// rolling deploy.</para>
/// </remarks>
internal sealed class FollowerCheck(ArchivedGroup group)
{
    private const string ProbeName = "probe";

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(5);

    private volatile Attempt? _running;
    private volatile Attempt? _last;

    /// <summary>Whether a check has ended.</summary>
    public bool HasRun => _last is not null;

    /// <summary>Why the last check has failed, or that the current one hangs; null otherwise.</summary>
    public string? Problem => _running is { } running && group.Time.GetElapsedTime(running.StartedAt) > Timeout
        ? $"{group.Store.Location} does not respond to this follower"
        : _last?.Problem;

    /// <summary>Begins a check for each new leader, base and timeline, and now and then. It runs beside the caller.</summary>
    public void StartIfDue(long term, ArchiveStatus leaders, CancellationToken stopping)
    {
        if (_running is not null || leaders is not { Timeline: { } timeline, Base: { } name }
            || StoredBase.TryParse(name) is not { } stored)
        {
            return;
        }

        var subject = (term, timeline, name, HasSegment: leaders.Segment is not null);
        var isRepeated = _last is { Problem: null } && _last.Subject == subject;
        var pause = isRepeated ? Interval : RetryInterval;
        if (_last is null || _last.Subject != subject || group.Time.GetElapsedTime(_last.StartedAt) >= pause)
        {
            _running = new Attempt(subject, group.Time.GetTimestamp());
            var segment = StoredSegment.TryParse(leaders.Segment ?? string.Empty);
            _ = RunAsync(_running, group.FolderOf(Timeline.Parse(timeline)), stored, segment, isRepeated, stopping);
        }
    }

    private async Task RunAsync(
        Attempt attempt, TimelineFolder folder, StoredBase stored, StoredSegment? segment, bool isRepeated,
        CancellationToken stopping)
    {
        try
        {
            await (segment is null ? folder.ReadHeaderAsync(stored, stopping) : folder.ReadAsync(segment, stopping))
                .ConfigureAwait(false);
            if (!isRepeated)
            {
                // Listing and writing need permissions of their own, and the base may need an older key.
                await folder.ReadHeaderAsync(stored, stopping).ConfigureAwait(false);
                await group.ListTimelinesAsync(stopping).ConfigureAwait(false);
                await folder.MarkAsync(ProbeName, stopping).ConfigureAwait(false);
            }
        }
        catch (Exception failure)
        {
            // Whatever has failed, the health check reports it.
            attempt = attempt with
            {
                Problem = $"this follower cannot use the leader's archive: {failure.Message.TrimEnd('.')}. All servers need the "
                    + "same store, permissions and encryption keys",
            };
        }

        _last = attempt;
        _running = null;
    }

    private sealed record Attempt((long, string, string, bool) Subject, long StartedAt, string? Problem = null);
}
