using Akka.Configuration;
using Raft.Settings;

namespace Raft.Partitions.Model;

/// <summary>The section <c>raft.partitions</c>: how the replicas and slots of a partitioned group are placed and moved.</summary>
[SettingsSection("raft.partitions")]
internal sealed record PartitionSettings
{
    private static readonly Config Defaults =
        ConfigurationFactory.FromResource("Raft.Partitions.reference.conf", typeof(PartitionSettings).Assembly);

    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public PartitionSettings() => SettingsBinder.Bind(this, Defaults);

    /// <summary>
    /// The number of replicas per partition: 3 or 5. With fewer servers than that, every server hosts a replica.
    /// </summary>
    [Setting]
    public int Replicas { get; init; }

    /// <summary>This server's rack or zone, up to 64 characters. A partition's replicas are spread across zones.</summary>
    [Setting]
    public string Zone { get; init; } = null!;

    /// <summary>
    /// The interval at which servers read the partition map, and at which the <see cref="Serving.PlannerActor"/> polls the
    /// status of all replicas.
    /// </summary>
    [Setting(positive: true)]
    public TimeSpan Interval { get; init; }

    /// <summary>How long a server may be unreachable before its replicas are re-created on other servers.</summary>
    [Setting]
    public TimeSpan ReplaceAfter { get; init; }

    /// <summary>
    /// The minimum time between leadership transfers of a partition, unless an operator drains the leader's server.
    /// </summary>
    internal TimeSpan MinLeadership { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long a partition without slots is kept, so that it can redirect clients that have a stale map.</summary>
    [Setting(positive: true)]
    public TimeSpan RetireAfter { get; init; }

    /// <summary>
    /// The number of hash slots that a split or merge moves per batch. While a batch moves, requests for its slots wait.
    /// </summary>
    [Setting(positive: true)]
    public int SlotsPerMove { get; init; }

    /// <summary>
    /// The bandwidth limit for moving slots between partitions, in bytes per second. The same limit applies separately to
    /// catching up a new replica.
    /// </summary>
    [Setting(size: true, positive: true)]
    public long MaxBytesPerSecond { get; init; }

    /// <summary>Reads and validates the settings.</summary>
    /// <param name="config">A group's configuration, with this package's reference.conf as a fallback.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static PartitionSettings Read(Config config) => SettingsBinder.Bind(new PartitionSettings(), config).Validate();

    private PartitionSettings Validate()
    {
        RaftSettings.Check(Replicas is 3 or 5, "raft.partitions.replicas", Replicas, "use 3 or 5");
        RaftSettings.Check(Zone is { Length: <= 64 }, "raft.partitions.zone", Zone, "use at most 64 characters");
        RaftSettings.Check(
            ReplaceAfter >= 5 * Interval, "raft.partitions.replace-after", ReplaceAfter, "must be at least five intervals");
        return this;
    }
}
