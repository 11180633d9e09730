namespace Raft.Messages;

/// <summary>How much of its quota a replica's state uses, as of its last applied entry.</summary>
/// <param name="UsedBytes">The usage, in bytes.</param>
/// <param name="QuotaBytes">The quota that applies to that usage, in bytes.</param>
internal sealed record QuotaLevel(long UsedBytes, long QuotaBytes)
{
    /// <summary>The level of a replica that has a quota, but has not loaded its state yet.</summary>
    public static QuotaLevel Unknown { get; } = new(0, 0);

    /// <summary>This replica's own usage, in bytes. It differs only if the groups of a process share one quota.</summary>
    public long TotalBytes { get; init; } = UsedBytes;

    /// <summary>Whether the quota is <c>raft.transactions.quota</c>, and not one that is stored in the state.</summary>
    public bool IsOfRows { get; init; }

    public bool IsKnown => QuotaBytes > 0;

    public double Utilization => (double)UsedBytes / QuotaBytes;
}
