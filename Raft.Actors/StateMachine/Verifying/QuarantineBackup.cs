using System.Text.Json;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>
/// Encodes an in-memory state as a backup of one group, which <c>raftctl backup restore</c> reads.
/// </summary>
internal sealed record QuarantineBackup(
    string Group, GroupIdentity Identity, string StateMachine, long Index, int Version, DateTimeOffset Time)
{
    /// <inheritdoc cref="BeginRestore.LogTime" />
    public long LogTime { get; init; }

    public int Level { get; init; } = GroupLevel.First;

    /// <summary>Lazily enumerates the backup of a view of the current state, as long as it fits on the disk.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Write(
        ReplicaContext replica, AppliedState state, GroupIdentity group, IStateMachineSnapshot view)
    {
        var backup = new QuarantineBackup(
            replica.Settings.Group, group, state.StateMachineName, state.LastApplied, state.Version, replica.Clock.Now)
        {
            LogTime = state.Sessions.Time,
            Level = state.Level,
        };
        return replica.Space.Limit(backup.Write(BlocksOf(view)));

        // This iterator defers the call to the application's Blocks method, so that it runs on the background reader's
        // thread.
        static IEnumerable<ReadOnlyMemory<byte>> BlocksOf(IStateMachineSnapshot view)
        {
            foreach (var block in view.Blocks())
            {
                yield return block;
            }
        }
    }

    /// <summary>Lazily enumerates the backup. Each buffer is valid only until the next one is requested.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Write(IEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        var id = new Guid([.. BitConverter.GetBytes(Time.UtcTicks), .. BitConverter.GetBytes(Index)]);
        var records = new BackupRecords();
        var digest = default(BlockDigest);
        records.Append(RecordKind.Header, JsonSerializer.SerializeToUtf8Bytes(id));
        records.Append(RecordKind.Part, []);
        foreach (var block in blocks)
        {
            digest = digest.Add(block.Span);
            records.Append(RecordKind.Block, block.Span);
            yield return records.Take();
        }

        // This is a BackupManifest. That type belongs to Raft.Backups, which depends on this package.
        var part = new { Number = 1, Index, Version, digest.Bytes, digest.Checksum, LogTime, Level, IsStale = true };
        var group = new { Name = Group, Kind = "Snapshot", Identity = Identity.ToString(), StateMachine, Part = part };
        var manifest = new { Id = id, StartedAt = Time, CompletedAt = Time, Groups = new[] { group } };
        records.Append(RecordKind.Manifest, JsonSerializer.SerializeToUtf8Bytes(manifest, JsonSerializerOptions.Web));
        yield return records.Take();
    }
}
