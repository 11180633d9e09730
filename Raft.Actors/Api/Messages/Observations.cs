namespace Raft.Messages;

/// <summary>The kinds of events that an observer subscribes to with <see cref="Observe"/>.</summary>
[Flags]
public enum ObservationKinds
{
    /// <summary>No events. The observer receives only the initial <see cref="ObservedState"/>.</summary>
    None = 0,

    /// <summary>Role and term changes (<see cref="RoleChanged"/>).</summary>
    Roles = 1,

    /// <summary>Leader changes (<see cref="LeaderChanged"/>).</summary>
    Leaders = 2,

    /// <summary>Configuration changes (<see cref="MembershipChanged"/>).</summary>
    Membership = 4,

    /// <summary>
    /// Changes in a follower's reachability (<see cref="HeartbeatFailed"/> and <see cref="HeartbeatResumed"/>).
    /// </summary>
    Heartbeats = 8,

    /// <summary>Snapshot activity (<see cref="SnapshotProgress"/>).</summary>
    Snapshots = 16,

    /// <summary>All kinds of events.</summary>
    All = Roles | Leaders | Membership | Heartbeats | Snapshots,
}

/// <summary>
/// Subscribes a local actor to this server's events (hashicorp/raft's <c>RegisterObserver</c>). Send it to
/// <c>/user/raft-{group}</c>.
/// </summary>
/// <param name="Observer">The actor that receives the events. It must belong to this actor system.</param>
/// <param name="Kinds">The kinds of events to receive. The default is <see cref="ObservationKinds.All"/>.</param>
/// <remarks>
/// The observer first receives <see cref="ObservedState"/>, or <see cref="ObservationRefused"/> if the subscription fails. It
/// then receives every <see cref="RaftObservation"/> of the requested kinds, across node restarts, until it terminates or
/// sends <see cref="StopObserving"/>. Subscribing again replaces the kinds and resends the current state.
/// <para>Observers must be local, because a remote one would have to be watched across network partitions. Every process has
/// its own server or client to query.</para>
/// <para>A change that is undone while the node handles a single message is not reported. The rate of events does not depend on
/// the rate of commands.</para>
/// </remarks>
public sealed record Observe(IActorRef Observer, ObservationKinds Kinds = ObservationKinds.All)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Unsubscribes an observer. There is no response, and earlier events may still be in the observer's mailbox.
/// </summary>
/// <param name="Observer">The actor to unsubscribe.</param>
public sealed record StopObserving(IActorRef Observer) : INoSerializationVerificationNeeded;

/// <summary>
/// The response to a rejected <see cref="Observe"/>: the observer is in another process, or the limit of 64 observers has
/// been reached.
/// </summary>
/// <param name="Reason">The reason for the rejection.</param>
public sealed record ObservationRefused(string Reason) : INoSerializationVerificationNeeded;

/// <summary>
/// The base type of events sent to observers. An event is published when the node changes its state, which may be before the
/// change is durable.
/// </summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The server on which the event occurred.</param>
public abstract record RaftObservation(string Group, ServerId ServerId) : INoSerializationVerificationNeeded
{
    /// <summary>The kind of this event; <see cref="ObservationKinds.None"/> for <see cref="ObservedState"/>.</summary>
    public abstract ObservationKinds Kind { get; }
}

/// <summary>Published when the server's role or term changes.</summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The server on which the event occurred.</param>
/// <param name="Role">
/// The new role. It is also <see cref="RaftRole.Recovering"/> while the node waits to be restarted.
/// </param>
/// <param name="Term">The server's current term.</param>
public sealed record RoleChanged(string Group, ServerId ServerId, RaftRole Role, long Term) : RaftObservation(Group, ServerId)
{
    /// <inheritdoc />
    public override ObservationKinds Kind => ObservationKinds.Roles;
}

/// <summary>Published when the server learns of a new leader or no longer has one.</summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The server on which the event occurred.</param>
/// <param name="Term">The server's current term.</param>
/// <param name="LeaderId">The leader's ID, or the default value if no leader is known.</param>
/// <param name="LeaderAddress">The leader's address, or <see langword="null"/> if it is unknown.</param>
public sealed record LeaderChanged(string Group, ServerId ServerId, long Term, ServerId LeaderId, string? LeaderAddress)
    : RaftObservation(Group, ServerId)
{
    /// <inheritdoc />
    public override ObservationKinds Kind => ObservationKinds.Leaders;
}

/// <summary>
/// Published when the server's active configuration changes, because a configuration entry was appended or truncated, and
/// when the server learns that the active configuration is committed (dissertation 4).
/// </summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The server on which the event occurred.</param>
/// <param name="Index">The log index of the configuration entry.</param>
/// <param name="Configuration">The active configuration.</param>
/// <param name="IsCommitted">Whether the configuration is known to be committed.</param>
public sealed record MembershipChanged(string Group, ServerId ServerId, long Index, Configuration Configuration, bool IsCommitted)
    : RaftObservation(Group, ServerId)
{
    /// <inheritdoc />
    public override ObservationKinds Kind => ObservationKinds.Membership;
}

/// <summary>
/// Published by a leader when a follower has not responded within the heartbeat timeout. It is not repeated until the
/// follower has responded again.
/// </summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The leader.</param>
/// <param name="Follower">The unresponsive follower.</param>
/// <param name="SilentFor">The time since the follower's last response, or since this leader started sending to it.</param>
public sealed record HeartbeatFailed(string Group, ServerId ServerId, ServerId Follower, TimeSpan SilentFor)
    : RaftObservation(Group, ServerId)
{
    /// <inheritdoc />
    public override ObservationKinds Kind => ObservationKinds.Heartbeats;
}

/// <summary>
/// Published by a leader when a follower responds again after <see cref="HeartbeatFailed"/>. When the leader steps down, its
/// earlier failure events no longer apply.
/// </summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The leader.</param>
/// <param name="Follower">The follower that is reachable again.</param>
public sealed record HeartbeatResumed(string Group, ServerId ServerId, ServerId Follower) : RaftObservation(Group, ServerId)
{
    /// <inheritdoc />
    public override ObservationKinds Kind => ObservationKinds.Heartbeats;
}

/// <summary>The stage of a snapshot operation, as reported by <see cref="SnapshotProgress"/>.</summary>
public enum SnapshotActivity : byte
{
    /// <summary>The server has started taking a snapshot of its own state.</summary>
    Taking = 0,

    /// <summary>The server has finished taking a snapshot.</summary>
    Taken = 1,

    /// <summary>The leader is sending a snapshot to a follower.</summary>
    Sending = 2,

    /// <summary>The leader has finished sending the snapshot to the follower.</summary>
    Sent = 3,

    /// <summary>The follower is receiving a snapshot from its leader.</summary>
    Receiving = 4,

    /// <summary>The follower has installed the snapshot, and its log continues after the snapshot's index.</summary>
    Installed = 5,

    /// <summary>The last operation failed. It is retried if it is still needed.</summary>
    Failed = 6,
}

/// <summary>
/// Reports progress in taking, sending or receiving a snapshot (dissertation 5). Send progress is published at most once per
/// heartbeat interval for each follower.
/// </summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The server on which the event occurred.</param>
/// <param name="Activity">The stage of the operation.</param>
/// <param name="Peer">The other server in a transfer, or the default value when the server snapshots its own state.</param>
/// <param name="Index">The index of the last entry included in the snapshot; 0 if not yet known.</param>
/// <param name="BytesDone">The number of bytes processed so far.</param>
/// <param name="Bytes">The total size in bytes; 0 if not yet known.</param>
public sealed record SnapshotProgress(
    string Group, ServerId ServerId, SnapshotActivity Activity, ServerId Peer, long Index, long BytesDone, long Bytes)
    : RaftObservation(Group, ServerId)
{
    /// <inheritdoc />
    public override ObservationKinds Kind => ObservationKinds.Snapshots;
}

/// <summary>
/// The server's current state. It is the first message of every subscription, and summarizes the events that the observer
/// missed.
/// </summary>
/// <param name="Group">The name of the group.</param>
/// <param name="ServerId">The observed server.</param>
/// <param name="Role">The server's role.</param>
/// <param name="Term">The server's current term.</param>
/// <param name="LeaderId">The leader's ID, or the default value if no leader is known.</param>
/// <param name="LeaderAddress">The leader's address, or <see langword="null"/> if it is unknown.</param>
/// <param name="ConfigurationIndex">The log index of the active configuration; 0 if there is none.</param>
/// <param name="Configuration">The active configuration.</param>
/// <param name="IsCommitted">Whether the configuration is known to be committed.</param>
/// <param name="Silent">
/// On a leader, the followers that were reported by <see cref="HeartbeatFailed"/> and have not responded since.
/// </param>
public sealed record ObservedState(
    string Group,
    ServerId ServerId,
    RaftRole Role,
    long Term,
    ServerId LeaderId,
    string? LeaderAddress,
    long ConfigurationIndex,
    Configuration Configuration,
    bool IsCommitted,
    ImmutableArray<ServerId> Silent) : RaftObservation(Group, ServerId)
{
    /// <inheritdoc />
    public override ObservationKinds Kind => ObservationKinds.None;

    /// <summary>Creates the state of a server that has not yet recovered from its journal.</summary>
    /// <param name="group">The name of the group.</param>
    /// <param name="server">The server's ID.</param>
    /// <returns>
    /// A state with the role <see cref="RaftRole.Recovering"/>, term 0, no leader and an empty configuration.
    /// </returns>
    public static ObservedState Unknown(string group, ServerId server) =>
        new(group, server, RaftRole.Recovering, 0, default, null, 0, Configuration.Empty, true, []);

    /// <summary>Applies an event to this state.</summary>
    /// <param name="observation">The event to apply.</param>
    /// <returns>
    /// The updated state, or this instance for events that carry no state, such as <see cref="SnapshotProgress"/>.
    /// </returns>
    public ObservedState After(RaftObservation observation) => observation switch
    {
        RoleChanged role => this with { Role = role.Role, Term = role.Term, Silent = role.Role == RaftRole.Leader ? Silent : [] },
        LeaderChanged leader => this with
        {
            Term = leader.Term,
            LeaderId = leader.LeaderId,
            LeaderAddress = leader.LeaderAddress,
        },
        MembershipChanged membership => this with
        {
            ConfigurationIndex = membership.Index,
            Configuration = membership.Configuration,
            IsCommitted = membership.IsCommitted,
            Silent = Silent.RemoveAll(follower => !membership.Configuration.Contains(follower)),
        },
        HeartbeatFailed failed => this with { Silent = Silent.Contains(failed.Follower) ? Silent : Silent.Add(failed.Follower) },
        HeartbeatResumed resumed => this with { Silent = Silent.Remove(resumed.Follower) },
        _ => this,
    };
}
