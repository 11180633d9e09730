using Akka.Configuration;
using Raft.Actors.Settings;

namespace Raft.Partitions.Model;

/// <summary>The section <c>raft.partitions</c>: how the replicas and slots of a partitioned group are placed and moved.</summary>
internal sealed record PartitionSettings
{
    /// <summary>The number of replicas of each partition: 3 or 5. With fewer servers, each has one.</summary>
    public int Replicas { get; init; } = 3;

    /// <summary>This server's rack or zone, up to 64 characters. A partition's replicas spread over the zones.</summary>
    public string Zone { get; init; } = string.Empty;

    /// <summary>How often servers read the map, and the planner asks all replicas for their status.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The replicas of a server that is silent for so long are made anew elsewhere.</summary>
    public TimeSpan ReplaceAfter { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>A partition keeps a leader for so long, unless an operator empties its server.</summary>
    public TimeSpan MinLeadership { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A partition without slots stays for so long, to send on clients with an old map.</summary>
    public TimeSpan RetireAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How many slots move at a time. Their requests wait meanwhile, and their state is in memory three times.</summary>
    public int SlotsPerMove { get; init; } = 8;

    /// <summary>The budget for moving slots, and as much again for filling a new replica.</summary>
    public long MaxBytesPerSecond { get; init; } = 32 * 1024 * 1024;

    /// <param name="config">A group's configuration, with this package's reference.conf as a fallback.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong.</exception>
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
