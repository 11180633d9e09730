using Akka.Event;
using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Streams on-disk state directly from the leader's state machine to a follower's, without an intermediate copy. The follower
/// requests the chunks, controls the rate and decides when to give up. It receives the leader's current state, which is at or
/// beyond the leader's checkpoint.
/// </summary>
internal sealed class StateFetcher(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, TimedCommands timedCommands,
    DurableState durable)
{
    // The leader may need minutes for one block, for example to copy a database. It may also hang, which a new attempt can cure.
    // So the wait for a block is limited, and each attempt that reaches the limit doubles it.
    private TimeSpan _blockTimeout = 6 * replica.Settings.Replication.SnapshotIdleTimeout;
    private Fetch? _fetch;

    public void OnReachCheckpoint(ReachCheckpoint request, bool isLoading)
    {
        var number = request.Checkpoint.Number;
        var content = request.Checkpoint.Content;
        EndFetch();
        if (state.Disk is not null && condition.Isolation is null && state.LastApplied < content.Index
            && marks.Current.IsDisputed)
        {
            // This replica has missed the end of the dispute. Isolation quarantines its side before that is replaced.
            replica.Control.Isolate(new StateIsolated("its state was disputed, and has fallen behind the log", 0));
        }

        if (state.Disk is null || isLoading || !durable.TryReachCommitBoundary())
        {
            replica.Node.Tell(
                new SnapshotFailed(number, state.Disk is null ? DurableState.NotDurable : "the state machine is busy"));
            return;
        }

        state.BindToGroup(content.Configuration.Identity);
        if (durable.ContainsEntry(content.Index, content.Term))
        {
            durable.Sync(request.Checkpoint);
            return;
        }

        if (replica.Space.TryBegin(replica.Clock.HighResMonotonicClock) is { } shortage)
        {
            replica.Node.Tell(new SnapshotFailed(number, shortage));
            return;
        }

        var mark = condition.InvalidReason is null ? ReadMark(state.Disk) : [];
        if (mark.Length > StateTransferRequest.MaxMarkBytes)
        {
            var reason =
                $"the state machine's mark is {mark.Length} bytes long; the limit is {StateTransferRequest.MaxMarkBytes}";
            replica.Node.Tell(new SnapshotFailed(number, reason));
            return;
        }

        var wanted = new StateTransferRequest(
            request.Header, replica.Random.NextInt64(), 0, IsRepeated: false, state.Lineage, mark)
        {
            AcceptsCompression = true,
        };
        var incoming = new IncomingState(bookmark => BeginRestore(durable.ReadBookmark(bookmark).Bookmark, content))
        {
            BeginUpload = bookmark => BeginUpload(durable.ReadBookmark(bookmark).Bookmark, content),
        };
        _fetch = new Fetch(request, wanted, incoming);
        condition.SetFetching(true);
        RequestChunks(_fetch);
    }

    private byte[] ReadMark(IDurableStateMachine disk)
    {
        try
        {
            return disk.Mark().ToArray();
        }
        catch (Exception exception) when (exception is not StateDamagedException)
        {
            replica.Log.Warning(
                exception, "{Server} failed to describe its state, and requests the leader's full state",
                replica.Settings.PersistenceId);
            return [];
        }
    }

    private IStateMachineRestore BeginRestore(Bookmark offered, SnapshotDescriptor checkpoint)
    {
        RequireAcceptable(offered, checkpoint);
        return state.BeginRestore();
    }

    // This replica may have begun the same upload. The file then gets the same bytes again, and stays valid if the fetch fails.
    private DurableUpload BeginUpload(Bookmark offered, SnapshotDescriptor checkpoint)
    {
        RequireAcceptable(offered, checkpoint);
        using var replacement = AppliedState.NewReplacement(replica, isDurable: true);
        replacement.ReadProgress(offered.Restore);
        return replacement is { Status: { } restore, OpenDurable: { } open }
            ? open(restore.RestoreId, default)
            : throw new InvalidDataException("the leader's state has an upload, but no restore in progress");
    }

    /// <summary>Throws if the leader's state belongs to another group, is too old, or has an unsupported version.</summary>
    private void RequireAcceptable(Bookmark offered, SnapshotDescriptor checkpoint)
    {
        if (FindProblem(offered, Math.Max(checkpoint.Index, state.Reported.Index)) is { } problem)
        {
            throw new InvalidDataException($"the leader's state {problem}");
        }
    }

    private string? FindProblem(Bookmark offered, long needed)
    {
        if (offered.Group != state.Group)
        {
            return $"belongs to group {offered.Group}, not to {state.Group}";
        }

        if (offered.Index < needed)
        {
            return $"ends with entry {offered.Index}, before entry {needed}";
        }

        if (offered.Level > replica.SupportedLevel)
        {
            return $"has level {offered.Level}, but this server supports only up to {replica.SupportedLevel}; upgrade RaftAkka";
        }

        if (offered.Version > state.SupportedVersion)
        {
            return $"has version {offered.Version}, but this server supports only up to {state.SupportedVersion}; upgrade this "
                + "server";
        }

        return null;
    }

    private void RequestChunks(Fetch fetch)
    {
        var wanted = fetch.Wanted with { Offset = fetch.State.Offset, IsRepeated = fetch.IdleTime > TimeSpan.Zero };
        fetch.Request.Leader.Tell(wanted, replica.Node);
        replica.Timers.StartSingleTimer(
            ReplicaTick.FetchTimeout, ReplicaTick.FetchTimeout, replica.Settings.Replication.ResponseTimeout);
    }

    public void OnFetchTimeout()
    {
        var fetch = _fetch!;
        var settings = replica.Settings.Replication;
        fetch.IdleTime += settings.ResponseTimeout;
        fetch.SilentTime += settings.ResponseTimeout;
        if (fetch.SilentTime >= settings.SnapshotIdleTimeout)
        {
            FailFetch($"the leader has sent no state data for {fetch.IdleTime}; check the leader's log for the cause");
            return;
        }

        if (fetch.IdleTime >= _blockTimeout)
        {
            _blockTimeout *= 2;
            FailFetch(
                $"the leader's snapshot has produced no block for {fetch.IdleTime}; the next attempt waits for {_blockTimeout}");
            return;
        }

        if (fetch.IdleTime == settings.SnapshotIdleTimeout)
        {
            replica.Log.Warning(
                "{Server} has waited {Time} for the next block of the leader's snapshot, and keeps waiting",
                replica.Settings.PersistenceId, fetch.IdleTime);
        }

        RequestChunks(fetch);
    }

    public void OnStateChunk(StateChunk chunk)
    {
        if (_fetch is not { } fetch || chunk.Stream != fetch.Wanted.Stream)
        {
            return;
        }

        fetch.SilentTime = TimeSpan.Zero;
        if (chunk.IsKeepAlive)
        {
            return;
        }

        if (replica.Space.FindShortage(fetch.State.Offset + chunk.Bytes.Length, replica.Clock.HighResMonotonicClock)
            is { } shortage)
        {
            replica.Node.Tell(new RepairBlocked(shortage));
            FailFetch(shortage);
            return;
        }

        try
        {
            if (!fetch.State.Accept(chunk))
            {
                return;
            }
        }
        catch (Exception exception) when (exception is not StateDamagedException)
        {
            // Accept also runs the application's restore code. Ending the fetch rolls that back.
            FailFetch(exception.Message);
            return;
        }

        if (!fetch.State.IsComplete)
        {
            fetch.IdleTime = TimeSpan.Zero;
            RequestChunks(fetch);
            return;
        }

        // The whole state has been received and verified. The commit may copy it at once, so the room must be there first.
        if (replica.Space.NeedsRoomOfQuarantine(fetch.State.Offset))
        {
            replica.Files.DeleteQuarantine();
            replica.Log.Warning(
                "{Server} deleted its quarantined state after it had received the leader's, to keep its disk reserve",
                replica.Settings.PersistenceId);
        }

        state.Disk!.Commit(fetch.State.Bookmark);
        condition.Trust();
        durable.ResumeFrom(fetch.State.Bookmark);
        marks.Save(marks.Current with { IsDisputed = false });
        durable.Sync(fetch.Request.Checkpoint);
        EndFetch();
    }

    public void FailFetch(string reason)
    {
        if (_fetch is { } fetch)
        {
            replica.Node.Tell(new SnapshotFailed(fetch.Request.Checkpoint.Number, reason));
            EndFetch();
        }
    }

    public void EndFetch()
    {
        if (_fetch is { } fetch)
        {
            _fetch = null;
            condition.SetFetching(false);
            replica.Timers.Cancel(ReplicaTick.FetchTimeout);
            fetch.State.Dispose();
            durable.ReopenIfRestoreFailed();
            timedCommands.Schedule();
            replica.Control.ApplyDeferred();
        }
    }

    public void Abort() => _fetch?.State.Dispose();

    /// <summary>One attempt to fetch the leader's state.</summary>
    private sealed record Fetch(ReachCheckpoint Request, StateTransferRequest Wanted, IncomingState State)
    {
        /// <summary>The time since the stream last made progress.</summary>
        public TimeSpan IdleTime { get; set; }

        /// <summary>The time since the leader last showed that the stream is open.</summary>
        public TimeSpan SilentTime { get; set; }
    }
}
