using Akka.Actor;
using Raft.Actors.Protocol;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// The log index and the state version that a linearizable read observed. Servers of 0.1.0 report no version.
/// </summary>
internal readonly record struct ReadPoint(long Index, StateVersion? Version);

/// <summary>
/// Wakes the live queries of a process when their topics change. While any query waits, each server has one outstanding long
/// poll, which it completes on its next change. The first response wins, so a crashed, partitioned or lagging server causes
/// no delay. A periodic probe of the group covers what long polls cannot report: a log that was replaced by a restore, and
/// changes that no polled server has.
/// </summary>
/// <param name="servers">The servers to poll. These references follow the client's view of the group.</param>
/// <param name="probe">Reads the group's state linearizably; returns null if the group is temporarily unavailable.</param>
/// <param name="probeInterval">The time between two probes.</param>
internal sealed class ChangeSignal(ImmutableArray<IActorRef> servers, Func<Task<ReadPoint?>> probe, TimeSpan probeInterval)
{
    // A long poll is lost if its server crashes, so it is reissued after this time.
    private static readonly TimeSpan PollDuration = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private readonly HashSet<IActorRef> _polled = [];
    private readonly Dictionary<int, TaskCompletionSource> _sleeping = [];
    private readonly long[] _changedAt = new long[Topics.Count];

    // Up to this index, any topic may have changed. Above it and below _nextIndex, _changedAt records all changes.
    private long _unknownTo;
    private long _next;

    // The highest index and the newest state version that any waiting query has read, and whether two versions were
    // inconsistent.
    private long _highestRead;
    private StateVersion _newestRead;
    private bool _hasDiverged;

    // Incremented when the indexes above become invalid, which ends all waits and long polls of earlier generations.
    private int _generation;
    private int _queries;
    private bool _isProbing;
    private bool _isClosed;

    /// <summary>
    /// Completes when a topic may have changed since a read, or when the caller must read again to observe a failure.
    /// </summary>
    public async Task WaitAsync(int topic, ReadPoint read, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _queries);
        try
        {
            var generation = Register(read);
            while (Sleep(topic, read.Index, generation) is { } sleep)
            {
                await sleep.WaitAsync(cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _queries);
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
            if (read.Version is { } version && !_newestRead.Continues(version))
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

    private Task? Sleep(int topic, long index, int generation)
    {
        lock (_lock)
        {
            if (generation != _generation || Math.Max(_changedAt[topic], _unknownTo) > index)
            {
                return null;
            }

            if (_next == 0)
            {
                (_unknownTo, _next) = (index, index + 1);
            }

            StartPolls();
            if (!_sleeping.TryGetValue(topic, out var sleep))
            {
                _sleeping[topic] = sleep = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return sleep.Task;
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
                // The failure is not transient, as during a restore. Wake the queries, so that each hits the failure in its
                // own read and reports it.
                lock (_lock)
                {
                    Reset();
                }
            }
        }
        while (KeepsProbing());
    }

    private async Task ProbeOnceAsync()
    {
        var nextBefore = Volatile.Read(ref _next);
        await Task.Delay(probeInterval).ConfigureAwait(false);

        // Capture this before the read: the result is guaranteed to include only what was known before the read began.
        (long Index, StateVersion Version) known;
        lock (_lock)
        {
            known = (Math.Max(_highestRead, _next - 1), _newestRead);
        }

        if (await probe().ConfigureAwait(false) is not { } current)
        {
            return;
        }

        lock (_lock)
        {
            if (_hasDiverged || current.Index < known.Index || current.Version?.Continues(known.Version) == false)
            {
                Reset();
                return;
            }

            if (_next == 0 || _next != nextBefore || current.Index < _next)
            {
                return;
            }

            // The log has grown, and no long poll has reported anything for a whole interval.
            WakeAll(current.Index);
            _next = current.Index + 1;
        }
    }

    private bool KeepsProbing()
    {
        lock (_lock)
        {
            return _isProbing = Volatile.Read(ref _queries) > 0 && !_isClosed;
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
            var response = server.Ask<object>(request, PollDuration + (5 * Pause));
            await ((Task)response).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!response.IsCompletedSuccessfully || !Note(await response.ConfigureAwait(false), generation))
            {
                await Task.Delay(Pause).ConfigureAwait(false);
            }
        }
    }

    private (ReadChanges Request, int Generation)? NextPoll(IActorRef server)
    {
        lock (_lock)
        {
            if (Volatile.Read(ref _queries) > 0 && !_isClosed && _next > 0)
            {
                return (new ReadChanges(_next, default) { Wait = PollDuration }, _generation);
            }

            _polled.Remove(server);
            return null;
        }
    }

    /// <summary>
    /// Processes a poll response. Returns false if the server failed or another one was faster, in which case the poller
    /// backs off.
    /// </summary>
    private bool Note(object response, int generation)
    {
        lock (_lock)
        {
            switch (response)
            {
                case var _ when generation != _generation:
                    return true;
                case ChangesRead read when read.Next > _next:
                    foreach (var change in read.Changes.Where(change => change.Index >= _next))
                    {
                        Wake(change.Key, change.Index);
                    }

                    _next = read.Next;
                    return true;
                case ChangesForgotten gap when gap.Forgotten >= _next:
                    WakeAll(gap.Forgotten);
                    _next = gap.Forgotten + 1;
                    return true;
                default:
                    return response is ChangesRead { Changes.IsEmpty: true };
            }
        }
    }

    /// <summary>Wakes all queries and discards all cached knowledge of the log.</summary>
    private void Reset()
    {
        if (!_isClosed)
        {
            WakeAll(0);
            Array.Clear(_changedAt);
            (_unknownTo, _next, _highestRead, _newestRead, _hasDiverged) = (0, 0, 0, default, false);
            _generation++;
        }
    }

    private void Wake(ReadOnlyMemory<byte> key, long index)
    {
        if (key.IsEmpty)
        {
            WakeAll(index);
        }

        foreach (var topic in Topics.In(key))
        {
            _changedAt[topic] = index;
            if (_sleeping.Remove(topic, out var sleep))
            {
                sleep.SetResult();
            }
        }
    }

    private void WakeAll(long index)
    {
        _unknownTo = Math.Max(_unknownTo, index);
        foreach (var sleep in _sleeping.Values)
        {
            sleep.SetResult();
        }

        _sleeping.Clear();
    }
}
