using Akka.Configuration;
using Raft.Actors.Settings;

namespace Raft.Partitions.Model;

/// <summary>The section <c>raft.partitions</c>: how the replicas and slots of a partitioned group are placed and moved.</summary>
internal sealed record PartitionSettings
{
    /// <summary>
    /// The number of replicas per partition: 3 or 5. With fewer servers than that, every server hosts a replica.
    /// </summary>
    public int Replicas { get; init; } = 3;

    /// <summary>This server's rack or zone, up to 64 characters. A partition's replicas are spread across zones.</summary>
    public string Zone { get; init; } = string.Empty;

    /// <summary>The interval at which servers read the map and the planner polls the status of all replicas.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a server may be unreachable before its replicas are re-created on other servers.</summary>
    public TimeSpan ReplaceAfter { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The minimum time between leadership transfers of a partition, unless an operator drains the leader's server.
    /// </summary>
    public TimeSpan MinLeadership { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long a partition without slots is kept, so that it can redirect clients that have a stale map.</summary>
    public TimeSpan RetireAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The number of slots moved per batch. During the move their requests wait, and three copies of their state are in
    /// memory.
    /// </summary>
    public int SlotsPerMove { get; init; } = 8;

    /// <summary>
    /// The bandwidth limit for moving slots. The same limit applies separately to catching up a new replica.
    /// </summary>
    public long MaxBytesPerSecond { get; init; } = 32 * 1024 * 1024;

    /// <param name="config">A group's configuration, with this package's reference.conf as a fallback.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static PartitionSettings Read(Config config)
    {
        var raft = config.GetConfig("raft");
        return new PartitionSettings
        {
            Replicas = RaftSettingsReader.Number(raft, "partitions.replicas"),
            Zone = RaftSettingsReader.Text(raft, "partitions.zone"),
            Interval = RaftSettingsReader.Duration(raft, "partitions.interval"),
            ReplaceAfter = RaftSettingsReader.Duration(raft, "partitions.replace-after"),
            MinLeadership = RaftSettingsReader.Duration(raft, "partitions.min-leadership"),
            RetireAfter = RaftSettingsReader.Duration(raft, "partitions.retire-after"),
            SlotsPerMove = RaftSettingsReader.Number(raft, "partitions.slots-per-move"),
            MaxBytesPerSecond = RaftSettingsReader.Bytes(raft, "partitions.max-bytes-per-second", long.MaxValue),
        }.Validate();
    }

    private PartitionSettings Validate()
    {
        RaftSettings.Check(Replicas is 3 or 5, "raft.partitions.replicas", Replicas, "use 3 or 5");
        RaftSettings.Check(Zone is { Length: <= 64 }, "raft.partitions.zone", Zone, "use at most 64 characters");
        RaftSettings.Positive(Interval, "raft.partitions.interval");
        RaftSettings.Check(
            ReplaceAfter >= 5 * Interval, "raft.partitions.replace-after", ReplaceAfter, "must be at least five intervals");
        RaftSettings.Positive(MinLeadership, "raft.partitions.min-leadership");
        RaftSettings.Positive(RetireAfter, "raft.partitions.retire-after");
        RaftSettings.Positive(SlotsPerMove, "raft.partitions.slots-per-move");
        RaftSettings.Positive(MaxBytesPerSecond, "raft.partitions.max-bytes-per-second");
        return this;
    }
}
