using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;

namespace Raft.Collections.Client;

/// <summary>
/// Queues a client's read-modify-write calls per key, so that they do not conflict with each other. One call per key runs at a
/// time, and is said to have the <i>turn</i>. The queues only save attempts: the conditional write is what prevents lost updates,
/// so a call may safely continue after giving up its turn.
/// </summary>
/// <remarks>
/// Waiting calls are not combined into one write. Watchers would miss the values in between, and one call's value could make
/// the write exceed the quota or the size limit for all.
/// </remarks>
internal sealed class UpdateQueues
{
    /// <summary>The longest backoff after a conflict with another client.</summary>
    public static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How often a busy queue pauses for <see cref="MaxBackoff"/>, so that a client that is backing off can take over. Otherwise
    /// the queue would win almost every race, because it reads as soon as its previous write completes.
    /// </summary>
    public static readonly TimeSpan PauseInterval = TimeSpan.FromMilliseconds(400);

    // Per client instead of per dictionary, because RaftRuntime.GetDictionary returns a new instance each time.
    private static readonly ConditionalWeakTable<RaftClient, UpdateQueues> ByClient = [];

    private readonly Lock _lock = new();
    private readonly Dictionary<string, KeyQueue> _queues = [];

    /// <summary>The number of keys with a running or waiting call. No other key takes memory.</summary>
    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _queues.Count;
            }
        }
    }

    public static UpdateQueues Of(RaftClient client) => ByClient.GetOrCreateValue(client);

    /// <summary>Registers a call on a key. The call must dispose the ticket when it ends.</summary>
    public Ticket Join(byte[] key)
    {
        var name = Encoding.UTF8.GetString(key);
        lock (_lock)
        {
            if (!_queues.TryGetValue(name, out var queue))
            {
                _queues[name] = queue = new KeyQueue(name, new SemaphoreSlim(1, 1));
            }

            queue.Calls++;
            return new Ticket(this, queue);
        }
    }

    private void Leave(KeyQueue queue)
    {
        lock (_lock)
        {
            if (--queue.Calls == 0)
            {
                _queues.Remove(queue.Key);
            }
        }
    }

    /// <summary>One call's position in the queue of a key.</summary>
    internal sealed class Ticket(UpdateQueues owner, KeyQueue queue) : IDisposable
    {
        private static readonly TimeSpan MaxUpdateDuration = TimeSpan.FromSeconds(1);

        private int _hasTurn;

        /// <summary>Waits for the call's turn, unless it already has it. Returns false on timeout.</summary>
        public async Task<bool> TryTakeTurnAsync(TimeSpan timeout, CancellationToken cancellationToken)
        {
            if (Volatile.Read(ref _hasTurn) == 1)
            {
                return true;
            }

            if (!await queue.Turn.WaitAsync(timeout, cancellationToken).ConfigureAwait(false))
            {
                return false;
            }

            Volatile.Write(ref _hasTurn, 1);
            if (Stopwatch.GetElapsedTime(queue.LastPause) > PauseInterval)
            {
                await Task.Delay(MaxBackoff, cancellationToken).ConfigureAwait(false);
                queue.LastPause = Stopwatch.GetTimestamp();
            }

            return true;
        }

        /// <summary>
        /// Runs the application's update function, and gives up the turn if it is slow. It may be waiting for a call that is
        /// queued behind it, possibly through other threads or keys, which only a time limit can detect.
        /// </summary>
        public T Run<T>(Func<T, T> update, T current)
        {
            using var limit = new Timer(
                static ticket => ((Ticket)ticket!).ReleaseTurn(), this, MaxUpdateDuration, Timeout.InfiniteTimeSpan);
            return update(current);
        }

        public void Dispose()
        {
            ReleaseTurn();
            owner.Leave(queue);
        }

        private void ReleaseTurn()
        {
            if (Interlocked.Exchange(ref _hasTurn, 0) == 1)
            {
                queue.Turn.Release();
            }
        }
    }

    /// <summary>The calls on one key. The semaphore needs no disposal, because its wait handle is never used.</summary>
    internal sealed record KeyQueue(string Key, SemaphoreSlim Turn)
    {
        public int Calls { get; set; }

        public long LastPause { get; set; } = Stopwatch.GetTimestamp();
    }
}
