namespace Raft.Messages;

/// <summary>How much of its quota a replica's state uses, as of its last applied entry.</summary>
/// <param name="UsedBytes">The usage, in bytes. In a partition, that of the hash slot that is closest to its quota.</param>
/// <param name="QuotaBytes">The quota that applies to that usage, in bytes.</param>
internal sealed record QuotaLevel(long UsedBytes, long QuotaBytes)
{
    /// <summary>The level of a replica that has a quota, but has not loaded its state yet.</summary>
    public static QuotaLevel Unknown { get; } = new(0, 0);

    /// <summary>The usage of the whole replica, in bytes: in a partition, the sum over its hash slots.</summary>
    public long TotalBytes { get; init; } = UsedBytes;

    /// <summary>The hash slot that <see cref="UsedBytes"/> refers to; null outside a partition.</summary>
    public int? Slot { get; init; }

    /// <summary>Whether the quota is <c>raft.transactions.quota</c>, and not one that is stored in the state.</summary>
    public bool IsOfRows { get; init; }

    public bool IsKnown => QuotaBytes > 0;

    public double Utilization => (double)UsedBytes / QuotaBytes;
}
