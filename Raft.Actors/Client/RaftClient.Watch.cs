using System.Runtime.CompilerServices;

namespace Raft.Actors.Client;

/// <summary>Watching keys: in order, without gaps, whichever server is asked and whichever is gone.</summary>
public sealed partial class RaftClient
{
    /// <summary>
    /// Tells an actor of committed changes by <see cref="KeysChanged"/>, until it stops or <see cref="WatchEnded"/> comes. It
    /// answers each by <see cref="ContinueWatch"/>. The same as sending <see cref="Client.Watch"/> to <see cref="Actor"/>.
    /// </summary>
    /// <param name="subscriber">The actor that is told; it belongs to this process.</param>
    /// <param name="from">The lowest index that is wanted; 0: what changes from now on.</param>
    /// <param name="prefix">The prefix of the wanted keys; empty: all.</param>
    public void Watch(IActorRef subscriber, long from, ReadOnlyMemory<byte> prefix = default) =>
        Actor.Tell(new Watch(subscriber, from, prefix));

    /// <summary>Committed changes, as they come; ends by an exception, or when it is cancelled.</summary>
    /// <param name="from">The lowest index that is wanted; 0: what changes from now on.</param>
    /// <param name="prefix">The prefix of the wanted keys; empty: all.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="RaftRequestException">
    /// The changes are no longer available, or the group was bootstrapped again (<see cref="ChangesForgotten"/>); the state
    /// machine has no change feed (<see cref="InvalidRequest"/>); or no server with a leader has responded for
    /// <see cref="RaftClientSettings.WatchTimeout"/> (<see cref="DeadlinePassed"/>).
    /// </exception>
    public async IAsyncEnumerable<KeyChange> WatchAsync(
        long from, ReadOnlyMemory<byte> prefix = default, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        await foreach (var read in ReadChangesAsync(from, prefix, Settings.WatchWait, cancellation).ConfigureAwait(false))
        {
            foreach (var change in read.Changes)
            {
                yield return change;
            }
        }
    }

    /// <summary>Reads linearizably, and adds the group's identity, by which a stream notices a replaced group.</summary>
    internal Task<ReadResult> ReadPageAsync(object query, TimeSpan timeout, CancellationToken cancellation) =>
        AskAsync<ReadResult>(new ClientRequest(new Read(query), timeout) { Poll = new WatchPoll(0, null) }, cancellation);

    /// <summary>Returns the servers' responses, including empty ones. A server waits for a change up to a given time.</summary>
    internal async IAsyncEnumerable<ChangesRead> ReadChangesAsync(
        long from, ReadOnlyMemory<byte> prefix, TimeSpan wait, [EnumeratorCancellation] CancellationToken cancellation)
    {
        for (var cursor = new WatchCursor(from, prefix, Settings); ;)
        {
            ChangesRead read;
            try
            {
                read = await AskAsync<ChangesRead>(cursor.NextRequest(wait), cancellation).ConfigureAwait(false);
            }
            catch (RaftRequestException failed)
            {
                if (cursor.OnFailure(failed.Failure) is { } final)
                {
                    throw new RaftRequestException(final, failed.InnerException);
                }

                await Task.Delay(Settings.MinBackoff, cancellation).ConfigureAwait(false);
                continue;
            }

            cursor.Advance(read);
            yield return read;
        }
    }
}
