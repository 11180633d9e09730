namespace Raft;

/// <summary>
/// The settings of a <see cref="RaftClient"/>: how it finds its group, and its timeouts, retries and limits. Instances are
/// immutable.
/// </summary>
public sealed record RaftClientSettings
{
    /// <summary>The name of the Raft group.</summary>
    public required string Group { get; init; }

    /// <summary>
    /// Addresses of some of the group's servers, such as <c>akka.tcp://raft@10.0.0.1:4053</c>; at least one, unless
    /// <see cref="ClusterRole"/> is set. The client finds the leader through them, and then follows the group's membership: it
    /// uses the current voters, and those nonvoters that are listed here.
    /// </summary>
    /// <remarks>
    /// The client refreshes the members every 5 seconds, or every minute if its process hosts one. It stays with the group of its
    /// own process's server, or else with the first leader that it finds. Until a server in its process has read its journal, and
    /// so knows its group, the client uses no other server.
    /// </remarks>
    public ImmutableArray<string> Contacts { get; init; } = [];

    /// <summary>
    /// An Akka.Cluster role whose reachable members are used as contacts, in addition to <see cref="Contacts"/>. Requires
    /// <c>akka.actor.provider = cluster</c>. Default: <see langword="null"/>, for none.
    /// </summary>
    public string? ClusterRole { get; init; }

    /// <summary>The time limit, including retries, for requests that do not specify their own. Default: 10 seconds.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The time without a response after which a request is resent to another server, if that is safe. Default: 2 seconds. After
    /// an eighth of it the client starts probing the servers for a new leader. Requests may have shorter timeouts.
    /// </summary>
    /// <remarks>
    /// A server that is silent for this long is avoided for 30 seconds, or until it responds to a probe. A watch polls the
    /// servers in turn, so a dead or lagging server delays it by at most this time.
    /// </remarks>
    public TimeSpan AttemptTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// The initial delay between retries. It doubles with each failure up to <see cref="MaxBackoff"/>, and random jitter
    /// shortens it by up to 20%. Default: 20 milliseconds.
    /// </summary>
    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>The maximum delay between retries. Default: 1 second.</summary>
    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The time within which an actor that watches keys or a table must acknowledge its changes with
    /// <see cref="ContinueWatch"/>. Otherwise its watch ends with <see cref="WatchEnd.TooSlow"/>. Default: 30 seconds.
    /// </summary>
    public TimeSpan WatchAckTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// A watch fails if no server that has a leader responds to it for this long. Default: 1 minute, which outlasts elections
    /// and restarts; at most 30 days. A group that merely has no changes does not end a watch.
    /// </summary>
    public TimeSpan WatchTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The maximum number of concurrent watches of actors. Further ones are refused at once. Default: 16,384.
    /// </summary>
    public int MaxWatches { get; init; } = 16_384;

    /// <summary>
    /// The maximum number of requests that are in flight or queued in the client. Further requests fail with
    /// <see cref="Overloaded"/>. Default: 65,536.
    /// </summary>
    /// <remarks>
    /// Each request uses a few hundred bytes in addition to its command. This setting does not control how many are sent
    /// concurrently: the group limits that to 1,024 commands.
    /// </remarks>
    public int MaxRequests { get; init; } = 65_536;

    /// <summary>
    /// How long a server may hold a watch's long poll. It is short enough that the client does not consider the server
    /// unresponsive.
    /// </summary>
    internal TimeSpan WatchWait => (AttemptTimeout < WatchTimeout ? AttemptTimeout : WatchTimeout) / 2;

    /// <summary>Validates the settings.</summary>
    /// <returns>This instance.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid. The message names the setting and the remedy.
    /// </exception>
    public RaftClientSettings Validate()
    {
        RaftSettings.Check(
            !Contacts.IsDefaultOrEmpty || !string.IsNullOrEmpty(ClusterRole), nameof(Contacts), string.Empty,
            $"list at least one server of the group, or set {nameof(ClusterRole)} to the role of its servers");
        foreach (var contact in Contacts.IsDefault ? [] : Contacts)
        {
            RaftSettings.Check(
                Akka.Actor.Address.TryParse(contact, out _), nameof(Contacts), contact,
                "must be an address such as akka.tcp://raft@10.0.0.1:4053");
        }

        RaftSettings.CheckPositive(Timeout, nameof(Timeout));
        RaftSettings.CheckPositive(AttemptTimeout, nameof(AttemptTimeout));
        RaftSettings.CheckPositive(MinBackoff, nameof(MinBackoff));
        RaftSettings.Check(MaxBackoff >= MinBackoff, nameof(MaxBackoff), MaxBackoff, $"must not be below {nameof(MinBackoff)}");
        RaftSettings.CheckPositive(WatchAckTimeout, nameof(WatchAckTimeout));
        RaftSettings.Check(
            WatchTimeout > TimeSpan.Zero && WatchTimeout <= TimeSpan.FromDays(30), nameof(WatchTimeout), WatchTimeout,
            "must be above zero and at most 30 days");
        RaftSettings.CheckPositive(MaxWatches, nameof(MaxWatches));
        RaftSettings.CheckPositive(MaxRequests, nameof(MaxRequests));
        return this;
    }
}
