using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Client;

/// <summary>
/// Lets the watches of one client share their long polls, because a server lets only about a thousand wait. Watches of the same
/// prefix reach the same position as soon as they have caught up, and then need one poll together. Thread-safe.
/// </summary>
/// <param name="environment">The client's clock, and the threads on which its callers continue.</param>
/// <param name="send">Sends a poll to the group.</param>
internal sealed class SharedPolls(ClientEnvironment environment, Func<ClientRequest, Task<ChangesRead>> send)
{
    /// <summary>Beyond this many pending polls, further watches share a poll for all keys, and filter its changes.</summary>
    public const int MaxNarrowPolls = 32;

    private readonly Lock _lock = new();
    private readonly List<PendingPoll> _polls = [];

    private TimeSpan Now => environment.Time.GetElapsedTime(0);

    /// <summary>Returns the response to a watch's next request.</summary>
    /// <exception cref="RaftRequestException">The request failed.</exception>
    public async Task<ChangesRead> ReadAsync(WatchCursor cursor, TimeSpan wait, CancellationToken cancellationToken)
    {
        var request = cursor.NextRequest(wait);
        var wanted = (ReadChanges)request.Request;
        var deadline = Now + request.Timeout!.Value;
        while (true)
        {
            var response = environment.NewResponse();
            var poll = Join(request, deadline, cursor.IsRetrying, response, out var isNew);
            if (isNew)
            {
                _ = RunAsync(poll);
            }

            cursor.ContinueAfter(poll.Position);
            using var cancellation = cancellationToken.UnsafeRegister(
                static (waiter, token) => ((TaskCompletionSource<object>)waiter!).TrySetCanceled(token), response);
            switch (await response.Task.ConfigureAwait(false))
            {
                case ChangesRead read:
                    return poll.IsExactly(wanted) ? read : Narrow(read, wanted);
                case RaftRequestException failed when isNew || Concerns(failed.Failure, poll, wanted, deadline):
                    throw new RaftRequestException(failed.Failure, failed.InnerException);
                default:
                    request = request with { Timeout = deadline - Now > wait ? deadline - Now : wait };
                    break;
            }
        }
    }

    private static ChangesRead Narrow(ChangesRead read, ReadChanges wanted) => read with
    {
        Next = Math.Max(read.Next, wanted.From),
        Changes = [.. read.Changes.Where(change =>
            change.Index >= wanted.From && change.Key.Span.StartsWith(wanted.Prefix.Span))],
    };

    /// <summary>Returns whether a watch's own poll would have failed like the one that it has joined.</summary>
    private bool Concerns(RaftFailure failure, PendingPoll poll, ReadChanges wanted, TimeSpan deadline) => failure switch
    {
        DeadlineExceeded => deadline - Now <= wanted.Wait,
        ChangesCompacted compacted => poll.Read.From == wanted.From || compacted.CompactedIndex >= wanted.From,
        _ => true,
    };

    private PendingPoll Join(
        ClientRequest request, TimeSpan deadline, bool isRetry, TaskCompletionSource<object> waiter, out bool isNew)
    {
        var wanted = (ReadChanges)request.Request;
        var position = request.Poll!;
        lock (_lock)
        {
            var isCrowded = _polls.Count >= MaxNarrowPolls;
            PendingPoll? best = null;
            foreach (var poll in _polls)
            {
                // A watch that was refused must reach each server in turn, and its number selects the next one.
                var isUsable = poll.Position.Source == position.Source && poll.Deadline <= deadline + wanted.Wait
                    && (!isRetry || poll.Position.Number == position.Number);
                var isCloser = best is null || poll.Read.From > best.Read.From;
                if (isUsable && isCloser && (poll.IsExactly(wanted) || (isCrowded && poll.Covers(position))))
                {
                    best = poll;
                }
            }

            isNew = best is null;
            if (best is null)
            {
                best = new(isCrowded ? request with { Request = wanted with { Prefix = default } } : request, deadline);
                _polls.Add(best);
            }

            best.Waiters.Add(waiter);
            return best;
        }
    }

    private async Task RunAsync(PendingPoll poll)
    {
        object? response = null;
        Exception? error = null;
        try
        {
            response = await send(poll.Request).ConfigureAwait(false);
        }
        catch (RaftRequestException failed)
        {
            response = failed;
        }
        catch (Exception unexpected)
        {
            error = unexpected;
        }

        lock (_lock)
        {
            _polls.Remove(poll);
        }

        foreach (var waiter in poll.Waiters)
        {
            _ = error is null ? waiter.TrySetResult(response!) : waiter.TrySetException(error);
        }
    }

    private sealed class PendingPoll(ClientRequest request, TimeSpan deadline)
    {
        public ClientRequest Request => request;

        public TimeSpan Deadline => deadline;

        public ReadChanges Read { get; } = (ReadChanges)request.Request;

        public WatchPoll Position => request.Poll!;

        public List<TaskCompletionSource<object>> Waiters { get; } = [];

        public bool IsExactly(ReadChanges other) => Read.From == other.From && Read.Prefix.Span.SequenceEqual(other.Prefix.Span);

        /// <summary>
        /// Returns whether the response has every change from a position on. A position that no server has confirmed may lie
        /// beyond the log's end, which only a poll at that very position reveals.
        /// </summary>
        public bool Covers(WatchPoll other) =>
            Read.Prefix.IsEmpty && (Read.From == other.From || (Read.From < other.From && !other.Source.Group.IsNone));
    }
}
