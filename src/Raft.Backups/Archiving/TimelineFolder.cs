using Raft.Backups.Stores;

namespace Raft.Backups.Archiving;

/// <summary>The result of one listing of a timeline's folder.</summary>
/// <param name="Bases">The bases, oldest first.</param>
/// <param name="Hours">The folders of segments, oldest first.</param>
/// <param name="ClosedAt">The entries at which the timeline was closed.</param>
/// <param name="HasEarlierFormat">Whether a release with another layout has written it.</param>
internal sealed record TimelineContents(
    ImmutableArray<StoredBase> Bases, ImmutableArray<string> Hours, ImmutableArray<LogPosition> ClosedAt, bool HasEarlierFormat)
{
    /// <summary>Returns the folders that may have an entry or a later one.</summary>
    public IEnumerable<string> HoursFrom(LogPosition from) =>
        Hours.Where(hour => string.CompareOrdinal(hour, ArchiveNames.HourOf(from.Timestamp)) >= 0);
}

/// <summary>A timeline that has objects.</summary>
/// <param name="Folder">The timeline.</param>
/// <param name="Last">Its last entry.</param>
/// <param name="End">The same entry, for an operator.</param>
/// <param name="IsOpen">Whether it may be the history that a restore wants: nobody has closed it at that entry.</param>
internal sealed record TimelineEnd(TimelineFolder Folder, LogPosition Last, Moment End, bool IsOpen)
{
    public const string ClosedExtension = ".closed";

    public Timeline Timeline => Folder.Timeline;

    /// <inheritdoc cref="TimelineContents.HasEarlierFormat"/>
    public bool HasEarlierFormat { get; init; }

    /// <summary>Closes the timeline at this end. It is open again if it has grown beyond it, now or later.</summary>
    public Task CloseAsync(CancellationToken cancellationToken) => IsOpen
        ? Folder.MarkAsync(ArchiveNames.Join(ClosedExtension, Last.Index, Last.Term, Last.Timestamp), cancellationToken)
        : Task.CompletedTask;

    public override string ToString() => $"{Timeline.Name} ({(IsOpen ? "open" : "closed")}, up to {End})";
}

/// <summary>
/// Lists, writes and reads the objects of one timeline. Methods throw <see cref="IOException"/> if the store fails, and
/// <see cref="InvalidDataException"/>, with the object's URL, if one is missing, damaged or foreign.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="group">The group's name.</param>
/// <param name="timeline">The timeline.</param>
internal sealed class TimelineFolder(IObjectStore store, string group, Timeline timeline)
{
    /// <summary>The stored size beyond which a segment is not downloaded in advance. It is twice that of a full one.</summary>
    public const int MaxDownloadBytes = 16 * 1024 * 1024;

    private const string Root = "archive";

    public Timeline Timeline => timeline;

    public string Key => $"{Root}/{group}/{timeline.Name}";

    /// <summary>Lists the timelines of all groups that have had this name. Some stores also list empty folders.</summary>
    public static async Task<ImmutableArray<TimelineFolder>> ListAsync(
        IObjectStore store, string group, CancellationToken cancellationToken)
    {
        var listed = await store.ListAsync($"{Root}/{group}", cancellationToken).ConfigureAwait(false);
        var folders = listed.Where(static item => item.IsFolder);
        return [.. folders.Select(folder => new TimelineFolder(store, group, Timeline.Parse(folder.Name)))];
    }

    public string KeyOf(StoredBase stored) => $"{Key}/{stored.Name}";

    public async Task<TimelineContents> ListAsync(CancellationToken cancellationToken)
    {
        var listed = await store.ListAsync(Key, cancellationToken).ConfigureAwait(false);
        var bases = from item in listed
                    let stored = StoredBase.TryParse(item.Name)
                    where stored is not null
                    select stored with { Bytes = item.Bytes };
        var closedAt = from item in listed
                       let numbers = ArchiveNames.Split(item.Name, TimelineEnd.ClosedExtension)
                       where numbers.Length == 3
                       select new LogPosition(numbers[0], numbers[1], numbers[2]);
        var folders = listed.Where(static item => item.IsFolder).Select(static item => item.Name).ToList();
        var hasEarlierFormat = folders.Contains("bases") || folders.Contains("log");
        return new([.. bases], [.. folders.Where(ArchiveNames.IsHour)], [.. closedAt], hasEarlierFormat);
    }

    /// <summary>Lists the segments that may have an entry or a later one, in the order of their first entries.</summary>
    public IAsyncEnumerable<StoredSegment> ListSegmentsAsync(
        TimelineContents contents, LogPosition from, CancellationToken cancellationToken) =>
        ListAheadAsync(contents, from, hoursAtOnce: 1, cancellationToken);

    /// <summary>Lists the same segments, several folders at a time. A caller that stops early pays for some more.</summary>
    public IAsyncEnumerable<StoredSegment> ListAheadAsync(
        TimelineContents contents, LogPosition from, int hoursAtOnce, CancellationToken cancellationToken)
    {
        var hours = contents.HoursFrom(from).ToAsyncEnumerable();
        return new ReadAhead(hoursAtOnce).RunAsync(hours, hour => ListHourAsync(hour, cancellationToken), static _ => 0)
            .SelectMany(static segments => segments);
    }

    public async Task<List<StoredSegment>> ListHourAsync(string hour, CancellationToken cancellationToken)
    {
        var listed = await store.ListAsync($"{Key}/{hour}", cancellationToken).ConfigureAwait(false);
        var segments = from item in listed
                       let stored = StoredSegment.TryParse(item.Name)
                       where stored is not null && ArchiveNames.HourOf(stored.First.Timestamp) == hour
                       select stored with { Bytes = item.Bytes };
        return [.. segments];
    }

    /// <summary>Finds the last entry; null if the timeline has no objects.</summary>
    public async Task<TimelineEnd?> FindEndAsync(CancellationToken cancellationToken)
    {
        var contents = await ListAsync(cancellationToken).ConfigureAwait(false);
        var ends = contents.Bases.Select(static stored => (stored.Last, End: stored.Moment)).ToList();
        foreach (var hour in Enumerable.Reverse(contents.Hours))
        {
            if (await ListHourAsync(hour, cancellationToken).ConfigureAwait(false) is [_, ..] segments)
            {
                ends.AddRange(segments.Select(static segment => (segment.Last, segment.End)));
                break;
            }
        }

        if (ends.Count == 0 && !contents.HasEarlierFormat)
        {
            return null;
        }

        var (last, end) = ends.DefaultIfEmpty().MaxBy(static candidate => candidate.Last.Index);
        return new TimelineEnd(this, last, end, IsOpen: !contents.ClosedAt.Contains(last))
        {
            HasEarlierFormat = contents.HasEarlierFormat,
        };
    }

    /// <summary>Writes an object that has only a name.</summary>
    public Task MarkAsync(string name, CancellationToken cancellationToken) =>
        store.PutAsync($"{Key}/{name}", static _ => Task.CompletedTask, cancellationToken);

    public async Task<StoredSegment> WriteAsync(ArchiveSegment segment, CancellationToken cancellationToken)
    {
        var stored = StoredSegment.Of(segment.Entries);
        var key = KeyOf(stored);
        await store.PutAsync(key, output => SegmentFormat.WriteAsync(output, key, segment, cancellationToken), cancellationToken)
            .ConfigureAwait(false);
        return stored;
    }

    public Task WriteAsync(StoredBase stored, Func<Stream, Task> write, CancellationToken cancellationToken) =>
        store.PutAsync(KeyOf(stored), write, cancellationToken);

    public Task<ArchiveSegment> ReadAsync(StoredSegment stored, CancellationToken cancellationToken) =>
        ReadAsync(KeyOf(stored), (input, key) => SegmentFormat.ReadAsync(input, key, cancellationToken), cancellationToken);

    /// <summary>Fetches a segment's stored bytes, unless it has more than <see cref="MaxDownloadBytes"/>.</summary>
    public Task<DownloadedSegment> DownloadAsync(StoredSegment stored, CancellationToken cancellationToken)
    {
        var skipped = new DownloadedSegment(stored, ArraySegment<byte>.Empty);
        return stored.Bytes > MaxDownloadBytes ? Task.FromResult(skipped) : NameFailureAsync(KeyOf(stored), FetchAsync);

        async Task<DownloadedSegment> FetchAsync(string key)
        {
            var input = await store.OpenStoredAsync(key, cancellationToken).ConfigureAwait(false);
            await using var disposal = input.ConfigureAwait(false);

            // One more byte shows an object that has grown since the listing, because another leader has written it again.
            var bytes = new byte[stored.Bytes + 1];
            var count = await input.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancellationToken)
                .ConfigureAwait(false);
            return count > stored.Bytes ? skipped : new DownloadedSegment(stored, new ArraySegment<byte>(bytes, 0, count));
        }
    }

    /// <summary>Verifies and decodes a segment, and reads it from the store if its bytes were not downloaded.</summary>
    public Task<ArchiveSegment> ReadAsync(DownloadedSegment segment, CancellationToken cancellationToken)
    {
        var (stored, bytes) = segment;
        return bytes.Count == 0 ? ReadAsync(stored, cancellationToken) : NameFailureAsync(KeyOf(stored), DecodeAsync);

        async Task<ArchiveSegment> DecodeAsync(string key)
        {
            using var input = store.Decode(new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false));
            return await SegmentFormat.ReadAsync(input, key, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="BaseFormat.ReadAsync"/>
    public Task<BackupGroup> ReadAsync(
        StoredBase stored, Func<BaseHeader, ReadOnlyMemory<byte>, Task>? onBlock, CancellationToken cancellationToken) =>
        ReadAsync(stored, onBlock, static _ => { }, cancellationToken);

    /// <summary>Reads and verifies a base, and reports how many of its stored bytes have been read so far.</summary>
    public Task<BackupGroup> ReadAsync(
        StoredBase stored, Func<BaseHeader, ReadOnlyMemory<byte>, Task>? onBlock, Action<long> onRead,
        CancellationToken cancellationToken) => NameFailureAsync(KeyOf(stored), async key =>
        {
            var counted = new CountingStream(await store.OpenStoredAsync(key, cancellationToken).ConfigureAwait(false), onRead);
            var input = store.Decode(counted);
            await using var disposal = input.ConfigureAwait(false);
            return await BaseFormat.ReadAsync(input, key, onBlock, cancellationToken).ConfigureAwait(false);
        });

    /// <summary>Reads only the start of a base, which shows that this process has its key.</summary>
    public Task ReadHeaderAsync(StoredBase stored, CancellationToken cancellationToken) => ReadAsync(
        KeyOf(stored), (input, key) => BaseFormat.ReadHeaderAsync(new(input), key, cancellationToken), cancellationToken);

    public Task DeleteAsync(StoredBase stored, CancellationToken cancellationToken) =>
        store.DeleteAsync(KeyOf(stored), cancellationToken);

    public Task DeleteAsync(StoredSegment stored, CancellationToken cancellationToken) =>
        store.DeleteAsync(KeyOf(stored), cancellationToken);

    private string KeyOf(StoredSegment stored) => $"{Key}/{ArchiveNames.HourOf(stored.First.Timestamp)}/{stored.Name}";

    private Task<T> ReadAsync<T>(string key, Func<Stream, string, Task<T>> read, CancellationToken cancellationToken) =>
        NameFailureAsync(key, async _ =>
        {
            var input = await store.OpenAsync(key, cancellationToken).ConfigureAwait(false);
            await using var disposal = input.ConfigureAwait(false);
            return await read(input, key).ConfigureAwait(false);
        });

    private async Task<T> NameFailureAsync<T>(string key, Func<string, Task<T>> read)
    {
        try
        {
            return await read(key).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is InvalidDataException or FileNotFoundException)
        {
            var reason = failure is FileNotFoundException ? "it does not exist" : failure.Message.TrimEnd('.');
            throw new InvalidDataException($"{key} in {store.Location} cannot be used: {reason}", failure);
        }
    }

    private sealed class CountingStream(Stream inner, Action<long> onRead) : SequentialStream
    {
        private long _bytes;

        public override bool CanRead => true;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var count = await inner.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            _bytes += count;
            onRead(_bytes);
            return count;
        }

        protected override void Dispose(bool disposing)
        {
            inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
