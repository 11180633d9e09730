namespace Raft.Actors.StateMachine.Watching;

/// <summary>
/// Serves <see cref="ReadChanges"/> requests from a server's change feed, at <c>/user/raft-{group}/changes</c>. Its only
/// state is the pending long polls, each of which times out. It therefore needs no remote death watch to clean up after a
/// client that has disconnected.
/// </summary>
internal sealed class ChangesActor(ChangeFeed feed, WatchSettings settings) : UntypedActor, IWithTimers
{
    /// <summary>The actor's name under the group's supervisor.</summary>
    public const string Name = "changes";

    // Small enough not to delay other messages on the connection, and far below Akka.Remote's maximum-frame-size.
    private const int MaxBytesPerResponse = 64 * 1024;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly LinkedList<PendingRead> _pendingReads = new();
    private readonly List<KeyChange> _batch = [];
    private bool _isSubscribed;
    private bool _isRequestingLogEnd;

    // A log often ends with entries that are no commands, and which the feed never sees. Asking for its end is a confirmed read,
    // so asking at every poll would cost an idle group a heartbeat round each time.
    private long _confirmedLogEnd;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ChangeFeed feed, WatchSettings settings) =>
        Akka.Actor.Props.Create(() => new ChangesActor(feed, settings));

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ReadChanges read:
                OnRead(read, hasLeader: true);
                break;
            case ReadWithoutLeader leaderless:
                OnRead(leaderless.Read, hasLeader: false);
                break;
            case MoreChanges:
                OnMoreChanges();
                break;
            case ChangesRead end:
                _isRequestingLogEnd = false;
                _confirmedLogEnd = end.Next;
                FailReadsBeyond(Math.Max(end.Next, feed.Last + 1));
                break;
            case RaftFailure:
                // The end of the log cannot be determined now. The next reader triggers another request.
                _isRequestingLogEnd = false;
                break;
            case ReadTimedOut timedOut:
                timedOut.Node.List?.Remove(timedOut.Node);
                Respond(timedOut.Node.Value, []);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Fails the pending reads, so that their clients retry on another server.</summary>
    protected override void PostStop()
    {
        foreach (var pending in _pendingReads)
        {
            pending.Client.Tell(new ShuttingDown(RaftOutcome.NotDone), Self);
        }
    }

    private void OnRead(ReadChanges read, bool hasLeader)
    {
        if (read.From <= 0)
        {
            Sender.Tell(new InvalidRequest($"{read.From} is not a valid log index"), Self);
            return;
        }

        var pending = new PendingRead(Sender, read) { From = read.From };
        if (TryRespond(pending, out var more))
        {
            return;
        }

        if (read.Wait <= TimeSpan.Zero)
        {
            Respond(pending, []);
        }
        else if (!hasLeader)
        {
            // Fail the read: an empty response would hide from the client that this server is cut off or removed and
            // receives no changes.
            Sender.Tell(new Unavailable("it has no leader, so it may be missing changes"), Self);
        }
        else if (_pendingReads.Count >= settings.MaxWaiting)
        {
            Sender.Tell(new Overloaded(_pendingReads.Count, RetryAfter), Self);
        }
        else
        {
            var node = _pendingReads.AddLast(pending);
            var wait = read.Wait < ReadChanges.MaxWait ? read.Wait : ReadChanges.MaxWait;
            Timers.StartSingleTimer(pending, new ReadTimedOut(node), wait);
            SubscribeToFeed(more);
            if (pending.From > Math.Max(feed.Last + 1, _confirmedLogEnd) && !_isRequestingLogEnd)
            {
                RequestLogEnd();
            }
        }
    }

    /// <summary>
    /// Asks the group for the index at which its log ends. The response applies only to reads that are already pending,
    /// because the log may have grown before a later read arrives.
    /// </summary>
    private void RequestLogEnd()
    {
        _isRequestingLogEnd = true;
        foreach (var pending in _pendingReads)
        {
            pending.PrecedesLogEndRequest = true;
        }

        Context.Parent.Tell(new ReadChanges(0, default));
    }

    /// <summary>
    /// Fails pending reads that start beyond the end of the group's log. Their index refers to a previous log: the group was
    /// lost and bootstrapped again, so they would miss every change until the new log reaches that index. A server that
    /// merely lags behind the leader does not cause this.
    /// </summary>
    private void FailReadsBeyond(long end)
    {
        for (var node = _pendingReads.First; node is not null;)
        {
            var next = node.Next;
            if (node.Value.PrecedesLogEndRequest && node.Value.From > end)
            {
                Timers.Cancel(node.Value);
                _pendingReads.Remove(node);
                node.Value.Client.Tell(new ChangesCompacted(feed.Last), Self);
            }

            node = next;
        }

        if (_pendingReads.Any(pending => pending.From > end))
        {
            RequestLogEnd();
        }
    }

    private void OnMoreChanges()
    {
        _isSubscribed = false;
        for (var node = _pendingReads.First; node is not null;)
        {
            var next = node.Next;
            if (TryRespond(node.Value, out var more))
            {
                Timers.Cancel(node.Value);
                _pendingReads.Remove(node);
            }
            else
            {
                // Subscribing to the first task is enough, because it is also the first to complete.
                SubscribeToFeed(more);
            }

            node = next;
        }
    }

    private bool TryRespond(PendingRead pending, out Task more)
    {
        _batch.Clear();
        do
        {
            var prefix = pending.Request.Prefix.Span;
            var state = feed.Take(pending.From, prefix, MaxBytesPerResponse, _batch, out more, out var next);

            // A feed learns its group before its first change, so this is checked after the changes have been taken.
            if (pending.Request.RefusalBy(feed.Group) is { } refusal)
            {
                pending.Client.Tell(refusal, Self);
                return true;
            }

            if (state == FeedState.Compacted)
            {
                pending.Client.Tell(new ChangesCompacted(feed.CompactedIndex), Self);
                return true;
            }

            pending.From = next;
        }
        while (_batch.Count == 0 && more.IsCompleted);

        if (_batch.Count > 0)
        {
            Respond(pending, [.. _batch]);
        }

        return _batch.Count > 0;
    }

    private void Respond(PendingRead pending, ImmutableArray<KeyChange> changes) =>
        pending.Client.Tell(new ChangesRead(pending.From, changes) { Source = new ChangeSource(feed.Group) }, Self);

    /// <summary>
    /// Subscribes once to the feed, so that this actor receives <see cref="MoreChanges"/> when the feed grows.
    /// </summary>
    private void SubscribeToFeed(Task more)
    {
        if (!_isSubscribed)
        {
            _isSubscribed = true;
            var self = Self;
            feed.WhenMore(more, () => self.Tell(MoreChanges.Instance, ActorRefs.NoSender));
        }
    }

    private sealed class PendingRead(IActorRef client, ReadChanges request)
    {
        public IActorRef Client => client;

        public ReadChanges Request => request;

        public long From { get; set; }

        public bool PrecedesLogEndRequest { get; set; }
    }

    private sealed record MoreChanges
    {
        public static readonly MoreChanges Instance = new();
    }

    private sealed record ReadTimedOut(LinkedListNode<PendingRead> Node);
}

/// <summary>A request for changes that arrived while the server had no known leader.</summary>
internal sealed record ReadWithoutLeader(ReadChanges Read) : INoSerializationVerificationNeeded;
