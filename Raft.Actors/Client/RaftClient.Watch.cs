using System.Runtime.CompilerServices;
using Raft.Actors.Client;

namespace Raft;

/// <summary>Watches, which deliver committed key changes in log order and without gaps, even if servers fail.</summary>
public sealed partial class RaftClient
{
    private static readonly TimeSpan MaxLeaderPoll = TimeSpan.FromSeconds(1);

    // A silent leader must not keep the poll from its successor for long.
    private static readonly TimeSpan LeaderPollMargin = TimeSpan.FromSeconds(0.5);

    private SharedPolls? _polls;

    private SharedPolls Polls => _polls ?? CreatePolls();

    /// <summary>
    /// Subscribes an actor to committed key changes, which are delivered in log order and without gaps, even if servers fail.
    /// </summary>
    /// <param name="subscriber">
    /// A local actor. It receives <see cref="KeysChanged"/> messages and must acknowledge each with
    /// <see cref="ContinueWatch"/>.
    /// </param>
    /// <param name="from">The first revision to report, or 0 for changes from now on.</param>
    /// <param name="prefix">The key prefix to watch. The default, an empty prefix, matches all keys.</param>
    /// <remarks>
    /// The watch runs until the subscriber stops or receives <see cref="WatchEnded"/>. Calling this method is equivalent to
    /// sending <see cref="Watch"/> to <see cref="Actor"/>.
    /// </remarks>
    public void Watch(IActorRef subscriber, long from, ReadOnlyMemory<byte> prefix = default) =>
        Actor.Tell(new Watch(subscriber, from, prefix));

    /// <summary>Streams committed key changes in log order and without gaps, even if servers fail.</summary>
    /// <param name="from">The first revision to report, or 0 for changes from now on.</param>
    /// <param name="prefix">The key prefix to watch. The default, an empty prefix, matches all keys.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <returns>A stream that ends only by cancellation or with an exception.</returns>
    /// <exception cref="RaftRequestException">
    /// The changes are no longer available, or the group was bootstrapped again (<see cref="ChangesCompacted"/>); the state
    /// machine has no change feed (<see cref="InvalidRequest"/>); or no server with a leader has responded for
    /// <see cref="RaftClientSettings.WatchTimeout"/> (<see cref="DeadlineExceeded"/>).
    /// </exception>
    public async IAsyncEnumerable<KeyChange> WatchAsync(
        long from, ReadOnlyMemory<byte> prefix = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var reads = ReadChangesAsync(from, source: default, prefix, Settings.WatchWait, cancellationToken);
        await foreach (var read in reads.ConfigureAwait(false))
        {
            foreach (var change in read.Changes)
            {
                yield return change;
            }
        }
    }

    /// <summary>Long-polls for the changes after a read, for at most a second, and preferably at the leader.</summary>
    /// <exception cref="RaftRequestException">The server has no such changes, or none responded in time.</exception>
    internal Task<ChangesRead> PollLeaderAsync(long after, ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken)
    {
        var poll = new ReadChanges(after + 1, prefix) { Wait = new[] { Settings.WatchWait, MaxLeaderPoll }.Min() };
        var request = new ClientRequest(poll, poll.Wait + LeaderPollMargin)
        {
            Poll = new(after, poll.From, Source: default) { PrefersLeader = true },
        };
        return AskAsync<ChangesRead>(request, cancellationToken);
    }

    /// <summary>Long-polls the servers for changes and yields every response, including empty ones.</summary>
    internal async IAsyncEnumerable<ChangesRead> ReadChangesAsync(
        long from, ChangeSource source, ReadOnlyMemory<byte> prefix, TimeSpan wait,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var cursor = new WatchCursor(from, prefix, Settings, source); ;)
        {
            ChangesRead read;
            try
            {
                // The other polls get their response at once, or nearly so.
                var isLongPoll = wait == Settings.WatchWait && cursor.Next > 0;
                var response = isLongPoll
                    ? Polls.ReadAsync(cursor, wait, cancellationToken)
                    : AskAsync<ChangesRead>(cursor.NextRequest(wait), cancellationToken);
                read = await response.ConfigureAwait(false);
            }
            catch (RaftRequestException exception)
            {
                if (cursor.OnFailure(exception.Failure) is { } final)
                {
                    throw new RaftRequestException(final, exception.InnerException);
                }

                await Task.Delay(Settings.MinBackoff, Time, cancellationToken).ConfigureAwait(false);
                continue;
            }

            cursor.Advance(read);
            yield return read;
        }
    }

    private SharedPolls CreatePolls() => LazyInitializer.EnsureInitialized(
        ref _polls, () => new SharedPolls(Environment, poll => AskAsync<ChangesRead>(poll, CancellationToken.None)));
}
