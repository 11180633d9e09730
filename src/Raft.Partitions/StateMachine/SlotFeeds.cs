using System.Runtime.CompilerServices;
using Raft.Partitions.Messages;
using Raft.Settings;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The change feeds of one partition replica. Each hash slot has its own feed with slot-local indexes, which watchers read by
/// a query. An additional feed, <see cref="Signals"/>, reports only which slot received a command, so that a watcher can wait
/// instead of polling.
/// </summary>
/// <param name="factory">Creates a slot's state machine with its feed.</param>
/// <param name="settings">
/// The group's settings. Each feed gets a sixteenth of <c>raft.watch.max-bytes</c>, because there may be a thousand feeds.
/// </param>
internal sealed class SlotFeeds(Func<ChangeFeed, IStateMachine> factory, RaftSettings settings)
{
    private const int FeedSizeDivisor = 16;
    private const int MaxResponseBytes = 64 * 1024;

    private readonly ConditionalWeakTable<IStateMachine, ChangeFeed> _feeds = [];

    /// <summary>
    /// The feed that reports which slot received a command. Each key is a <see cref="SlotEnvelope"/> with the slot number,
    /// and the indexes are the partition's revisions.
    /// </summary>
    public ChangeFeed Signals { get; } = new(settings.Watch.MaxBytes / FeedSizeDivisor);

    public IStateMachine CreateMachine()
    {
        var feed = new ChangeFeed(settings.Watch.MaxBytes / FeedSizeDivisor);
        var machine = TypedStateMachine.Attach(factory(feed), feed);
        _feeds.AddOrUpdate(machine, feed);
        return machine;
    }

    public void Signal(int slot, long index) => Signals.Applied(index, new KeyChange(index, SlotEnvelope.Wrap(slot, []), null));

    public ChangeFeed FeedOf(IStateMachine machine) => _feeds.TryGetValue(machine, out var feed)
        ? feed
        : throw new InvalidOperationException("the slot's state machine has no change feed");

    /// <summary>
    /// Returns the feed of a slot's state machine. The feed sees every command, so if it is behind the slot's revision, a
    /// restore, a move or an epoch has intervened, and it discards its history.
    /// </summary>
    public ChangeFeed CatchUp(IStateMachine machine, long revision)
    {
        var feed = FeedOf(machine);
        feed.Restored(revision);
        return feed;
    }

    /// <summary>
    /// Reads the changes of a slot's state machine. Returns <see cref="ChangesRead"/> or <see cref="ChangesCompacted"/>.
    /// </summary>
    public IRaftReply Read(IStateMachine machine, long revision, ReadSlotChanges read)
    {
        var feed = CatchUp(machine, revision);
        var changes = new List<KeyChange>();

        // The read is linearizable, so a watcher that is ahead of the feed has seen a state that no longer exists, and would
        // miss changes.
        if (read.From == 0)
        {
            return new ChangesRead(feed.Last + 1, []);
        }

        if (read.From > feed.Last + 1)
        {
            return new ChangesCompacted(feed.Last);
        }

        if (feed.Take(read.From, read.Prefix.Span, MaxResponseBytes, changes, out _, out var next) == FeedState.Compacted)
        {
            return new ChangesCompacted(feed.CompactedIndex);
        }

        return new ChangesRead(next, [.. changes]);
    }
}
