using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>
/// Serves reads on a server that is not the leader (dissertation 6.4). A read waits for the leader's read index, and then for
/// this server to apply it. A bounded-staleness read is served immediately if the local state is known to be fresh enough. A read
/// of the default consistency is served here only while that is quicker than forwarding it.
/// </summary>
internal sealed class FollowerReadHandler(
    NodeState state, NodeOutput output, StateMachineProxy machine, IServerHealth health, QueryDispatcher queries,
    RequestForwarder forwarder, long firstSequence)
{
    // What forwarding a read costs beyond its round trip, with room for the noise of a busy machine.
    private static readonly TimeSpan ForwardingOverhead = TimeSpan.FromMilliseconds(2);

    // Sequence numbers start at a random value, so that a read index response cannot be forged.
    private readonly FollowerReads<PendingRead> _reads = new(firstSequence);

    // The moving average of the time from the arrival of a read index until it is applied.
    private TimeSpan _applyDelay;
    private bool _hasDefaultReads;

    /// <summary>The number of waiting reads.</summary>
    public int Count => _reads.Count;

    private TimeSpan? Staleness => _reads.FreshAsOf is { } fresh ? state.Now - fresh : null;

    private bool HasLeader => state.Configuration.Contains(state.Leader.Id);

    private TimeSpan ForwardingTime => _reads.RoundTrip + ForwardingOverhead;

    public void OnReadIndexResponse(ReadIndexResponse response)
    {
        // A read index is that of an entry of the leader's term. No AppendEntries may have compared the logs yet.
        if (!_reads.IsIdle)
        {
            state.CheckAgainstCommitted(response.Index, response.Header.Term, response.Header.From);
        }

        _reads.OnResponse(response.Sequence, response.Index, state.Now);
    }

    /// <summary>Handles a read whose consistency level does not require the leader to serve it.</summary>
    public void OnRead(Read read)
    {
        if (health.NotServingReason is { } reason)
        {
            // Reject immediately: recovering the state has no time bound, and another server can serve the read.
            output.Reply(new Unavailable(reason));
            return;
        }

        if (health.BlockedReason is { } blocked)
        {
            output.Reply(new Unavailable(blocked));
            return;
        }

        switch (read.Consistency)
        {
            case ReadConsistency.Stale:
                queries.Serve(NewRead(read));
                break;
            case ReadConsistency.Bounded:
                OnBoundedRead(NewRead(read));
                break;
            default:
                AddOrRefuse(NewRead(read));
                break;
        }
    }

    /// <summary>
    /// Serves a read of the default consistency, which saves a round trip. Returns false if it must go to the leader, because
    /// this server may not serve it, or would delay it.
    /// </summary>
    public bool TryServeDefault(Read read)
    {
        // A client that has not asked for this would find the leader, send the read there too, and have it run twice.
        if (read.Consistency != ReadConsistency.Linearizable || !read.MayBeForwarded || !HasLeader || !state.IsVoter
            || !health.MayStandInForLeader)
        {
            return false;
        }

        var pending = NewRead(read);
        if (IsHeldUp(pending.Since))
        {
            return false;
        }

        if (_applyDelay > ForwardingTime)
        {
            // A request without reads shows when this server keeps up again.
            if (_reads.IsIdle)
            {
                _reads.ScheduleRequest();
            }

            return false;
        }

        _hasDefaultReads = true;
        Add(pending);
        return true;
    }

    /// <summary>Returns whether an unapplied read index or a running query is older than the time to forward a read.</summary>
    private bool IsHeldUp(TimeSpan now) =>
        now - _reads.Awaited?.Since > ForwardingTime || now - machine.Shared.Busy.QuerySince > ForwardingTime;

    /// <summary>
    /// Resolves the start index for a watcher that wants only future changes, using the leader's read index. The local
    /// applied and commit indexes may be far behind, for example just after startup. Starting from them would deliver old
    /// changes as new, or fail when an incoming snapshot compacts those changes.
    /// </summary>
    public void OnWatchFromNow(PendingRead read)
    {
        if (health.NotServingReason is { } reason)
        {
            output.Tell(read.Client, new Unavailable(reason));
        }
        else
        {
            AddOrRefuse(read);
        }
    }

    private PendingRead NewRead(Read read) => PendingRead.Of(read, output.Sender, state.Now, state.Settings.Reads);

    private void OnBoundedRead(PendingRead read)
    {
        var bound = read.MaxStaleness!.Value;
        if (queries.TryServeBounded(read, Staleness))
        {
            if (Staleness > bound / 2)
            {
                // Refresh the read index early, so that later reads do not have to wait.
                _reads.ScheduleRequest();
            }
        }
        else if (HasLeader)
        {
            Add(read);
        }
        else
        {
            output.Tell(read.Client, new TooStale(Staleness, bound));
        }
    }

    private void AddOrRefuse(PendingRead read)
    {
        if (HasLeader)
        {
            Add(read);
        }
        else
        {
            output.Tell(read.Client, new NotLeader(default, null));
        }
    }

    private void Add(PendingRead read)
    {
        if (!state.Settings.Admission.HasRoomForRead(_reads.Count, RequestRules.SizeOf(read.Query)))
        {
            output.Tell(read.Client, new Overloaded(_reads.Count, PendingRead.RetryAfter));
            return;
        }

        _reads.Add(read);
        if (!output.Timers.IsTimerActive(NodeTick.Reads))
        {
            output.Timers.StartPeriodicTimer(NodeTick.Reads, NodeTick.Reads, state.Settings.HeartbeatInterval);
        }
    }

    /// <summary>
    /// Sends one read index request for all waiting reads, and resends it if the request or its response appears to be lost.
    /// </summary>
    private void RequestReadIndexIfDue()
    {
        var now = state.Now;
        if (state.Leader.Id != state.Self && _reads.IsDue(now, state.Settings.HeartbeatTimeout / 2)
            && state.KnownLeader is { } leader)
        {
            output.Tell(leader, new RequestReadIndex(state.HeaderTo(leader.Id), _reads.RecordRequest(now)));
        }
        else if (_reads.GetTimerDelay(now) is { } delay)
        {
            output.EnsureTimer(NodeTick.ReadsDue, delay);
        }
    }

    /// <summary>Abandons the outstanding read index request, because the leader has changed or a connection was reset.</summary>
    public void OnRequestLost() => _reads.MarkRequestsLost();

    /// <summary>
    /// Serves the reads whose read index is applied, and requests a read index for the others. A server without a state rejects
    /// the waiting reads that it cannot forward.
    /// </summary>
    public void ProcessWaiting()
    {
        if (_reads.IsIdle)
        {
            return;
        }

        if (machine.UnavailableReason is { } reason)
        {
            ForwardDefaultReads();
            RefuseAll(new Unavailable(reason));
            return;
        }

        if (!machine.IsBlockedBySkip)
        {
            ServeApplied(machine.LastApplied);
        }

        if (_hasDefaultReads && _reads.Awaited is not null)
        {
            if (IsHeldUp(state.Now))
            {
                ForwardDefaultReads();
            }
            else
            {
                output.EnsureTimer(NodeTick.ReadsDue, ForwardingTime);
            }
        }

        RequestReadIndexIfDue();
    }

    private void ServeApplied(long lastApplied)
    {
        if (_reads.Awaited is not var (index, since) || index > lastApplied)
        {
            return;
        }

        // One long stall must not keep the reads away for long after it has ended.
        var delay = new TimeSpan(Math.Min((state.Now - since).Ticks, 4 * ForwardingTime.Ticks));
        _applyDelay += (delay - _applyDelay) / 8;
        if (_reads.TakeApplied(lastApplied) is { Count: > 0 } applied)
        {
            queries.Serve(applied, Staleness);
        }
    }

    private void ForwardDefaultReads()
    {
        if (!_hasDefaultReads || state.KnownLeader is not { } leader)
        {
            return;
        }

        _hasDefaultReads = false;
        foreach (var read in _reads.TakeWhere(static read => read.Origin?.Consistency == ReadConsistency.Linearizable))
        {
            forwarder.Forward(read.Origin!, read.Client, read.Since, leader);
            if (machine.Shared.Queries.IsCancelled(read.Origin!.Id))
            {
                forwarder.Cancel(read.Origin.Id);
            }
        }
    }

    /// <summary>
    /// Fails the reads whose deadline has passed. The tick also causes <c>Settle</c> to retry the read index request.
    /// </summary>
    public void OnTick()
    {
        var now = state.Now;
        foreach (var read in _reads.TakeWhere(read => read.Deadline <= now))
        {
            output.Tell(read.Client, new ReadTimedOut(now - read.Since));
        }

        if (_reads.Count == 0)
        {
            output.Timers.Cancel(NodeTick.Reads);
        }
    }

    /// <summary>
    /// Removes and returns all waiting reads, so that this server can serve them itself once it has become the leader.
    /// </summary>
    public IReadOnlyList<PendingRead> TakeAll() => _reads.TakeWhere(static _ => true);

    /// <summary>Rejects all waiting reads.</summary>
    public void RefuseAll(RaftFailure reason)
    {
        foreach (var read in TakeAll())
        {
            output.Tell(read.Client, reason);
        }
    }
}
