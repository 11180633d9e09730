namespace Raft.Settings;

/// <summary>Admission control settings (<c>raft.admission</c>): limits on the requests that a leader accepts.</summary>
/// <remarks>
/// A command that exceeds the limits waits up to its enqueue timeout, or is rejected with <see cref="Overloaded"/>.
/// For fairness, one sender may use at most eight times the capacity that remains free. Instances are immutable.
/// </remarks>
public sealed record AdmissionSettings
{
    /// <summary>
    /// The maximum number of commands that are accepted but not yet applied (<c>max-commands-in-flight</c>). Must be
    /// positive. The default is 16384.
    /// </summary>
    /// <remarks>Lower values reduce throughput. Higher values increase memory use and queueing delay.</remarks>
    public int MaxCommandsInFlight { get; init; } = 16384;

    /// <summary>
    /// The maximum total size of the commands in flight, in bytes (<c>max-bytes-in-flight</c>). Must be at least
    /// <see cref="MaxCommandBytes"/>. The default is 64 MiB.
    /// </summary>
    public long MaxBytesInFlight { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The maximum number of commands that wait for admission (<c>max-commands-waiting</c>). Only commands with a positive
    /// enqueue timeout wait. Must not be negative; zero disables waiting. The default is 4096.
    /// </summary>
    public int MaxCommandsWaiting { get; init; } = 4096;

    /// <summary>
    /// The maximum total size of the commands that wait for admission, in bytes (<c>max-bytes-waiting</c>). Must be at least
    /// <see cref="MaxCommandBytes"/>. The default is 64 MiB.
    /// </summary>
    public long MaxBytesWaiting { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// How long a command waits for admission unless it specifies its own enqueue timeout (<c>enqueue-timeout</c>). Must not
    /// be negative. With the default, zero, the leader responds with <see cref="Overloaded"/> immediately and the
    /// sender decides when to retry.
    /// </summary>
    public TimeSpan EnqueueTimeout { get; init; } = TimeSpan.Zero;

    /// <summary>
    /// The maximum size of one command including its extensions, in bytes (<c>max-command-bytes</c>). Larger commands are
    /// rejected with <see cref="TooLarge"/>. Must be positive. The default is 96 KiB.
    /// </summary>
    /// <remarks>
    /// Akka.Remote's <c>maximum-frame-size</c> must be at least 4 KiB larger, or the command could not be replicated.
    /// </remarks>
    public int MaxCommandBytes { get; init; } = 96 * 1024;

    /// <summary>
    /// The maximum number of reads and leadership verifications that wait for a heartbeat round (<c>max-reads-waiting</c>).
    /// Further requests are rejected with <see cref="Overloaded"/>. Must be positive. The default is 65536.
    /// </summary>
    public int MaxReadsWaiting { get; init; } = 65536;

    /// <summary>
    /// The disk space, in bytes, that a server keeps for deletions and compaction (<c>disk-reserve</c>); at most half of its disk
    /// is used. Must not be negative; zero disables the reserve. The default is 256 MiB.
    /// </summary>
    /// <remarks>When too few voters have more free space, commands are rejected with <see cref="DiskFull"/>.</remarks>
    public long DiskReserve { get; init; } = 256L * 1024 * 1024;

    internal void Validate()
    {
        RaftSettings.CheckPositive(MaxCommandsInFlight, "raft.admission.max-commands-in-flight");
        RaftSettings.CheckPositive(MaxCommandBytes, "raft.admission.max-command-bytes");
        RaftSettings.Check(
            MaxBytesInFlight >= MaxCommandBytes, "raft.admission.max-bytes-in-flight", MaxBytesInFlight,
            $"must be at least raft.admission.max-command-bytes ({MaxCommandBytes})");
        RaftSettings.Check(
            MaxCommandsWaiting >= 0, "raft.admission.max-commands-waiting", MaxCommandsWaiting, "must not be negative");
        RaftSettings.Check(
            MaxBytesWaiting >= MaxCommandBytes, "raft.admission.max-bytes-waiting", MaxBytesWaiting,
            $"must be at least raft.admission.max-command-bytes ({MaxCommandBytes})");
        RaftSettings.Check(
            EnqueueTimeout >= TimeSpan.Zero, "raft.admission.enqueue-timeout", EnqueueTimeout, "must not be negative");
        RaftSettings.CheckPositive(MaxReadsWaiting, "raft.admission.max-reads-waiting");
        RaftSettings.Check(DiskReserve >= 0, "raft.admission.disk-reserve", DiskReserve, "must not be negative");
    }
}
