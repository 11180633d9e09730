using System.Text.Json.Serialization;
using Raft.Actors.Storage.Restore;

namespace Raft.Backups;

/// <summary>The contents of a backup (docs/operations/backup.md).</summary>
/// <param name="Id">The backup's unique ID.</param>
/// <param name="StartedAt">When the backup began. It contains every write that was acknowledged before.</param>
/// <param name="CompletedAt">When the backup ended. It contains no write that began later.</param>
/// <param name="Groups">The groups, in the order of the backup.</param>
public sealed record BackupManifest(
    Guid Id, DateTimeOffset StartedAt, DateTimeOffset CompletedAt, ImmutableArray<BackupGroup> Groups);

/// <summary>One group in a backup.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Part">The part of the backup that holds the group's state.</param>
public sealed record BackupGroup(string Name, BackupPart Part)
{
    /// <summary>The group's identity, which distinguishes it from other clusters' groups of the same name.</summary>
    public string Identity { get; init; } = string.Empty;

    /// <summary>
    /// In the result of a restore or a dry run, whether the target has another <see cref="Identity"/>: the state comes from
    /// another cluster or group, or from a lost predecessor.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsForeign { get; init; }

    /// <summary>
    /// In the result of a restore or a dry run, whether the restore pauses the group's timers and outbox until an operator
    /// resumes them, because the state <see cref="IsForeign"/> and its original may still be running.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsPausedAsCopy { get; init; }

    /// <summary>
    /// In the result of a restore, the backup of the state that it has replaced. It is null if the group had no data, or if
    /// <see cref="RestoreOptions.SavesReplacedState"/> is off.
    /// </summary>
    public ReplacedState? Replaced { get; init; }

    /// <summary>In the result of a restore, the number of the backup's keys that are absent, because they had expired.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long ExpiredKeys { get; init; }

    /// <summary>The state machine's name: <c>raft.state-machine.name</c>, or else the name of its class.</summary>
    public string StateMachine { get; init; } = string.Empty;

    /// <summary>
    /// The reason why no majority of the replicas confirmed the group's state, which may therefore be that of a diverged replica;
    /// null if it is confirmed.
    /// </summary>
    public string? Unconfirmed { get; init; }

    /// <summary>The timeline of the log archive from which the state was exported; null for any other backup.</summary>
    public string? Timeline { get; init; }

    /// <summary>Describes the archive's other timelines at the time of that export, for a person; null if it had none.</summary>
    public string? OtherTimelines { get; init; }

    /// <summary>Whether the state was replayed for a group that waited for it, and must not replace one that serves.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    internal bool IsForWaitingGroup { get; init; }
}

/// <summary>
/// A backup of the state that a restore has replaced, encrypted if the process has a key. Restore it to undo that restore.
/// </summary>
/// <param name="Path">The file's full path, in the <c>raft.storage.directory</c> of the process that ran the restore.</param>
/// <param name="Server">The ID of that process's server; null if the process is only a client.</param>
public sealed record ReplacedState(string Path, string? Server = null)
{
    /// <summary>
    /// The files of the last restores through the same process, newest first. If this restore repeats one that was interrupted,
    /// only that one's file may have the state from before.
    /// </summary>
    public IReadOnlyList<string> EarlierPaths { get; init; } = [];
}

/// <summary>A point-in-time copy of a group's state.</summary>
/// <param name="Number">The part's number in the backup, which also counts the parts of failed attempts.</param>
/// <param name="Index">The index of the last log entry that the copy includes.</param>
/// <param name="Version">The state machine version that a group needs to restore the part.</param>
/// <param name="Bytes">The part's size, in bytes.</param>
/// <param name="Checksum">The CRC-32C of the part.</param>
public sealed record BackupPart(int Number, long Index, int Version, long Bytes, uint Checksum)
{
    /// <summary>The time of that entry, if the part is from the log archive; otherwise null.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The group's log time, in milliseconds, from which its timers continue.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long LogTime { get; init; }

    /// <summary>
    /// Whether the part may lack acknowledged writes, because it was read without a leader, or is a quarantined state.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsStale { get; init; }

    /// <summary>
    /// The last offset that had been assigned to an event; null unless the part holds entities. A projection that is beyond it
    /// must be rebuilt after a restore.
    /// </summary>
    public long? LastOffset { get; init; }

    /// <summary>The level that a group needs to restore the part. An earlier release refuses the backup by it.</summary>
    internal int Level
    {
        get => StoredLevel ?? GroupLevel.First;
        init => StoredLevel = value > GroupLevel.First ? value : null;
    }

    /// <summary>A manifest of the first level has no such property.</summary>
    [JsonInclude]
    [JsonPropertyName("level")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal int? StoredLevel { get; init; }

    internal BlockDigest Digest => new(Bytes, Checksum);
}
