namespace Raft;

/// <summary>Specifies how the leader adds a newly discovered server that has no Raft state yet.</summary>
internal enum JoinPolicy : byte
{
    /// <summary>Add the server as a nonvoter, and promote it to voter once it has caught up.</summary>
    Voter = 0,

    /// <summary>Add the server as a permanent nonvoter.</summary>
    Nonvoter = 1,

    /// <summary>Do not add the server automatically. An operator must add it.</summary>
    None = 2,
}

/// <summary>
/// Discovery settings (<c>raft.discovery</c>): servers find each other through Akka.Cluster, then bootstrap or join the
/// group.
/// </summary>
/// <remarks>
/// Cluster membership is only a hint. The configuration in the Raft log alone determines the group's members. Instances are
/// immutable.
/// </remarks>
[SettingsSection("raft.discovery")]
internal sealed record DiscoverySettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public DiscoverySettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// Whether discovery is enabled (<c>enabled</c>). Requires <c>akka.actor.provider = cluster</c>. The default is
    /// <see langword="false"/>.
    /// </summary>
    [Setting]
    public bool Enabled { get; init; }

    /// <summary>
    /// The pattern of the servers' DNS names (<c>hosts</c>), in which <c>{n}</c> stands for 0, 1, 2 and so on. The default, an
    /// empty string, disables discovery through DNS.
    /// </summary>
    [Setting]
    public string Hosts { get; init; } = null!;

    /// <summary>
    /// The Akka.Cluster role that a member needs to become a server of the group (<c>role</c>). The default, an empty string,
    /// admits all members.
    /// </summary>
    [Setting]
    public string Role { get; init; } = null!;

    /// <summary>
    /// The number of servers that bootstrap the group (<c>bootstrap-expect</c>). Must not be negative, and must be the same
    /// on each of these servers. With the default, zero, this server never bootstraps a group and waits to be added.
    /// </summary>
    /// <remarks>
    /// The group is bootstrapped when exactly this many empty servers have discovered each other and cast their bootstrap
    /// votes. Until then, start fewer than twice this number: otherwise each side of a network partition could bootstrap its
    /// own group.
    /// </remarks>
    [Setting(min: "0")]
    public int BootstrapExpect { get; init; }

    /// <summary>
    /// How the leader adds a discovered server that has no Raft state yet (<c>join-as</c>). The default is
    /// <see cref="JoinPolicy.Voter"/>.
    /// </summary>
    [Setting]
    public JoinPolicy JoinAs { get; init; }

    /// <summary>The interval at which servers probe each other for their identity.</summary>
    internal TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a server must be continuously visible before it is added or its address is updated, and how long the set of
    /// servers must be unchanged before bootstrap (<c>stable-for</c>). Must not be negative. The default is 5 seconds.
    /// </summary>
    /// <remarks>If the value is too low, flapping servers cause repeated configuration changes.</remarks>
    [Setting(min: "0")]
    public TimeSpan StableFor { get; init; }

    /// <summary>
    /// How long a server must be both unresponsive and absent from the cluster before the leader removes it
    /// (<c>remove-after</c>). Must not be negative. The default, zero, disables automatic removal.
    /// </summary>
    /// <remarks>
    /// The leader removes one server at a time, and only while the healthy voters form a quorum. If the value is too low, a
    /// server is removed while it restarts.
    /// </remarks>
    [Setting(min: "0")]
    public TimeSpan RemoveAfter { get; init; }

    /// <summary>
    /// The minimum number of voters that automatic removal leaves in the group (<c>min-voters</c>). Must be positive. The
    /// default is 3.
    /// </summary>
    [Setting(positive: true)]
    public int MinVoters { get; init; }
}
