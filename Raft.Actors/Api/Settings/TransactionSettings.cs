namespace Raft;

/// <summary>The limits for the commands of a <c>TypedStateMachine</c> (<c>raft.transactions</c>).</summary>
/// <remarks>The leader's values apply. Instances are immutable.</remarks>
[SettingsSection("raft.transactions")]
internal sealed record TransactionSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public TransactionSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The maximum size of a command's written rows, index entries, timers, messages and result together, in bytes
    /// (<c>max-bytes</c>). From 16 KiB to 3 MiB; the default is 1 MiB. A smaller Akka.Remote frame lowers it.
    /// </summary>
    /// <remarks>The library's own transactions must fit, and a row must fit into a snapshot's block.</remarks>
    [Setting(size: true, min: "16KiB", max: "3MiB")]
    public int MaxBytes { get; init; }

    /// <summary>
    /// How long a command's handler may run before the command fails (<c>timeout</c>). Must be positive. The default is 3
    /// seconds. It does not apply under a debugger.
    /// </summary>
    [Setting(positive: true)]
    public TimeSpan Timeout { get; init; }

    /// <summary>
    /// The memory for the rows of a group, in bytes (<c>quota</c>). Growth beyond it fails with
    /// <see cref="QuotaExceeded"/>. With the default, zero, all rows in the process share 30% of the memory that .NET may use.
    /// </summary>
    [Setting(size: true, min: "0")]
    public long Quota { get; init; }

    /// <summary>
    /// <c>raft.transactions.idempotency-retention</c>: how long an idempotency key and its result are kept at least, by the
    /// clocks of a majority and in log time. The default is 24 hours.
    /// </summary>
    [Setting(positive: true)]
    public TimeSpan IdempotencyRetention { get; init; }
}
