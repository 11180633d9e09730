using Akka.Event;

namespace Raft.Backups.Archiving;

/// <summary>The exception that ends a leader's use of a timeline.</summary>
/// <param name="isForeign">Whether the timeline has another history. Otherwise the leadership has ended.</param>
internal sealed class TimelineLostException(bool isForeign)
    : Exception("the leadership has ended, or another cluster writes here")
{
    public bool IsForeign => isForeign;
}

/// <summary>
/// Proves that a leader's timeline can restore the latest write: the leader reads a base and every segment after it once, and
/// lists them again now and then. Its methods throw <see cref="TimelineLostException"/>.
/// </summary>
/// <param name="group">The group.</param>
/// <param name="folder">The timeline.</param>
/// <param name="server">The log of this server.</param>
/// <param name="term">The term that it leads.</param>
/// <param name="inventory">Receives every listing.</param>
/// <param name="onLoss">Called as soon as restore points are known to be lost.</param>
internal sealed class TimelineCheck(
    ArchivedGroup group, TimelineFolder folder, ServerLog server, long term, TimelineInventory inventory, Action onLoss)
{
    // This bounds the memory of a check. The next one reads the rest.
    private const int MaxSegmentsPerCheck = 25_000;

    // The last entry that was read from the base on, and the entry before the newest hour.
    private LogPosition _read;
    private LogPosition _recent;

    /// <summary>The base from which the segments reach the last written entry; null if there is none.</summary>
    public StoredBase? Base { get; private set; }

    /// <summary>The start of the period of that base.</summary>
    public Moment PeriodStart { get; set; }

    /// <summary>The stored size of the segments after that base.</summary>
    public long BytesSinceBase { get; private set; }

    /// <summary>Continues from a base that has been read.</summary>
    public void Use(StoredBase stored)
    {
        PeriodStart = Base is null ? stored.Moment : PeriodStart;
        Base = stored;
        BytesSinceBase = 0;
        _read = stored.Last;
        _recent = stored.Last;
    }

    /// <summary>Checks the whole timeline, whose history a new leader does not know, and finds its <see cref="Base"/>.</summary>
    public async Task FindBaseAsync(long written, CancellationToken stopping)
    {
        Base = null;
        if (await FindPeriodsAsync(stopping).ConfigureAwait(false) is [.., var period] && period.Last.Index >= written
            && await IsIntactAsync(period.Bases[^1], stopping).ConfigureAwait(false))
        {
            Use(period.Bases[^1]);
            PeriodStart = period.First;
        }
    }

    /// <summary>Lists one of the hours that <see cref="CheckLogAsync"/> skips, and everything if an object is gone.</summary>
    public async Task CheckOlderLogAsync(long written, CancellationToken stopping)
    {
        if (!inventory.IsOutdated && inventory.NextHourBefore(ArchiveNames.HourOf(_recent.Timestamp)) is { } hour)
        {
            inventory.Observe(hour, await folder.ListHourAsync(hour, stopping).ConfigureAwait(false));
        }

        if (!inventory.IsOutdated)
        {
            return;
        }

        var hadLoss = !inventory.Missing.IsEmpty;
        var periods = await FindPeriodsAsync(stopping).ConfigureAwait(false);
        if (Base is not { } current)
        {
            return;
        }

        var own = periods.FirstOrDefault(period => period.Bases.Any(stored => stored.Name == current.Name));
        if (own is null || own.Last.Index < written)
        {
            Forget($"the base {folder.KeyOf(current)} or a segment after it is missing or damaged");
            return;
        }

        // Objects that were put back let the period begin earlier again.
        var mayGrow = hadLoss && own.First.Index >= inventory.ExpiredBefore;
        PeriodStart = own.First.Index > PeriodStart.Index || mayGrow ? own.First : PeriodStart;
        inventory.Extend(current, written);
    }

    /// <summary>Checks the log after the <see cref="Base"/>, and forgets that base if the log does not reach an entry.</summary>
    /// <param name="written">The last entry that was written before the call.</param>
    /// <param name="isFull">Whether to list all of that log again, and not only its newest hour.</param>
    /// <param name="stopping">Cancels the check.</param>
    /// <returns>The listing.</returns>
    public async Task<TimelineContents> CheckLogAsync(long written, bool isFull, CancellationToken stopping)
    {
        inventory.Extend(Base!, written);
        var contents = await ListAsync(stopping).ConfigureAwait(false);
        var reached = isFull ? Base!.Last : _recent;
        var recent = reached;
        var unread = new List<StoredSegment>();
        await SurveyAsync(contents, reached, FollowAsync, stopping).ConfigureAwait(false);
        try
        {
            Base = contents.Bases.FirstOrDefault(stored => stored.Name == Base!.Name)
                ?? throw new InvalidDataException($"the base {folder.KeyOf(Base!)} is not listed");
            if (reached.Index < written)
            {
                throw new InvalidDataException($"no segment with entry {reached.Index + 1} is listed");
            }

            await ReadAsync(unread, stopping).ConfigureAwait(false);
            _recent = recent.Index <= _read.Index ? recent : _recent;
        }
        catch (InvalidDataException lost)
        {
            if (unread.Find(segment => segment.Continues(_read.Index)) is { } next)
            {
                inventory.Suspect(next.Name);
            }

            Forget(lost.Message);
        }

        return contents;

        ValueTask FollowAsync(StoredSegment segment)
        {
            if (!segment.Continues(reached.Index))
            {
                return default;
            }

            if (ArchiveNames.HourOf(segment.First.Timestamp) != ArchiveNames.HourOf(reached.Timestamp))
            {
                recent = segment.First with { Index = reached.Index };
            }

            reached = segment.Last;
            if (reached.Index > _read.Index && unread.Count < MaxSegmentsPerCheck)
            {
                unread.Add(segment);
            }

            return default;
        }
    }

    /// <summary>Gives the <see cref="Base"/> up, because the latest write cannot be restored from it.</summary>
    public void Forget(string reason)
    {
        group.Log.Warning(
            "The log archive of {Group} cannot restore its latest writes until it has a new base: {Reason}. Check what deletes "
            + "or changes objects in {Store}",
            group.Name, reason, group.Store.Location);
        Base = null;
        inventory.Interrupt();
    }

    public async Task<bool> IsIntactAsync(StoredBase stored, CancellationToken stopping)
    {
        try
        {
            await folder.ReadAsync(stored, onBlock: null, stopping).ConfigureAwait(false);
            return true;
        }
        catch (InvalidDataException invalid)
        {
            // It stays until it expires, because this server may only lack its key.
            group.Log.Warning("A base in the log archive of {Group} does not count: {Reason}", group.Name, invalid.Message);
            inventory.Suspect(stored.Name);
            return false;
        }
    }

    private async Task<bool> IsIntactAsync(StoredSegment stored, CancellationToken stopping)
    {
        try
        {
            await folder.ReadAsync(stored, stopping).ConfigureAwait(false);
            return true;
        }
        catch (InvalidDataException)
        {
            // The inventory reports the restore points that this costs.
            return false;
        }
    }

    private async Task<TimelineContents> ListAsync(CancellationToken stopping)
    {
        var contents = await folder.ListAsync(stopping).ConfigureAwait(false);
        inventory.Observe(contents);
        return contents;
    }

    /// <summary>Lists the whole timeline, reads its suspect objects, and lets the inventory report what is lost.</summary>
    private async Task<ImmutableArray<Period>> FindPeriodsAsync(CancellationToken stopping)
    {
        var contents = await ListAsync(stopping).ConfigureAwait(false);
        var damaged = new List<string>();
        foreach (var suspect in contents.Bases.Where(stored => inventory.IsSuspect(stored.Name)))
        {
            damaged.AddRange(await IsIntactAsync(suspect, stopping).ConfigureAwait(false) ? [] : [suspect.Name]);
        }

        var usable = new TimelineSurvey(contents.Bases.RemoveAll(stored => damaged.Contains(stored.Name)));
        await SurveyAsync(contents, contents.Bases.FirstOrDefault()?.Last ?? default, AddAsync, stopping).ConfigureAwait(false);
        if (inventory.Reconcile(usable.Periods, damaged))
        {
            onLoss();
        }

        return usable.Periods;

        async ValueTask AddAsync(StoredSegment segment)
        {
            if (inventory.IsSuspect(segment.Name) && !await IsIntactAsync(segment, stopping).ConfigureAwait(false))
            {
                damaged.Add(segment.Name);
            }
            else
            {
                usable.Add(segment);
            }
        }
    }

    private async Task ReadAsync(List<StoredSegment> unread, CancellationToken stopping)
    {
        var log = new ArchivedLog(folder, unread.ToAsyncEnumerable(), _read, unread.LastOrDefault()?.Last.Index ?? 0);
        await foreach (var segment in log.ReadAsync(stopping).ConfigureAwait(false))
        {
            _read = LogPosition.Of(segment.Entries[^1]);
        }

        BytesSinceBase += unread.Sum(static segment => segment.Bytes);
    }

    /// <summary>Lists the segments from an entry on, and requires that only this group has written them.</summary>
    private async Task SurveyAsync(
        TimelineContents contents, LogPosition from, Func<StoredSegment, ValueTask> onSegment, CancellationToken stopping)
    {
        var survey = new TimelineSurvey(contents.Bases);
        foreach (var hour in contents.HoursFrom(from))
        {
            var segments = await folder.ListHourAsync(hour, stopping).ConfigureAwait(false);
            inventory.Observe(hour, segments);
            foreach (var segment in segments)
            {
                survey.Add(segment);
                await onSegment(segment).ConfigureAwait(false);
            }
        }

        var origin = survey.ForkIndex is null ? EntryOrigin.Own : (EntryOrigin?)EntryOrigin.Foreign;
        if (origin == EntryOrigin.Own && survey.End.Index > 0)
        {
            origin = await server.FindOriginAsync(survey.End, term, stopping).ConfigureAwait(false);
        }

        if (origin is not (EntryOrigin.Own or EntryOrigin.Unknown))
        {
            throw new TimelineLostException(isForeign: origin == EntryOrigin.Foreign);
        }
    }
}
