using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Manages a replica's <c>marks</c> file, which holds its integrity flags, the copy of its state from the last graceful
/// stop, and its <c>quarantine</c> directory. All are next to the <c>state</c> directory.
/// </summary>
/// <param name="fileSystem">The file system.</param>
/// <param name="directory">The server's directory for the group. It is created on the first write.</param>
internal sealed class ReplicaFiles(IFileSystem fileSystem, string directory) : IReplicaFiles
{
    public const string Quarantine = "quarantine";
    public const int MaxBackups = 3;

    private const string StateName = "state";

    public ReplicaFiles(string directory)
        : this(LocalFileSystem.Instance, directory)
    {
    }

    private string MarksPath => Path.Combine(directory, "marks");

    private string CreatingPath => Path.Combine(directory, "state-creating");

    /// <summary>Returns the file name of an entry's backup. The names sort in log order.</summary>
    public static string BackupName(long term, long index) =>
        FormattableString.Invariant($"state-{term:D19}-{index:D19}.raftbackup");

    public ReplicaMarks ReadMarks()
    {
        if (!fileSystem.FileExists(MarksPath))
        {
            return ReplicaMarks.None;
        }

        try
        {
            var file = new WireReader(fileSystem.ReadAllBytes(MarksPath));
            StoredFormats.ReplicaMarks.Check(file.Byte());
            var reader = file.CheckedBody();
            return new ReplicaMarks(
                reader.Bool(),
                reader.Bool()
                    ? new StateIsolated(reader.Text(), reader.Index()) { Term = reader.Index(), Journal = reader.Journal() }
                    : null,
                reader.Bool())
            {
                IsDisputed = reader.Bool(),
                LastStop = IntegrityFormat.ReadHash(ref reader) is { } hash
                    ? new RecordedHash(reader.Index(), reader.Index(), hash)
                    {
                        Journal = reader.Journal(),
                        IsAcknowledged = reader.Bool(),
                    }
                    : null,
            };
        }
        catch (MalformedMessageException)
        {
            // The flags are unreadable. An outvoted state is taken out of service again when it replays the consistency
            // check's result, and the next check rewrites the file.
            return ReplicaMarks.None with { IsCopy = true };
        }
    }

    public void WriteMarks(ReplicaMarks marks)
    {
        var writer = new WireWriter(256);
        writer.Byte(StoredFormats.ReplicaMarks.Written);
        writer.Bool(marks.IsCopy);
        writer.Bool(marks.Outvoted is not null);
        if (marks.Outvoted is { } outvoted)
        {
            writer.Text(outvoted.Reason);
            writer.Index(outvoted.Index);
            writer.Index(outvoted.Term);
            writer.Journal(outvoted.Journal);
        }

        writer.Bool(marks.IsQuarantined);
        writer.Bool(marks.IsDisputed);
        IntegrityFormat.Write(ref writer, marks.LastStop?.Hash);
        if (marks.LastStop is { } stop)
        {
            writer.Index(stop.Index);
            writer.Index(stop.Term);
            writer.Journal(stop.Journal);
            writer.Bool(stop.IsAcknowledged);
        }

        writer.Checksum();
        var bytes = writer.ToArray();
        fileSystem.CreateDirectory(directory, isRoot: true);
        AtomicFile.Replace(fileSystem, MarksPath, _ => bytes, isDurable: true);
    }

    public bool HasStateFiles()
    {
        var state = Path.Combine(directory, StateName);
        return fileSystem.DirectoryExists(state) && fileSystem.GetSize(state) > 0;
    }

    public IDisposable? WatchState() => fileSystem.Watch(Path.Combine(directory, StateName));

    public bool IsCreatingState() => fileSystem.FileExists(CreatingPath);

    public void SetCreatingState(bool isCreating)
    {
        if (isCreating)
        {
            fileSystem.CreateDirectory(directory, isRoot: true);
            AtomicFile.Replace(fileSystem, CreatingPath, static _ => new byte[1], isDurable: true);
        }
        else
        {
            fileSystem.Delete(CreatingPath);
            fileSystem.SyncDirectory(directory);
        }
    }

    public string QuarantineState(ReplicaMarks marks)
    {
        var state = Path.GetFullPath(Path.Combine(directory, StateName));
        var quarantine = CreateQuarantine();
        var target = Path.Combine(quarantine, StateName);
        if (fileSystem.GetLinkTarget(state) is { } linked)
        {
            throw new IOException(
                $"cannot quarantine {state}: it is a link to {linked}, and the directory that replaces it would "
                    + "not be on the link's disk");
        }

        // If a sync failed after the move, only the stored flag is set, and the caller retries with a new, empty state.
        var isRepairUnfinished = marks.IsQuarantined || ReadMarks().IsQuarantined;
        if (isRepairUnfinished && fileSystem.DirectoryExists(target))
        {
            fileSystem.DeleteDirectory(state);
            return target;
        }

        // The order of these steps matters. After a crash between any two, an empty state cannot replace the quarantined
        // original, and the original cannot be mistaken for the leftover of a failed repair.
        if (fileSystem.DirectoryExists(target))
        {
            fileSystem.DeleteDirectory(target);
        }

        // An interrupted attempt may have deleted the earlier state without this sync.
        fileSystem.SyncDirectory(quarantine);
        WriteMarks(marks with { IsQuarantined = true });
        fileSystem.Move(state, target);
        fileSystem.SyncDirectory(quarantine);
        fileSystem.SyncDirectory(directory);
        return target;
    }

    public IEnumerable<long> QuarantineSnapshot(long term, long index, IEnumerable<ReadOnlyMemory<byte>> content)
    {
        var quarantine = CreateQuarantine();
        var path = Path.Combine(quarantine, BackupName(term, index));
        var partial = Path.Combine(quarantine, "state.partial");

        // A restart applies the entry again, to a state that it has recomputed. Clients saw the first one.
        if (fileSystem.FileExists(path))
        {
            yield break;
        }

        foreach (var written in WriteAndMove(partial, path, content))
        {
            yield return written;
        }

        fileSystem.SyncDirectory(quarantine);

        // The quarantine itself may be new.
        fileSystem.SyncDirectory(directory);
        var newestFirst = fileSystem.GetFiles(quarantine, "state-*.raftbackup").OrderDescending(StringComparer.Ordinal);
        foreach (var outdated in newestFirst.Skip(MaxBackups))
        {
            fileSystem.Delete(outdated);
        }
    }

    public IEnumerable<long> WriteStopCopy(StateHash hash, IEnumerable<ReadOnlyMemory<byte>> content)
    {
        DeleteStopCopy();
        foreach (var written in WriteAndMove(Path.Combine(directory, "stop-copy.partial"), StopCopyPath(hash), content))
        {
            yield return written;
        }

        fileSystem.SyncDirectory(directory);
    }

    public byte[]? ReadStopCopy(StateHash hash) =>
        fileSystem.FileExists(StopCopyPath(hash)) ? fileSystem.ReadAllBytes(StopCopyPath(hash)) : null;

    public void DeleteStopCopy()
    {
        if (fileSystem.DirectoryExists(directory))
        {
            Array.ForEach(fileSystem.GetFiles(directory, "stop-*"), fileSystem.Delete);
        }
    }

    public long MeasureQuarantine()
    {
        // Deleting a link frees no space.
        var quarantine = Path.Combine(directory, Quarantine);
        return fileSystem.DirectoryExists(quarantine) && fileSystem.GetLinkTarget(quarantine) is null
            ? fileSystem.GetSize(quarantine)
            : 0;
    }

    public void DeleteQuarantine() => fileSystem.DeleteDirectory(CreateQuarantine());

    public void RequireErasable()
    {
        if (!ChunkFiles.ExistIn(fileSystem, directory) || fileSystem.GetFiles(directory, "*.db").Length > 0)
        {
            throw new NotSupportedException(
                "its journal or its snapshots are in a database, which keeps deleted rows in its files. Replace the server "
                + "with one that uses the default storage");
        }
    }

    public bool HasSnapshotBefore(long number)
    {
        var chunks = new ChunkFolder(fileSystem, Path.Combine(directory, ChunkFiles.Folder));
        return chunks.FindAtOrBelow(SnapshotKeys.SequenceNr(number, 0)) is not null;
    }

    private string StopCopyPath(StateHash hash) => Path.Combine(directory, $"stop-{hash.Format:x16}-{hash.Value:x32}.raftbackup");

    private IEnumerable<long> WriteAndMove(string partial, string path, IEnumerable<ReadOnlyMemory<byte>> content)
    {
        // A crash may have left the file. Creating it anew also ensures that a symbolic link is not followed.
        fileSystem.Delete(partial);
        try
        {
            using (var file = fileSystem.Create(partial))
            {
                var length = 0L;
                foreach (var bytes in content)
                {
                    file.Write(bytes.Span, length);
                    length += bytes.Length;
                    yield return bytes.Length;
                }

                file.Sync();
            }

            fileSystem.Move(partial, path, overwrite: true);
        }
        finally
        {
            fileSystem.Delete(partial);
        }
    }

    private string CreateQuarantine()
    {
        var quarantine = Path.GetFullPath(Path.Combine(directory, Quarantine));
        fileSystem.CreateDirectory(directory, isRoot: true);
        fileSystem.CreateDirectory(quarantine);
        return quarantine;
    }
}
