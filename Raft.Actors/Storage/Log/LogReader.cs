using Akka.Event;
using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Storage.Log;

/// <summary>To the owner of a reader, which passes it on: consecutive entries, or none if the read failed.</summary>
internal sealed record EntriesRead(LogReader Reader, ImmutableArray<LogEntry> Entries) : IDeadLetterSuppression;

/// <summary>To the node: the journal did not return an evicted entry.</summary>
internal sealed record EntryUnreadable(long Index, long SequenceNr, string Reason) : IDeadLetterSuppression;

/// <summary>Gives one actor the entries of a log, reading evicted ones from the journal a page at a time.</summary>
/// <param name="settings">The server's settings.</param>
/// <param name="node">The node, which repairs what cannot be read.</param>
/// <param name="spawn">Starts a child of the owner with a name. The owner then receives <see cref="EntriesRead"/>.</param>
internal sealed class LogReader(RaftSettings settings, IActorRef node, Func<Props, string, IActorRef> spawn)
{
    private const long MaxPageBytes = 1024 * 1024;

    private ImmutableArray<LogEntry> _page = [];
    private long _reads;

    public bool IsReading { get; private set; }

    /// <summary>Returns an entry, or null if it has to be read first.</summary>
    public LogEntry? Find(LogView log, long index)
    {
        if (log.SlotAt(index).Entry is { } cached)
        {
            return cached;
        }

        var isInPage = !_page.IsEmpty && index >= _page[0].Index && index <= _page[^1].Index;
        var read = isInPage ? _page[(int)(index - _page[0].Index)] : null;
        return read?.Term == log.TermAt(index) ? read : null;
    }

    /// <summary>
    /// Returns the entries from an index that need no read, within both limits. The byte limit does not apply to the first, so
    /// that a large entry can still be replicated.
    /// </summary>
    public ImmutableArray<LogEntry> Slice(LogView log, long from, int maxEntries, long maxBytes)
    {
        var count = log.CountWithin(from, maxEntries, maxBytes);
        var slice = ImmutableArray.CreateBuilder<LogEntry>(count);
        while (slice.Count < count && Find(log, from + slice.Count) is { } entry)
        {
            slice.Add(entry);
        }

        return slice.DrainToImmutable();
    }

    /// <summary>Starts to read the page that begins with an evicted entry, unless a read is running.</summary>
    public void Read(LogView log, long from)
    {
        if (IsReading)
        {
            return;
        }

        var to = from + log.CountWithin(from, int.MaxValue, Math.Min(MaxPageBytes, settings.Journal.CacheBytes)) - 1;
        while (log.SlotAt(to).Entry is not null)
        {
            to--;
        }

        IsReading = true;
        var request = new PageRequest(this, log, from, to);
        var server = settings;
        var repairer = node;
        spawn(Props.Create(() => new LogPageActor(server, repairer, request)).On(settings.Dispatcher), $"log-page-{++_reads}");
    }

    public void OnRead(EntriesRead read)
    {
        IsReading = false;
        _page = read.Entries;
    }

    /// <summary>Frees the page once the owner has passed it.</summary>
    public void ReleaseUpTo(long index)
    {
        if (!_page.IsEmpty && _page[^1].Index <= index)
        {
            _page = [];
        }
    }
}
