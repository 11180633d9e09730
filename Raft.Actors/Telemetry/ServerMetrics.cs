using System.Diagnostics;

namespace Raft.Actors.Telemetry;

/// <summary>
/// One server's reports to the <see cref="Instruments"/>, through all lives of its node. Its actors write here what gauges show,
/// and gauges read it from other threads: nobody is asked. Durations are of the scheduler's clock, as all of the node's time is.
/// Of a commit, a write and a batch the time is taken at once, but it is recorded when nobody waits any more: the recording takes
/// microseconds where caches are cold, and a single client would feel them in each process that its command goes through.
/// </summary>
/// <param name="group">The server's group.</param>
/// <param name="server">The server.</param>
internal sealed class ServerMetrics(string group, ServerId server)
{
    private const string ElectionWon = "won";
    private const string ElectionLost = "lost";

    // The reasons that Refused gives.
    private static readonly string[] Reasons = ["overloaded", "timeout", "leader_changes", "invalid", "unavailable"];

    private readonly KeyValuePair<string, object?>[] _tags = [new("group", group), new("server", server.Value)];
    private ITimeProvider? _clock;
    private Func<int>? _mailboxLength;
    private (ServerId Id, long Term) _lastLeader;
    private TimeSpan _snapshotBegunAt;
    private FollowersSeen _followers = new(0, []);

    // Of the message that the node handles.
    private (TimeSpan Took, int Count)? _committed;
    private (TimeSpan Took, int Entries)? _written;

    /// <summary>The state that observers of the server are told, which outlives the node.</summary>
    public ObservedState State { get; private set; } = ObservedState.Unknown(group, server);

    public bool IsLeader => State.Role == RaftRole.Leader;

    /// <summary>The voters that answer this server, which leads, and itself if it votes.</summary>
    public int ReachableVoters => State.Configuration.Voters.Count(voter => !State.Silent.Contains(voter));

    /// <summary>The last entry that is known to be committed.</summary>
    public long CommitIndex { get; private set; }

    /// <summary>The last entry that is applied.</summary>
    public long LastApplied { get; set; }

    /// <summary>Proposals that were taken in and are not applied yet.</summary>
    public int ProposalsPending { get; set; }

    /// <summary>Messages that wait for the node.</summary>
    public int MailboxLength => _mailboxLength?.Invoke() ?? 0;

    /// <summary>The newest snapshot, and since when it is known; null where there is none.</summary>
    public SnapshotSeen? Snapshot { get; private set; }

    /// <summary>The last consistency check, and any damage or divergence.</summary>
    public IntegrityStatus Integrity { get; private set; } = new();

    /// <summary>How far the followers are, if this server leads.</summary>
    public ImmutableArray<FollowerSeen> Followers =>
        _followers is var seen && IsLeader && seen.Term == State.Term ? seen.All : [];

    /// <summary>Whether anybody wants to know of followers.</summary>
    public static bool AreFollowersWatched => Instruments.FollowerLag.Enabled || Instruments.LastContact.Enabled;

    private TimeSpan Now => _clock?.HighResMonotonicClock ?? TimeSpan.Zero;

    /// <summary>
    /// The server runs. A listener that is there by now sees each counter at zero, and so also the first event.
    /// </summary>
    /// <param name="clock">The scheduler.</param>
    /// <param name="hasGauges">Whether gauges tell of it until <see cref="End"/>.</param>
    public void Begin(ITimeProvider clock, bool hasGauges)
    {
        _clock = clock;
        foreach (var counter in Instruments.Counters)
        {
            counter.Add(0, _tags);
        }

        Instruments.Elections.Add(0, TagsWith("result", ElectionWon));
        Instruments.Elections.Add(0, TagsWith("result", ElectionLost));
        Array.ForEach(Reasons, reason => Instruments.ProposalsRefused.Add(0, TagsWith("reason", reason)));
        if (hasGauges)
        {
            MeasuredServers.Add(this);
        }
    }

    /// <summary>The server has stopped.</summary>
    public void End() => MeasuredServers.Remove(this);

    /// <summary>The server's tags, with one of the value's own.</summary>
    public TagList TagsWith(string? name = null, object? value = null)
    {
        var tags = new TagList(_tags);
        if (name is not null)
        {
            tags.Add(name, value);
        }

        return tags;
    }

    /// <summary>The time since then; null where there is no such time.</summary>
    public double? AgeOf(TimeSpan? time) => time is { } known ? Math.Max(0, (Now - known).TotalSeconds) : null;

    /// <summary>Something happened that observers are told of.</summary>
    /// <param name="what">The event.</param>
    /// <param name="state">The state after it.</param>
    public void Note(RaftObservation what, ObservedState state)
    {
        var before = State;
        State = state;
        if (!state.LeaderId.IsNone && _lastLeader != (state.LeaderId, state.Term))
        {
            _lastLeader = (state.LeaderId, state.Term);
            Instruments.LeaderChanges.Add(1, _tags);
        }

        if (before.Role == RaftRole.Candidate && (state.Role != RaftRole.Candidate || state.Term != before.Term))
        {
            Instruments.Elections.Add(1, TagsWith("result", state.Role == RaftRole.Leader ? ElectionWon : ElectionLost));
        }

        if (what is SnapshotProgress progress)
        {
            Note(progress);
        }
    }

    /// <summary>The node failed, and another life of it begins.</summary>
    public void NodeRestarts() => Instruments.NodeRestarts.Add(1, _tags);

    /// <summary>Counts a repair of the state.</summary>
    public void Repaired() => Instruments.Repairs.Add(1, _tags);

    /// <summary>Shows the integrity status in the gauges.</summary>
    public void Show(IntegrityStatus integrity) => Integrity = integrity;

    /// <summary>The node has another mailbox.</summary>
    public void Measure(Func<int> mailboxLength) => _mailboxLength = mailboxLength;

    /// <summary>A snapshot is the newest one now.</summary>
    public void HasSnapshot(long bytes) => Snapshot = new SnapshotSeen(bytes, Now);

    /// <summary>How far the followers are in a term of this leader.</summary>
    public void Show(long term, ImmutableArray<FollowerSeen> followers) => _followers = new FollowersSeen(term, followers);

    /// <summary>Proposals are committed.</summary>
    /// <param name="count">How many.</param>
    /// <param name="since">When the oldest of them was appended.</param>
    public void Committed(int count, TimeSpan since)
    {
        var took = Now - since;
        _committed = _committed is { } before
            ? (took > before.Took ? took : before.Took, before.Count + count)
            : (took, count);
    }

    /// <summary>Proposals are refused: they are certainly not applied.</summary>
    public void Refused(RaftFailure reason, int count = 1)
    {
        if (count > 0 && Instruments.ProposalsRefused.Enabled)
        {
            Instruments.ProposalsRefused.Add(count, TagsWith("reason", InWord(reason)));
        }
    }

    /// <summary>Nobody knows whether proposals will be applied.</summary>
    public void Lost(int count)
    {
        if (count > 0)
        {
            Instruments.ProposalsLost.Add(count, _tags);
        }
    }

    /// <summary>A write to the journal is durable.</summary>
    /// <param name="since">When it began.</param>
    /// <param name="entries">How many log entries it had.</param>
    public void Wrote(TimeSpan since, int entries) => _written = (Now - since, entries);

    /// <summary>The node has handled a message, and has sent all that follows from it.</summary>
    /// <param name="commitIndex">Its commit index.</param>
    public void Handled(long commitIndex)
    {
        CommitIndex = commitIndex;
        if (_committed is { } commit)
        {
            _committed = null;
            Instruments.ProposalsCommitted.Add(commit.Count, _tags);
            Instruments.CommitDuration.Record(commit.Took.TotalSeconds, _tags);
        }

        if (_written is { } write)
        {
            _written = null;
            Instruments.JournalWriteDuration.Record(write.Took.TotalSeconds, _tags);
            if (write.Entries > 0)
            {
                Instruments.JournalWriteBatch.Record(write.Entries, _tags);
            }
        }
    }

    /// <summary>The state machine begins a batch.</summary>
    /// <returns>The time; null where nobody listens.</returns>
    public TimeSpan? BeginApply() => Instruments.ApplyDuration.Enabled ? Now : null;

    /// <summary>The state machine has applied a batch.</summary>
    /// <param name="begunAt">The value that <see cref="BeginApply"/> gave.</param>
    /// <returns>How long it took; null where nobody listens.</returns>
    public TimeSpan? EndApply(TimeSpan? begunAt) => begunAt is { } since ? Now - since : null;

    /// <summary>The clients of a batch have their answers.</summary>
    /// <param name="took">The value that <see cref="EndApply"/> gave.</param>
    /// <param name="commands">How many commands it had.</param>
    public void Applied(TimeSpan? took, int commands)
    {
        if (commands > 0 && took is { } duration)
        {
            Instruments.ApplyDuration.Record(duration.TotalSeconds, _tags);
            Instruments.ApplyBatch.Record(commands, _tags);
        }
    }

    /// <summary>A follower has answered a heartbeat.</summary>
    /// <param name="follower">The follower.</param>
    /// <param name="sentAt">When the heartbeat was sent.</param>
    public void Answered(ServerId follower, TimeSpan sentAt)
    {
        if (Instruments.RoundTrip.Enabled)
        {
            Instruments.RoundTrip.Record((Now - sentAt).TotalSeconds, TagsWith("peer", follower.Value));
        }
    }

    /// <summary>A step of a command on its way is over: shows it as a span, if the command is followed.</summary>
    /// <param name="step">The span's name.</param>
    /// <param name="cause">The <c>traceparent</c> that came with the command; null: it is not followed.</param>
    /// <param name="since">When the step began.</param>
    /// <returns>When the next step begins, if the command is followed.</returns>
    public TimeSpan Trace(string step, string? cause, TimeSpan since)
    {
        if (cause is not null && Traces.Source.HasListeners()
            && ActivityContext.TryParse(cause, traceState: null, isRemote: true, out var parent))
        {
            var end = _clock!.Now;
            var now = Now;
            using var span = Traces.Source.StartActivity(
                step, ActivityKind.Internal, parent, _tags, startTime: end - (now - since));
            span?.SetEndTime(end.UtcDateTime);
            return now;
        }

        return since;
    }

    private static string InWord(RaftFailure reason) => reason switch
    {
        Overloaded => "overloaded",
        EnqueueTimedOut => "timeout",
        NotLeader or LeadershipTransferInProgress => "leader_changes",
        TooLarge or InvalidRequest => "invalid",
        _ => "unavailable",
    };

    private void Note(SnapshotProgress progress)
    {
        switch (progress.Activity)
        {
            case SnapshotActivity.Taking or SnapshotActivity.Receiving when progress.BytesDone == 0:
                _snapshotBegunAt = Now;
                break;
            case SnapshotActivity.Taken or SnapshotActivity.Installed when Instruments.SnapshotDuration.Enabled:
                var activity = progress.Activity == SnapshotActivity.Taken ? "take" : "install";
                Instruments.SnapshotDuration.Record((Now - _snapshotBegunAt).TotalSeconds, TagsWith("activity", activity));
                break;
            case SnapshotActivity.Failed:
                Instruments.SnapshotFailures.Add(1, _tags);
                break;
        }
    }

    private sealed record FollowersSeen(long Term, ImmutableArray<FollowerSeen> All);
}

/// <summary>How far a follower is, as its leader knew when it last looked.</summary>
/// <param name="Id">The follower.</param>
/// <param name="Lag">How many of the leader's entries it does not hold durably yet.</param>
/// <param name="LastContact">When the latest heartbeat was sent that it has answered; null while it rests.</param>
internal readonly record struct FollowerSeen(ServerId Id, long Lag, TimeSpan? LastContact);

/// <summary>A server's newest snapshot.</summary>
/// <param name="Bytes">Its size.</param>
/// <param name="At">Since when it is known.</param>
internal sealed record SnapshotSeen(long Bytes, TimeSpan At);
