using Akka.Actor;
using Raft.Actors.Protocol;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Wakes the live queries of a process. While any waits, each server has one question that it answers at its next change. The
/// first answer counts, so a server that is dead, cut off or behind delays nobody.
/// </summary>
internal sealed class ChangeSignal(ImmutableArray<IActorRef> servers)
{
    // A question dies with its server's process, so it is renewed after this time.
    private static readonly TimeSpan QuestionLife = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private readonly HashSet<IActorRef> _asked = [];
    private readonly Dictionary<int, TaskCompletionSource> _sleeping = [];
    private readonly long[] _changedAt = new long[Topics.Count];

    // Up to this index any topic may have changed. From there to below _next, _changedAt has all changes.
    private long _unknownTo;
    private long _next;
    private int _queries;
    private bool _isClosed;

    /// <summary>Ends when a topic may have changed after an index of the log, or when the signal is closed.</summary>
    public async Task WaitAsync(int topic, long index, CancellationToken cancellation)
    {
        Interlocked.Increment(ref _queries);
        try
        {
            while (Sleep(topic, index) is { } sleep)
            {
                await sleep.WaitAsync(cancellation).ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _queries);
        }
    }

    /// <summary>The actor system has ended. Queries learn of it by their next read.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            WakeAll(long.MaxValue);
        }
    }

    private Task? Sleep(int topic, long index)
    {
        lock (_lock)
        {
            if (Math.Max(_changedAt[topic], _unknownTo) > index)
            {
                return null;
            }

            if (_next == 0)
            {
                (_unknownTo, _next) = (index, index + 1);
            }

            foreach (var server in servers.Where(_asked.Add))
            {
                _ = Task.Run(() => ListenAsync(server));
            }

            if (!_sleeping.TryGetValue(topic, out var sleep))
            {
                _sleeping[topic] = sleep = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return sleep.Task;
        }
    }

    private async Task ListenAsync(IActorRef server)
    {
        while (QuestionFor(server) is { } question)
        {
            // Silence and failures are no news. The other servers are asked too, and this one is asked again.
            var answer = server.Ask<object>(question, QuestionLife + (5 * Pause));
            await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!answer.IsCompletedSuccessfully || !Note(await answer.ConfigureAwait(false)))
            {
                await Task.Delay(Pause).ConfigureAwait(false);
            }
        }
    }

    private ReadChanges? QuestionFor(IActorRef server)
    {
        lock (_lock)
        {
            if (Volatile.Read(ref _queries) > 0 && !_isClosed)
            {
                return new ReadChanges(_next, default) { Wait = QuestionLife };
            }

            _asked.Remove(server);
            return null;
        }
    }

    /// <summary>False: the server has failed, or another was faster. It may rest.</summary>
    private bool Note(object answer)
    {
        lock (_lock)
        {
            switch (answer)
            {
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
                    return answer is ChangesRead { Changes.IsEmpty: true };
            }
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
