using System.Text.Json.Serialization;

namespace Raft.Backups;

/// <summary>The options of a backup or a restore.</summary>
public record BackupOptions
{
    /// <summary>The names of the groups to include. The default, empty, includes all.</summary>
    public IReadOnlyList<string> Groups { get; init; } = [];

    /// <summary>How long to retry while a group has no leader; 2 minutes by default.</summary>
    public TimeSpan RetryTimeout { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Whether a backup reads a group without a leader from a survivor, instead of waiting; false by default. Such parts lack
    /// the writes that only the missing servers have, and are marked <see cref="BackupPart.IsStale"/>. The backup fails if a
    /// survivor's log has writes that none has applied. A restore ignores this option.
    /// </summary>
    public bool AllowsStale { get; init; }

    /// <summary>Receives progress reports; null by default.</summary>
    public IProgress<BackupProgress>? Progress { get; init; }
}

/// <summary>The options of a restore.</summary>
public sealed record RestoreOptions : BackupOptions
{
    /// <summary>
    /// The name of the backup's group that is restored into the only group in <see cref="BackupOptions.Groups"/>. The default,
    /// null, restores each group from the one of the same name.
    /// </summary>
    public string? SourceGroup { get; init; }

    /// <summary>The names that the restored groups have in the backup; empty for all.</summary>
    internal IReadOnlyList<string> SourceGroups => SourceGroup is { } source ? [source] : Groups;

    /// <summary>
    /// The identity of one of the groups that are replaced. A backup of another cluster or group replaces data only with it, and
    /// the refusal says what it is. The default is null.
    /// </summary>
    public string? TargetIdentity { get; init; }

    /// <summary>
    /// Whether the restore first saves the state that it replaces, and changes nothing if that fails; true by default. See
    /// <see cref="BackupGroup.Replaced"/>.
    /// </summary>
    public bool SavesReplacedState { get; init; } = true;

    /// <summary>
    /// Whether to restore tables although a deploy of the running release would be refused on them, as after an undeclared
    /// rename; false by default. Data that the release lacks is then hidden, and a property that the backup lacks reads as its
    /// default. A type that would be misread is still refused.
    /// </summary>
    public bool AcceptsChangedTypes { get; init; }

    /// <summary>Whether to upload and check everything, and then discard it; false by default.</summary>
    public bool IsDryRun { get; init; }
}

/// <summary>The progress of a backup or a restore.</summary>
/// <param name="Activity">The current group, and what it is waiting for, if anything.</param>
/// <param name="Bytes">The number of bytes of the backup that have been written or read.</param>
/// <param name="Fraction">
/// The completed share, from 0 to 1. A backup gives each group the same share, and estimates its progress in it. A replay of
/// the log archive has several steps for each group, and counts the share and the bytes of the current one.
/// </param>
public sealed record BackupProgress(string Activity, long Bytes, double Fraction)
{
    /// <summary>Whether the share and the bytes start again with the next activity.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsStep { get; init; }
}

/// <summary>The exception that is thrown when a backup or a restore fails because of the cluster, not the backup.</summary>
/// <param name="message">The cause and the remedy.</param>
/// <param name="outcome">Whether the cluster's state has changed.</param>
/// <param name="cause">The underlying exception, if any.</param>
public sealed class BackupException(string message, RaftOutcome outcome = RaftOutcome.NotDone, Exception? cause = null)
    : Exception(message, cause)
{
    /// <summary>
    /// <see cref="RaftOutcome.NotDone"/> if nothing has changed; <see cref="RaftOutcome.Unknown"/> if a restore is incomplete and
    /// must be repeated.
    /// </summary>
    public RaftOutcome Outcome => outcome;
}
