namespace Raft.Actors.Client;

/// <summary>The position of one watch. It creates the watch's requests and decides which failures end it.</summary>
/// <param name="from">The first log index to report, or 0 for changes from now on.</param>
/// <param name="prefix">The key prefix to watch.</param>
/// <param name="settings">The client's settings.</param>
/// <param name="source">The history to which the first index refers; by default, that of the first response.</param>
internal sealed class WatchCursor(
    long from, ReadOnlyMemory<byte> prefix, RaftClientSettings settings, ChangeSource source = default)
{
    // The number of rejections after which a watch gives up; most groups have fewer servers than this. A rejection may be
    // specific to one server, which may have installed a snapshot or run a release without a change feed.
    internal const int ServersToTry = 7;

    private long _polls;
    private int _refusals;
    private TimeSpan _overloadedFor;
    private ChangeSource _source = source;

    /// <summary>The index of the next change to read.</summary>
    public long Next { get; private set; } = from;

    /// <summary>Whether a server has rejected the current position, so that the others are being tried.</summary>
    public bool IsRetrying => _refusals > 0;

    /// <summary>Creates the next request. The client's actor retries it on other servers until the timeout.</summary>
    /// <param name="wait">How long the server may wait for a change.</param>
    public ClientRequest NextRequest(TimeSpan wait) =>
        new(new ReadChanges(Next, prefix) { Wait = wait }, settings.WatchTimeout) { Poll = new(_polls++, Next, _source) };

    /// <summary>Continues the rotation through the servers after a poll that may be another watch's.</summary>
    public void ContinueAfter(WatchPoll poll) => _polls = poll.Number + 1;

    /// <summary>Advances past the changes in a response.</summary>
    public void Advance(ChangesRead read)
    {
        Next = read.Next;
        _refusals = 0;
        _overloadedFor = TimeSpan.Zero;
        if (!read.Source.Group.IsNone)
        {
            _source = read.Source;
        }
    }

    /// <summary>Returns the failure that ends the watch, or null if it should retry after the minimum backoff.</summary>
    public RaftFailure? OnFailure(RaftFailure failure) => failure switch
    {
        ChangesCompacted or InvalidRequest when ++_refusals < ServersToTry => null,
        Overloaded when (_overloadedFor += settings.MinBackoff) < settings.WatchTimeout => null,
        Overloaded => TimedOut(0, $"the client has reached its {nameof(settings.MaxRequests)} limit"),
        DeadlineExceeded timeout => TimedOut(timeout.Attempts, timeout.Reason),
        _ => failure,
    };

    private DeadlineExceeded TimedOut(int attempts, string cause) => new(
        RaftOutcome.NotDone,
        attempts,
        $"the watch failed to read changes from index {Next} for {settings.WatchTimeout.TotalSeconds:0.#} s "
            + $"({nameof(settings.WatchTimeout)}): {cause}; watch again from that index, or read the state anew if the "
            + "group was bootstrapped again");
}
