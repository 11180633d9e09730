using Akka.Configuration;
using static Raft.Settings.RaftSettingsReader;

namespace Raft.Settings;

/// <summary>The limits for the commands of a <see cref="TypedStateMachine{TState}"/> (<c>raft.transactions</c>).</summary>
/// <remarks>The leader's values apply. Instances are immutable.</remarks>
public sealed record TransactionSettings
{
    // The library's own transactions must fit, and a row must fit into a snapshot's block.
    private const int LowestLimit = 16 * 1024;
    private const int HighestLimit = 3 * 1024 * 1024;

    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public TransactionSettings()
        : this(Defaults)
    {
    }

    internal TransactionSettings(Config raft)
    {
        MaxBytes = (int)ReadByteSize(raft, "transactions.max-bytes", int.MaxValue);
        Timeout = ReadDuration(raft, "transactions.timeout");
        IdempotencyRetention = ReadDuration(raft, "transactions.idempotency-retention");
        Quota = ReadByteSize(raft, "transactions.quota", long.MaxValue);
    }

    /// <summary>
    /// The maximum size of a command's written rows, index entries, timers, messages and result together, in bytes
    /// (<c>max-bytes</c>). From 16 KiB to 3 MiB; the default is 1 MiB. A smaller Akka.Remote frame lowers it.
    /// </summary>
    public int MaxBytes { get; init; }

    /// <summary>
    /// How long a command's handler may run before the command fails (<c>timeout</c>). Must be positive. The default is 3
    /// seconds. It does not apply under a debugger.
    /// </summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// The memory for the rows of a group or partition, in bytes (<c>quota</c>). Growth beyond it fails with
    /// <see cref="QuotaExceeded"/>. With the default, zero, all rows in the process share 30% of the memory that .NET may use.
    /// </summary>
    public long Quota { get; init; }

    /// <summary>
    /// <c>raft.transactions.idempotency-retention</c>: how long an idempotency key and its result are kept at least, by the
    /// clocks of a majority and in log time. The default is 24 hours.
    /// </summary>
    public TimeSpan IdempotencyRetention { get; init; }

    internal void Validate()
    {
        RaftSettings.Check(
            MaxBytes is >= LowestLimit and <= HighestLimit, "raft.transactions.max-bytes", MaxBytes, "use 16KiB to 3MiB");
        RaftSettings.CheckPositive(Timeout, "raft.transactions.timeout");
        RaftSettings.CheckPositive(IdempotencyRetention, "raft.transactions.idempotency-retention");
        RaftSettings.Check(Quota >= 0, "raft.transactions.quota", Quota, "must not be negative");
    }
}
