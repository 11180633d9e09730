namespace Raft.Locks.Messages;

/// <summary>
/// The limits that bound the memory use of a <see cref="Coordinator"/>. Only tests change them. They decide the
/// results of commands and the names under which locks are held, so a change during a deploy could give a lock two holders.
/// </summary>
internal sealed record CoordinationLimits
{
    /// <summary>
    /// The maximum total size of the held resources, their holders, waiters and values, and the counters, in bytes. Each counts
    /// for 200 bytes plus two per character. The default is 64 MiB.
    /// </summary>
    public long Bytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>The maximum number of live owners. The default is 10,000.</summary>
    public int Owners { get; init; } = 10_000;

    /// <summary>
    /// The maximum number of resources that are held at the same time. Free resources use no memory. The default is 100,000.
    /// </summary>
    public int Resources { get; init; } = 100_000;

    /// <summary>The maximum number of permits of one resource. The default is 1,000.</summary>
    public int PermitsPerResource { get; init; } = 1_000;

    /// <summary>The maximum number of waiters for one resource. The default is 1,000.</summary>
    public int WaitingPerResource { get; init; } = 1_000;

    /// <summary>
    /// The maximum number of nonzero counters. A counter whose value is 0 uses no memory. The default is 100,000.
    /// </summary>
    public int Counters { get; init; } = 100_000;

    /// <summary>The maximum length of an owner, resource or counter name, in characters. The default is 256.</summary>
    public int NameLength { get; init; } = 256;

    /// <summary>The maximum length of the value that a holder can publish, in characters. The default is 4,096.</summary>
    public int ValueLength { get; init; } = 4_096;

    /// <summary>The maximum time to live of an owner. The default is one day.</summary>
    public TimeSpan TimeToLive { get; init; } = TimeSpan.FromDays(1);
}
