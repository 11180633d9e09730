namespace Raft.Actors.Client;

/// <summary>The position of one watch. It creates the watch's requests and decides which failures end it.</summary>
/// <param name="from">The lowest index that is wanted; 0: what changes from now on.</param>
/// <param name="prefix">The prefix of the wanted keys.</param>
/// <param name="timeout">How long one request may take: <see cref="RaftClientSettings.WatchTimeout"/>.</param>
internal sealed class WatchCursor(long from, ReadOnlyMemory<byte> prefix, TimeSpan timeout)
{
    // A server that has installed a snapshot remembers fewer changes than the others. Most groups have fewer servers than this.
    internal const int ServersToTry = 7;

    private long _polls;
    private int _forgotten;
    private string? _groupIdentity;

    /// <summary>The index of the next change to read.</summary>
    public long Next { get; private set; } = from;

    /// <summary>Creates the next request. The client's actor retries it on other servers until the timeout.</summary>
    /// <param name="wait">How long the server may wait for a change.</param>
    public ClientRequest NextRequest(TimeSpan wait) =>
        new(new ReadChanges(Next, prefix) { Wait = wait }, timeout) { Poll = new WatchPoll(_polls++, _groupIdentity) };

    /// <summary>Moves behind the changes of a response.</summary>
    public void Advance(ChangesRead read)
    {
        (Next, _forgotten) = (read.Next, 0);
        _groupIdentity ??= read.GroupIdentity;
    }

    /// <summary>Returns the failure that ends the watch, or null if the next server is worth a try.</summary>
    public RaftFailure? OnFailure(RaftFailure failure) => failure switch
    {
        ChangesForgotten when ++_forgotten < ServersToTry => null,
        DeadlinePassed late => late with
        {
            Outcome = Outcome.NotDone,
            Reason = $"the watch failed to read changes from index {Next} for {timeout.TotalSeconds:0.#} s "
                + $"({nameof(RaftClientSettings.WatchTimeout)}): {late.Reason}; watch again when the group has a leader",
        },
        _ => failure,
    };
}
