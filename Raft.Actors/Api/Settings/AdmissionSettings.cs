namespace Raft;

/// <summary>Admission control settings (<c>raft.admission</c>): limits on the requests that a leader accepts.</summary>
/// <remarks>
/// A command that exceeds the limits waits up to its enqueue timeout, or is rejected with <see cref="Overloaded"/>.
/// For fairness, one sender may use at most eight times the capacity that remains free. Instances are immutable.
/// </remarks>
[SettingsSection("raft.admission")]
internal sealed record AdmissionSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public AdmissionSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>The maximum number of commands that are accepted and not yet applied.</summary>
    internal int MaxCommandsInFlight { get; init; } = 16384;

    /// <summary>
    /// The maximum total size of the commands in flight, in bytes (<c>max-bytes-in-flight</c>). Must be at least
    /// <see cref="MaxCommandBytes"/>. The default is 64 MiB.
    /// </summary>
    [Setting(size: true)]
    public long MaxBytesInFlight { get; init; }

    /// <summary>
    /// The maximum number of commands that wait for admission. Only commands with a positive enqueue timeout wait.
    /// </summary>
    internal int MaxCommandsWaiting { get; init; } = 4096;

    /// <summary>The maximum total size of the commands that wait for admission, in bytes.</summary>
    internal long MaxBytesWaiting { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// How long a command waits for admission unless it specifies its own enqueue timeout (<c>enqueue-timeout</c>). Must not
    /// be negative. With the default, zero, the leader responds with <see cref="Overloaded"/> immediately and the
    /// sender decides when to retry.
    /// </summary>
    [Setting(min: "0")]
    public TimeSpan EnqueueTimeout { get; init; }

    /// <summary>
    /// The maximum size of a query, or of a command with its extensions, in bytes (<c>max-command-bytes</c>). Larger ones are
    /// rejected with <see cref="TooLarge"/>. Must be positive. The default is 96 KiB.
    /// </summary>
    /// <remarks>
    /// Akka.Remote's <c>maximum-frame-size</c> must be at least 4 KiB larger, or the command could not be replicated.
    /// </remarks>
    [Setting(size: true, positive: true)]
    public int MaxCommandBytes { get; init; }

    /// <summary>
    /// The maximum size of a result, in bytes (<c>max-response-bytes</c>). For a larger one, callers in every process get
    /// <see cref="TooLarge"/>. From 64 KiB to 16 MiB. The default is 8 MiB.
    /// </summary>
    /// <remarks>It is lowered to what fits into Akka.Remote's <c>maximum-frame-size</c>.</remarks>
    [Setting(size: true, min: "64KiB", max: "16MiB")]
    public int MaxResponseBytes { get; init; }

    /// <summary>
    /// The maximum number of reads and leadership verifications that wait for a heartbeat round. Further requests are rejected
    /// with <see cref="Overloaded"/>.
    /// </summary>
    internal int MaxReadsWaiting { get; init; } = 65536;

    /// <summary>
    /// The disk space, in bytes, that a server keeps for deletions and compaction (<c>disk-reserve</c>); at most half of its disk
    /// is used. Must not be negative; zero disables the reserve. The default is 256 MiB.
    /// </summary>
    /// <remarks>When too few voters have more free space, commands are rejected with <see cref="DiskFull"/>.</remarks>
    [Setting(size: true, min: "0")]
    public long DiskReserve { get; init; }

    /// <summary>
    /// Returns whether a read may join others that wait. It is judged as if they all had its size, so large queries are refused
    /// first, and a queue of any mix holds less than twice <see cref="MaxBytesWaiting"/>.
    /// </summary>
    internal bool HasRoomForRead(int waiting, int bytes) =>
        waiting < MaxReadsWaiting && (long)waiting * bytes <= MaxBytesWaiting / 8;

    internal void Validate() => RaftSettings.Check(
        MaxBytesInFlight >= MaxCommandBytes, "raft.admission.max-bytes-in-flight", MaxBytesInFlight,
        $"must be at least raft.admission.max-command-bytes ({MaxCommandBytes})");
}
