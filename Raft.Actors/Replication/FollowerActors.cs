namespace Raft.Actors.Replication;

/// <summary>The leader's replicator actor, heartbeat actor and bookkeeping for one follower.</summary>
internal sealed class FollowerActors(Server server, IActorRef replicator, IActorRef heartbeat)
{
    public Server Server { get; set; } = server;

    public IActorRef Replicator { get; } = replicator;

    public IActorRef Heartbeat { get; } = heartbeat;

    /// <summary>The snapshot transfer to the follower; null if none is in progress.</summary>
    public Transfer? Transfer { get; set; }

    /// <summary>
    /// The index from which the follower catches up after a snapshot transfer, using entries that would otherwise be
    /// compacted. Null once it has those entries.
    /// </summary>
    public long? CatchUpFrom { get; set; }

    /// <summary>The index after which entries are retained for this follower; null if none are.</summary>
    public long? RetainEntriesAfter => Transfer?.Snapshot.Index ?? CatchUpFrom;

    /// <summary>The transfer progress that was last published to observers.</summary>
    public SnapshotTransfer? PublishedTransfer { get; set; }

    /// <summary>The earliest time at which a failed transfer may be retried.</summary>
    public TimeSpan NoTransferBefore { get; set; }

    /// <summary>The journal identity in the follower's last heartbeat response; none before the first response.</summary>
    public JournalIdentity Journal { get; private set; }

    /// <summary>Whether the follower was last refused a snapshot because its state is one side of a dispute.</summary>
    public bool IsSnapshotWithheld { get; set; }

    /// <summary>The follower's journal identity from heartbeats or, failing that, from replication.</summary>
    public JournalIdentity KnownJournal => Journal.IsNone ? Progress?.Journal ?? default : Journal;

    /// <summary>The capabilities that the follower announced in this term; null if it has announced none.</summary>
    public Capabilities? Capabilities { get; private set; }

    /// <summary>
    /// The reason why the follower cannot serve clients, from its last heartbeat response; null if it reported none.
    /// </summary>
    public string? NotServing { get; private set; }

    /// <summary>
    /// The send time of the last acknowledged heartbeat. The status that the follower reported is at least this recent.
    /// </summary>
    public TimeSpan? AcknowledgedSentAt { get; private set; }

    /// <summary>
    /// The progress of the follower's state machine, from its last heartbeat response; null if not reported.
    /// </summary>
    public StateReport? State { get; private set; }

    /// <summary>
    /// How long the follower needs for its work. Its command time does not expire during this term, or commands that are slow on
    /// all servers would cause another leadership transfer each time.
    /// </summary>
    public Pace Pace { get; private set; }

    /// <summary>The last <see cref="CommitIndexWanted"/> that the replicator was notified of.</summary>
    public long WantedCommitIndex { get; set; }

    /// <summary>The write time that the replicator was last notified of.</summary>
    public TimeSpan NotifiedWriteTime { get; set; }

    /// <summary>The follower's integrity report, as of <see cref="State"/>; null if it has sent none.</summary>
    public ReplicaReport? Report { get; private set; }

    /// <summary>The follower's disk space if it last reported that it is down to its reserve; otherwise null.</summary>
    public DiskSpace? LowDisk { get; private set; }

    /// <summary>Whether the replicator was told to send no entries, because of <see cref="LowDisk"/>.</summary>
    public bool IsPaused { get; set; }

    /// <summary>
    /// The arrival time of the last heartbeat response, regardless of journal identity; null before the first.
    /// </summary>
    public TimeSpan? LastResponseAt { get; private set; }

    /// <summary>Since when the follower has been a healthy voter at each of the leader's ticks; null if it is not.</summary>
    public TimeSpan? HealthySince { get; set; }

    /// <summary>The replicator's latest progress report.</summary>
    public FollowerProgress? Progress { get; set; }

    /// <summary>
    /// Whether the follower has lost entries that it had acknowledged, and has not yet been demoted for that.
    /// </summary>
    public bool HasLostEntries { get; set; }

    /// <summary>Records the status that the follower reported in a heartbeat response.</summary>
    public void OnHeartbeatAcknowledged(HeartbeatAcknowledged acknowledged, TimeSpan now)
    {
        Journal = acknowledged.Header.Journal;
        LastResponseAt = now;
        AcknowledgedSentAt = acknowledged.SentAt;
        Capabilities = acknowledged.Capabilities;
        NotServing = acknowledged.NotServing;
        State = acknowledged.State;
        var reported = State?.Pace ?? default;
        Pace = reported.Command > TimeSpan.Zero ? reported : Pace with { Write = reported.Write };
        Report = acknowledged.Report;
        LowDisk = acknowledged.LowDisk;
    }

    /// <summary>For a removed server, the index of the configuration that removed it.</summary>
    public long RemovedAt { get; set; }

    /// <summary>For a server whose removal is committed, the deadline for informing it of the removal.</summary>
    public TimeSpan? RemovalDeadline { get; set; }
}

/// <summary>A snapshot transfer to a follower.</summary>
/// <param name="Sender">The actor that sends the snapshot.</param>
/// <param name="Snapshot">The snapshot, which is retained until the transfer ends.</param>
/// <param name="Progress">The transfer's progress.</param>
internal sealed record Transfer(IActorRef Sender, StoredSnapshot Snapshot, SnapshotTransfer Progress);
