namespace Raft;

/// <summary>The outcome of a read from a <see cref="ChangeFeed"/>.</summary>
internal enum FeedState
{
    /// <summary>The read succeeded. It may have returned no changes, if there are none yet.</summary>
    Current,

    /// <summary>The requested changes were compacted, or this server never saw them because it restored a snapshot.</summary>
    Compacted,
}

/// <summary>
/// A bounded, ordered and gap-free history of a server's committed key changes, which serves watchers like etcd's watch.
/// </summary>
/// <param name="maxBytes">The maximum size of the history, in bytes. Pass the value of <c>raft.watch.max-bytes</c>.</param>
/// <remarks>
/// All watchers share the history. A watcher holds only its position, so a slow watcher uses no extra memory. If it falls
/// behind the history, it is notified that its changes were compacted.
/// <para>A low-level state machine reports its changes by calling <see cref="Applied(in Command, ReadOnlySpan{KeyChange})"/>. The
/// library reports restores itself. The class is thread-safe for one writer, the state machine, and any number of readers.</para>
/// <para>Create one feed per server, outside the state machine factory. The feed outlives node restarts and ignores replayed
/// commands. Pass it to <c>StartRaft</c>, which uses it to serve <see cref="ReadChanges"/>.</para>
/// </remarks>
public sealed class ChangeFeed(long maxBytes)
{
    private const int MaxChangesPerRead = 100;
    private const int MaxScannedPerRead = 10_000;

    private readonly Lock _lock = new();
    private readonly List<KeyChange> _changes = [];
    private int _first;
    private long _bytes;
    private long _compactedIndex;
    private long _last;

    // The revision at which the state was new and empty; 0 unless this feed has seen that.
    private long _origin;
    private TaskCompletionSource _more = CreateCompletionSource();
    private Action? _onMore;

    /// <summary>The highest revision whose changes are no longer available. All later changes are retained.</summary>
    public long CompactedIndex
    {
        get
        {
            lock (_lock)
            {
                return _compactedIndex;
            }
        }
    }

    /// <summary>The index of the last command or restore that was reported to the feed.</summary>
    public long Last
    {
        get
        {
            lock (_lock)
            {
                return _last;
            }
        }
    }

    /// <summary>The identity of the group whose changes the feed holds. It is set before the first command is applied.</summary>
    internal GroupIdentity Group
    {
        get
        {
            lock (_lock)
            {
                return field;
            }
        }

        set
        {
            lock (_lock)
            {
                field = value;
            }
        }
    }

    /// <summary>Records an applied command. A command at or below <see cref="Last"/> is a replay, and is ignored.</summary>
    /// <param name="command">The command. Its changes get its <see cref="Command.Revision"/> as their index.</param>
    /// <param name="changes">
    /// The changes, if any. A watcher receives them in one response, so together they must fit into an Akka.Remote frame.
    /// Their bytes are copied.
    /// </param>
    public void Applied(in Command command, params ReadOnlySpan<KeyChange> changes) =>
        AppliedTogether(command.Revision, Array.ConvertAll(changes.ToArray(), static change => change.Copy()));

    internal void Applied(long index, KeyChange? change) => AppliedTogether(index, change is null ? [] : [change]);

    internal void AppliedTogether(long index, ReadOnlySpan<KeyChange> changes)
    {
        lock (_lock)
        {
            if (index <= _last)
            {
                // A restarted state machine is replaying the log.
                return;
            }

            _last = index;
            if (changes.IsEmpty)
            {
                return;
            }

            foreach (var change in changes)
            {
                _changes.Add(change.Index == index ? change : change with { Index = index });
                _bytes += change.Size;
            }

            while (_bytes > maxBytes && _first < _changes.Count)
            {
                EvictOldest();
            }

            Wake();
        }
    }

    /// <summary>
    /// Records that the state was replaced by a snapshot. If the index is above <see cref="Last"/>, the feed has missed
    /// changes and discards its history.
    /// </summary>
    /// <param name="index">The revision of the restored state.</param>
    internal void Restored(long index)
    {
        lock (_lock)
        {
            if (index <= _last)
            {
                return;
            }

            _changes.Clear();
            _first = 0;
            _bytes = 0;
            _last = index;
            _compactedIndex = index;
            Wake();
        }
    }

    /// <summary>Records the start of an epoch. Earlier revisions belong to another history.</summary>
    internal void StartEpoch(Epoch epoch)
    {
        lock (_lock)
        {
            if (epoch.Cause == EpochCause.Bootstrap)
            {
                _origin = epoch.Revision;
            }

            Restored(epoch.Revision);
        }
    }

    /// <summary>Returns whether a watcher that continues at a revision would miss changes.</summary>
    internal bool IsCompacted(long from)
    {
        lock (_lock)
        {
            // A watcher at revision 1 has seen only the empty state, with which every group starts.
            var readsWholeHistory = from == 1 && _compactedIndex == _origin;
            return from <= _compactedIndex && !readsWholeHistory;
        }
    }

    /// <summary>
    /// Reads a bounded batch of changes, starting at an index. The changes of one command are never split across batches.
    /// </summary>
    /// <param name="from">The lowest revision to read.</param>
    /// <param name="prefix">The prefix of the keys to include.</param>
    /// <param name="maxBytes">
    /// The size limit of the batch, in bytes. A command whose changes exceed it is returned in a batch of its own.
    /// </param>
    /// <param name="taken">The list to which the changes are appended.</param>
    /// <param name="more">
    /// A task that completes when there may be changes at or after <paramref name="next"/>, or when the history was
    /// discarded.
    /// </param>
    /// <param name="next">The index at which to continue reading.</param>
    /// <returns>
    /// <see cref="FeedState.Compacted"/> if <paramref name="from"/> is no longer in the history; otherwise
    /// <see cref="FeedState.Current"/>.
    /// </returns>
    internal FeedState Take(
        long from, ReadOnlySpan<byte> prefix, int maxBytes, List<KeyChange> taken, out Task more, out long next)
    {
        lock (_lock)
        {
            more = _more.Task;
            next = from;
            if (IsCompacted(from))
            {
                return FeedState.Compacted;
            }

            var first = Find(from);
            var bytes = 0;
            for (var position = first; position < _changes.Count;)
            {
                var index = _changes[position].Index;
                var before = taken.Count;
                var scanned = position - first;
                for (; position < _changes.Count && _changes[position].Index == index; position++)
                {
                    if (_changes[position].Key.Span.StartsWith(prefix))
                    {
                        taken.Add(_changes[position]);
                        bytes += _changes[position].Size;
                    }
                }

                if (scanned >= MaxScannedPerRead || before >= MaxChangesPerRead
                    || (before > 0 && taken.Count > before && bytes > maxBytes))
                {
                    taken.RemoveRange(before, taken.Count - before);
                    more = Task.CompletedTask;
                    return FeedState.Current;
                }

                next = index + 1;
            }

            next = Math.Max(next, _last + 1);
            return FeedState.Current;
        }
    }

    /// <summary>
    /// Runs a callback once, on the writer's thread, when a task returned by <see cref="Take"/> completes. A task
    /// continuation would run on the thread pool, which the deterministic simulation does not have.
    /// </summary>
    internal void WhenMore(Task more, Action callback)
    {
        lock (_lock)
        {
            if (!more.IsCompleted)
            {
                _onMore += callback;
                return;
            }
        }

        callback();
    }

    private static TaskCompletionSource CreateCompletionSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int Find(long from)
    {
        var low = _first;
        var high = _changes.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _changes[middle].Index < from ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private void EvictOldest()
    {
        _bytes -= _changes[_first].Size;
        _compactedIndex = _changes[_first].Index;
        _changes[_first++] = null!;
        if (_first > 1024 && _first > _changes.Count / 2)
        {
            _changes.RemoveRange(0, _first);
            _first = 0;
        }
    }

    private void Wake()
    {
        var waiters = _more;
        var callbacks = _onMore;
        _more = CreateCompletionSource();
        _onMore = null;
        waiters.SetResult();
        callbacks?.Invoke();
    }
}
