using Raft.Actors.Settings;

namespace Raft.Actors.Client;

/// <summary>How a <see cref="RaftClient"/> finds its group and how it tries again.</summary>
public sealed record RaftClientSettings
{
    /// <summary>The group's name.</summary>
    public required string Group { get; init; }

    /// <summary>
    /// Addresses of some of the group's servers, such as <c>akka.tcp://raft@10.0.0.1:4053</c>; at least one, unless
    /// <see cref="ClusterRole"/> is set. The client finds the leader through them, and then follows the group's membership: it
    /// uses the current voters, and those nonvoters that are listed here.
    /// </summary>
    public ImmutableArray<string> Contacts { get; init; } = [];

    /// <summary>
    /// A role of Akka.Cluster: its reachable members are contacts too. Null: none. Needs <c>akka.actor.provider = cluster</c>.
    /// </summary>
    public string? ClusterRole { get; init; }

    /// <summary>
    /// Whether commands go through a client session, which the client registers and keeps alive: they are then tried again
    /// whatever became of them, and applied once. Else a command whose outcome is open is never sent again.
    /// </summary>
    public bool ExactlyOnce { get; init; } = true;

    /// <summary>How long a request may take that names no timeout.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The time without a response after which a request is resent to another server, if that is safe. Default: 2 seconds. After
    /// an eighth of it the client starts probing the servers for a new leader. Requests may have shorter timeouts.
    /// </summary>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The shortest pause between two attempts; it doubles with each, up to <see cref="MaxBackoff"/>, less up to a fifth at
    /// random.
    /// </summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The longest pause between two attempts.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A subscriber of <see cref="RaftClient.Watch"/> that has not asked for more for this long is told that it is too slow,
    /// and its watch ends.
    /// </summary>
    public TimeSpan WatchPatience { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// A watch fails if no server that has a leader responds to it for this long. Default: 1 minute, which outlasts elections
    /// and restarts; at most 30 days. A group that merely has no changes does not end a watch.
    /// </summary>
    public TimeSpan WatchTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How many watches there may be at a time.</summary>
    public int MaxWatches { get; init; } = 256;

    /// <summary>
    /// How many requests may be under way or wait here for their turn; more are refused as <see cref="Protocol.Overloaded"/>.
    /// Each takes some hundred bytes of memory beside its command. How many are sent at a time is the group's affair: in a
    /// session <c>raft.sessions.max-answers</c> commands.
    /// </summary>
    public int MaxRequests { get; init; } = 65_536;

    /// <summary>How long a server may hold a watch's request. It responds before the client considers it unresponsive.</summary>
    internal TimeSpan WatchWait => (AttemptTimeout < WatchTimeout ? AttemptTimeout : WatchTimeout) / 2;

    /// <summary>Checks the settings.</summary>
    /// <exception cref="RaftConfigurationException">The message names the setting and what to do.</exception>
    public RaftClientSettings Validate()
    {
        RaftSettings.Check(
            !Contacts.IsDefaultOrEmpty || !string.IsNullOrEmpty(ClusterRole), nameof(Contacts), string.Empty,
            $"name at least one server of the group, or the {nameof(ClusterRole)} that its servers have");
        foreach (var contact in Contacts.IsDefault ? [] : Contacts)
        {
            RaftSettings.Check(
                Akka.Actor.Address.TryParse(contact, out _), nameof(Contacts), contact,
                "must be an address such as akka.tcp://raft@10.0.0.1:4053");
        }

        RaftSettings.Positive(Timeout, nameof(Timeout));
        RaftSettings.Positive(AttemptTimeout, nameof(AttemptTimeout));
        RaftSettings.Positive(MinBackoff, nameof(MinBackoff));
        RaftSettings.Check(MaxBackoff >= MinBackoff, nameof(MaxBackoff), MaxBackoff, $"must not be below {nameof(MinBackoff)}");
        RaftSettings.Positive(WatchPatience, nameof(WatchPatience));
        RaftSettings.Check(
            WatchTimeout > TimeSpan.Zero && WatchTimeout <= TimeSpan.FromDays(30), nameof(WatchTimeout), WatchTimeout,
            "must be above zero and at most 30 days");
        RaftSettings.Positive(MaxWatches, nameof(MaxWatches));
        RaftSettings.Positive(MaxRequests, nameof(MaxRequests));
        return this;
    }
}
