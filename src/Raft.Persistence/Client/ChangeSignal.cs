using Akka.Actor;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol;
using Raft.Messages;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// The revision and the state version that a linearizable read observed.
/// </summary>
internal readonly record struct ReadPoint(long Index, StateVersion Version);

/// <summary>
/// Wakes a process's live persistence queries when the persistence ID or tag that they follow (their topic) changes. While
/// any query waits, each server has one outstanding long poll, which it completes on its next change. The first response
/// wins, so a crashed, disconnected or lagging server causes no delay. A periodic read of the group detects what long polls
/// cannot report: a log that was replaced by a restore, and changes that no polled server has.
/// </summary>
/// <param name="servers">The servers to poll. These references follow the client's view of the group.</param>
/// <param name="probe">Reads the group's state linearizably; returns null if the group is temporarily unavailable.</param>
/// <param name="probeInterval">The time between two probes.</param>
internal sealed class ChangeSignal(ImmutableArray<IActorRef> servers, Func<Task<ReadPoint?>> probe, TimeSpan probeInterval)
{
    // A long poll is lost if its server crashes, so it is reissued after this time.
    private static readonly TimeSpan PollDuration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private readonly HashSet<IActorRef> _polled = [];
    private readonly Dictionary<int, TaskCompletionSource> _waiters = [];
    private readonly long[] _changedAt = new long[Topics.Count];

    // Up to this revision, any persistence ID or tag may have changed. Above it and below _nextIndex, _changedAt records all
    // changes.
    private long _untrackedUpTo;
    private long _nextIndex;

    // The highest index and the newest state version that any waiting query has read, and whether two versions were
    // inconsistent.
    private long _highestRead;
    private StateVersion _newestRead;
    private bool _hasDiverged;

    // Incremented when the tracked revisions become invalid, which ends all waits and long polls of earlier generations.
    private int _generation;
    private int _waitingQueries;
    private bool _isProbing;
    private bool _isClosed;

    /// <summary>
    /// Completes when a topic (a hashed persistence ID or tag) may have changed since the given read, or when the caller must
    /// read again to observe a failure.
    /// </summary>
    public async Task WaitAsync(int topic, ReadPoint read, CancellationToken cancellationToken)
    {
        Interlocked.Increment(ref _waitingQueries);
        try
        {
            var generation = Register(read);
            while (GetWaitTask(topic, read.Index, generation) is { } waiter)
            {
                await waiter.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _waitingQueries);
        }
    }

    /// <summary>Wakes all queries when the actor system has terminated. Their next read then fails.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            WakeAll(long.MaxValue);
        }
    }

    private int Register(ReadPoint read)
    {
        lock (_lock)
        {
            _highestRead = Math.Max(_highestRead, read.Index);
            var version = read.Version;
            if (!_newestRead.Continues(version))
            {
                _hasDiverged |= !version.Continues(_newestRead);
                _newestRead = version;
            }

            if (!_isProbing && !_isClosed)
            {
                _isProbing = true;
                _ = Task.Run(ProbeAsync);
            }

            return _generation;
        }
    }

    private Task? GetWaitTask(int topic, long index, int generation)
    {
        lock (_lock)
        {
            if (generation != _generation || Math.Max(_changedAt[topic], _untrackedUpTo) > index)
            {
                return null;
            }

            if (_nextIndex == 0)
            {
                _untrackedUpTo = index;
                _nextIndex = index + 1;
            }

            StartPolls();
            if (!_waiters.TryGetValue(topic, out var waiter))
            {
                _waiters[topic] = waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return waiter.Task;
        }
    }

    private async Task ProbeAsync()
    {
        do
        {
            var round = ProbeOnceAsync();
            await round.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!round.IsCompletedSuccessfully)
            {
                // The probe failed permanently, for example because a backup is being restored. Wake the queries, so that
                // each hits the failure in its own read and reports it.
                lock (_lock)
                {
                    Reset();
                }
            }
        }
        while (ShouldKeepProbing());
    }

    private async Task ProbeOnceAsync()
    {
        var nextBefore = Volatile.Read(ref _nextIndex);
        await Task.Delay(probeInterval).ConfigureAwait(false);

        // Capture the newest known index and version before the probe, because a linearizable read is guaranteed to reflect
        // only what was known before it began.
        (long Index, StateVersion Version) newestSeen;
        lock (_lock)
        {
            newestSeen = (Math.Max(_highestRead, _nextIndex - 1), _newestRead);
        }

        if (await probe().ConfigureAwait(false) is not { } current)
        {
            return;
        }

        lock (_lock)
        {
            if (_hasDiverged || current.Index < newestSeen.Index || !current.Version.Continues(newestSeen.Version))
            {
                Reset();
                return;
            }

            if (_nextIndex == 0 || _nextIndex != nextBefore || current.Index < _nextIndex)
            {
                return;
            }

            // The log has grown, but no long poll has reported a change for a whole probe interval, so wake all queries.
            WakeAll(current.Index);
            _nextIndex = current.Index + 1;
        }
    }

    private bool ShouldKeepProbing()
    {
        lock (_lock)
        {
            return _isProbing = Volatile.Read(ref _waitingQueries) > 0 && !_isClosed;
        }
    }

    private void StartPolls()
    {
        foreach (var server in servers.Where(_polled.Add))
        {
            _ = Task.Run(() => PollAsync(server));
        }
    }

    private async Task PollAsync(IActorRef server)
    {
        while (NextPoll(server) is var (request, generation))
        {
            // Ignore timeouts and failures. The other servers are polled too, and this one is retried.
            var response = server.AskRemoteAsync(request, PollDuration + (5 * RetryDelay), CancellationToken.None);
            await ((Task)response).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!response.IsCompletedSuccessfully || !ProcessResponse(await response.ConfigureAwait(false), generation))
            {
                await Task.Delay(RetryDelay).ConfigureAwait(false);
            }
        }
    }

    private (ReadChanges Request, int Generation)? NextPoll(IActorRef server)
    {
        lock (_lock)
        {
            if (Volatile.Read(ref _waitingQueries) > 0 && !_isClosed && _nextIndex > 0)
            {
                return (new ReadChanges(_nextIndex, default) { Wait = PollDuration }, _generation);
            }

            _polled.Remove(server);
            return null;
        }
    }

    /// <summary>
    /// Processes a poll response. Returns false if the server failed or another one was faster, in which case the poller
    /// backs off.
    /// </summary>
    private bool ProcessResponse(object response, int generation)
    {
        lock (_lock)
        {
            switch (response)
            {
                case var _ when generation != _generation:
                    return true;
                case ChangesRead read when read.Next > _nextIndex:
                    foreach (var change in read.Changes.Where(change => change.Index >= _nextIndex))
                    {
                        Wake(change.Key, change.Index);
                    }

                    _nextIndex = read.Next;
                    return true;
                case ChangesCompacted gap when gap.CompactedIndex >= _nextIndex:
                    WakeAll(gap.CompactedIndex);
                    _nextIndex = gap.CompactedIndex + 1;
                    return true;
                default:
                    return response is ChangesRead { Changes.IsEmpty: true };
            }
        }
    }

    /// <summary>Wakes all queries, and resets the tracked revisions and state version.</summary>
    private void Reset()
    {
        if (!_isClosed)
        {
            WakeAll(0);
            Array.Clear(_changedAt);
            _untrackedUpTo = 0;
            _nextIndex = 0;
            _highestRead = 0;
            _newestRead = default;
            _hasDiverged = false;
            _generation++;
        }
    }

    private void Wake(ReadOnlyMemory<byte> key, long index)
    {
        if (key.IsEmpty)
        {
            WakeAll(index);
        }

        foreach (var topic in Topics.Decode(key))
        {
            _changedAt[topic] = index;
            if (_waiters.Remove(topic, out var waiter))
            {
                waiter.SetResult();
            }
        }
    }

    private void WakeAll(long index)
    {
        _untrackedUpTo = Math.Max(_untrackedUpTo, index);
        foreach (var waiter in _waiters.Values)
        {
            waiter.SetResult();
        }

        _waiters.Clear();
    }
}
