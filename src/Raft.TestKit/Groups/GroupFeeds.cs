using Raft.TestKit.Servers;

namespace Raft.TestKit.Groups;

/// <summary>The change feeds of a test group's servers. Reading them takes no virtual time, so watches move no clock.</summary>
internal sealed class GroupFeeds
{
    private const int MaxBytesPerResponse = 64 * 1024;

    private readonly Dictionary<SimulatedServer, ChangeFeed> _feeds = [];

    /// <summary>Creates the feed of a server that is starting.</summary>
    public ChangeFeed Create(SimulatedServer server) => _feeds[server] = new ChangeFeed(new WatchSettings().MaxBytes);

    public ChangeFeed? Find(SimulatedServer server) => _feeds.GetValueOrDefault(server);

    /// <summary>Responds to a poll from the most advanced feed that still has its position. Null if no server runs.</summary>
    public object? Read(ReadChanges poll)
    {
        if (_feeds.Count == 0)
        {
            return new InvalidRequest("a test group has watches only for a TypedStateMachine<TState> or dictionaries");
        }

        ChangesCompacted? refusal = null;
        var running = _feeds.Where(static pair => pair.Key.IsUp).Select(static pair => pair.Value);
        foreach (var feed in running.OrderByDescending(static feed => feed.Last))
        {
            var changes = new List<KeyChange>();
            if (feed.Take(poll.From, poll.Prefix.Span, MaxBytesPerResponse, changes, out _, out var next) == FeedState.Current)
            {
                return new ChangesRead(next, [.. changes]);
            }

            refusal ??= new ChangesCompacted(feed.CompactedIndex);
        }

        return refusal;
    }
}
