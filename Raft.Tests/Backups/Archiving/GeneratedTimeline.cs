using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Backups.Archiving;

/// <summary>A timeline in a folder, whose objects a test chooses. Its bases have only a name.</summary>
internal sealed class GeneratedTimeline : IDisposable
{
    // A timeline of 40 entries then spans several hours, and so several folders.
    public const long MillisecondsPerEntry = 600_000;

    private readonly TemporaryDirectory _directory = new();
    private readonly FolderStore _store;

    public GeneratedTimeline()
    {
        _store = new FolderStore(_directory["store"]);
        Folder = new TimelineFolder(_store, "group", Timeline.Create(new GroupIdentity(1), term: 2, number: 0));
    }

    public TimelineFolder Folder { get; }

    public static LogEntry EntryAt(long index) =>
        new(index, Term: 2, EntryKind.Command, EncodedPayload.None, default, index * MillisecondsPerEntry) { ClockOffset = 0 };

    public static IEnumerable<long> Between(long after, long last) =>
        Enumerable.Range((int)after + 1, (int)(last - after)).Select(static index => (long)index);

    public Task WriteBaseAsync(LogEntry last) => Folder.MarkAsync(
        new StoredBase(LogPosition.Of(last), Moment.Of(last).UnixMilliseconds, LogTime: 0, Retention: 0, Build: 0).Name, default);

    /// <summary>Writes the entries from one index to another, in as many segments as they have hours and terms.</summary>
    public async Task WriteLogAsync(long first, long last, Func<long, LogEntry> entryAt)
    {
        var entries = Between(first - 1, last).Select(entryAt);
        foreach (var segment in entries.GroupBy(static entry => (entry.Term, ArchiveNames.HourOf(entry.Timestamp))))
        {
            var previous = LogPosition.Of(entryAt(segment.First().Index - 1));
            await Folder.WriteAsync(new ArchiveSegment(previous, [.. segment], []), default);
        }
    }

    public Task<ArchivedTimeline> ListAsync(params TimeSearch[] searches) =>
        ArchivedTimeline.ListAsync(Folder, searches, default);

    public void Dispose()
    {
        _store.Dispose();
        _directory.Dispose();
    }
}
