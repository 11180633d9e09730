using Raft.Actors.Common.Dispatch;
using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>
/// Notifies the queued claims of one owner of their grants. One long poll serves all of them, and runs only while there are
/// any, so a waiter costs the group nothing. Thread-safe.
/// </summary>
/// <remarks>
/// A claim is <i>covered</i> if the poll will see its grant: the poll was running before the claim was sent, or began no later
/// than a read that found the claim still queued.
/// </remarks>
/// <param name="group">The lock group.</param>
/// <param name="owner">The owner's name.</param>
/// <param name="time">The clock.</param>
/// <param name="retryInterval">The pause after a poll that has failed.</param>
internal sealed class GrantWatcher(ICoordinationGroup group, string owner, TimeProvider time, TimeSpan retryInterval)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<(string Name, long Ticket), Claim> _claims = [];

    // The revision after which the running poll began; null if none runs.
    private long? _pollingSince;

    /// <summary>Sends an acquire command. If that queues the claim, waits for its grant.</summary>
    /// <param name="acquire">The command.</param>
    /// <param name="send">Sends the command.</param>
    /// <param name="maxWait">The longest time to wait. The wait also ends when a holder's time to live may have.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The command's result, and the token of a later grant. Without a token, send a queued claim again.</returns>
    public async Task<(CoordinationResult Result, long? Token)> AcquireAsync(
        Acquire acquire, Func<Task<CoordinationResult>> send, TimeSpan maxWait, CancellationToken cancellationToken)
    {
        if (maxWait <= TimeSpan.Zero)
        {
            return (await send().ConfigureAwait(false), null);
        }

        var startedAt = time.GetTimestamp();
        var claim = new Claim(acquire.Name, acquire.Ticket);
        lock (_lock)
        {
            claim.Signal = _pollingSince is null ? null : NewSignal();
            _claims.Add((claim.Name, claim.Ticket), claim);
        }

        try
        {
            var result = await send().ConfigureAwait(false);
            if (result is Waiting waiting)
            {
                var remaining = (maxWait - time.GetElapsedTime(startedAt)).TotalMilliseconds;
                var timeout = TimeSpan.FromMilliseconds(Math.Min(waiting.NextExpiry, remaining));
                await WaitAsync(claim, timeout, cancellationToken).ConfigureAwait(false);
            }

            lock (_lock)
            {
                return (result, result is Waiting ? claim.Token : null);
            }
        }
        finally
        {
            lock (_lock)
            {
                _claims.Remove((claim.Name, claim.Ticket));
            }
        }
    }

    // A caller that continued on the poll's thread would hold up the other claims' grants.
    private TaskCompletionSource<Wakeup> NewSignal() =>
        new(group.IsSingleThreaded ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task WaitAsync(Claim claim, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var startedAt = time.GetTimestamp();
        while (timeout - time.GetElapsedTime(startedAt) is { Ticks: > 0 } remaining)
        {
            if (claim.Signal is not { } signal)
            {
                var resource = await group.InspectAsync(claim.Name, cancellationToken).ConfigureAwait(false);
                if (!resource.Waiting.Contains(new LockClaim(owner, claim.Ticket)))
                {
                    return;
                }

                Cover(claim, resource.Revision);
                continue;
            }

            using (time.CreateTimer(_ => signal.TrySetResult(Wakeup.Timeout), null, remaining, Timeout.InfiniteTimeSpan))
            using (cancellationToken.Register(() => signal.TrySetResult(Wakeup.Timeout)))
            {
                var wakeup = await signal.Task.ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                if (wakeup is not Wakeup.Gap)
                {
                    return;
                }
            }

            lock (_lock)
            {
                claim.Signal = null;
            }

            await time.DelayAsync(retryInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Covers a claim that was queued at a revision, unless the running poll began later.</summary>
    private void Cover(Claim claim, long revision)
    {
        bool startsPoll;
        lock (_lock)
        {
            startsPoll = _pollingSince is null;
            _pollingSince ??= revision;
            claim.Signal = _pollingSince <= revision && claim.Token is null ? NewSignal() : null;
        }

        if (startsPoll)
        {
            _ = PollAsync(revision);
        }
    }

    private async Task PollAsync(long after)
    {
        var key = LockChanges.KeyOfGrants(owner);
        do
        {
            try
            {
                var read = await group.PollAsync(key, after, CancellationToken.None).ConfigureAwait(false);
                after = read.Next - 1;
                foreach (var grant in read.Changes)
                {
                    Deliver(LockChanges.ReadGrant(grant));
                }
            }
            catch (RaftRequestException failed) when (failed.Failure is DeadlineExceeded or Overloaded)
            {
                await time.DelayAsync(retryInterval, CancellationToken.None).ConfigureAwait(false);
            }
            catch (RaftRequestException)
            {
                // The server lacks these changes. Each claim then reads its resource.
                ReportGap();
                return;
            }
        }
        while (!TryEndPoll());
    }

    private void Deliver((string Name, long Ticket, long Token) grant)
    {
        TaskCompletionSource<Wakeup>? signal = null;
        lock (_lock)
        {
            if (_claims.TryGetValue((grant.Name, grant.Ticket), out var claim))
            {
                claim.Token = grant.Token;
                signal = claim.Signal;
            }
        }

        signal?.TrySetResult(Wakeup.Grant);
    }

    private void ReportGap()
    {
        List<TaskCompletionSource<Wakeup>?> signals;
        lock (_lock)
        {
            _pollingSince = null;
            signals = [.. _claims.Values.Select(static claim => claim.Signal)];
        }

        signals.ForEach(static signal => signal?.TrySetResult(Wakeup.Gap));
    }

    private bool TryEndPoll()
    {
        lock (_lock)
        {
            _pollingSince = _claims.Count == 0 ? null : _pollingSince;
            return _pollingSince is null;
        }
    }

    private enum Wakeup
    {
        Grant,
        Gap,
        Timeout,
    }

    private sealed class Claim(string name, long ticket)
    {
        public string Name => name;

        public long Ticket => ticket;

        public long? Token { get; set; }

        /// <summary>Wakes the claim's caller; null unless the claim is covered. Only that caller sets it.</summary>
        public TaskCompletionSource<Wakeup>? Signal { get; set; }
    }
}
