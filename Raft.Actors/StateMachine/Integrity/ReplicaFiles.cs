using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine.Integrity;

/// <summary>
/// Manages a replica's <c>marks</c> file, which holds its integrity flags, and its <c>quarantine</c> directory. Both are next
/// to the <c>state</c> directory.
/// </summary>
/// <param name="directory">The server's directory for the group. It is created on the first write.</param>
internal sealed class ReplicaFiles(string directory) : IReplicaFiles
{
    public const string Quarantine = "quarantine";
    public const string SnapshotName = "state.raftbackup";

    private const string StateName = "state";
    private const byte Format = 2;

    private string MarksPath => Path.Combine(directory, "marks");

    public ReplicaMarks ReadMarks()
    {
        if (!File.Exists(MarksPath))
        {
            return ReplicaMarks.None;
        }

        try
        {
            var file = new WireReader(File.ReadAllBytes(MarksPath));
            JournalFormat.CheckVersion(file.Byte(), Format, "the marks of a replica");
            var reader = file.CheckedBody();
            return new ReplicaMarks(
                reader.Bool(),
                reader.Bool()
                    ? new StateIsolated(reader.Text(), reader.Index()) { Term = reader.Index(), Journal = reader.Journal() }
                    : null,
                reader.Bool())
            {
                IsDisputed = reader.Bool(),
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
        writer.Byte(Format);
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
        writer.Checksum();
        var bytes = writer.ToArray();
        PrivateFiles.CreateRoot(directory);
        AtomicFile.Replace(MarksPath, _ => bytes, isDurable: true);
    }

    public string QuarantineState(ReplicaMarks marks)
    {
        var state = new DirectoryInfo(Path.Combine(directory, StateName));
        var quarantine = CreateQuarantine();
        var target = Path.Combine(quarantine, StateName);
        if (state.LinkTarget is { } linked)
        {
            throw new IOException(
                $"cannot quarantine {state.FullName}: it is a link to {linked}, and the directory that replaces it would "
                    + "not be on the link's disk");
        }

        if (marks.IsQuarantined && Directory.Exists(target))
        {
            state.Delete(recursive: true);
            return target;
        }

        // The order of these steps matters. After a crash between any two, an empty state cannot replace the quarantined
        // original, and the original cannot be mistaken for the leftover of a failed repair.
        if (Directory.Exists(target))
        {
            Directory.Delete(target, recursive: true);
            DurableDirectory.Sync(quarantine);
        }

        WriteMarks(marks with { IsQuarantined = true });
        state.MoveTo(target);
        DurableDirectory.Sync(quarantine);
        DurableDirectory.Sync(directory);
        return target;
    }

    public IEnumerable<long> QuarantineSnapshot(IEnumerable<ReadOnlyMemory<byte>> content)
    {
        var quarantine = CreateQuarantine();
        var path = Path.Combine(quarantine, SnapshotName);
        var partial = $"{path}.partial";

        // A crash may have left the file. Creating it anew also ensures that a symbolic link is not followed.
        File.Delete(partial);
        try
        {
            using (var file = PrivateFiles.Create(partial))
            {
                foreach (var bytes in content)
                {
                    file.Write(bytes.Span);
                    yield return bytes.Length;
                }

                DurableFile.Sync(file.SafeFileHandle, partial);
            }

            File.Move(partial, path, overwrite: true);
            DurableDirectory.Sync(quarantine);
        }
        finally
        {
            File.Delete(partial);
        }
    }

    public long MeasureQuarantine()
    {
        // Deleting a link frees no space.
        var options = new EnumerationOptions { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };
        return new DirectoryInfo(Path.Combine(directory, Quarantine)) is { Exists: true, LinkTarget: null } quarantine
            ? quarantine.EnumerateFiles("*", options).Sum(static file => file.Length)
            : 0;
    }

    public void DeleteQuarantine() => Directory.Delete(CreateQuarantine(), recursive: true);

    public void RequireErasable()
    {
        if (!ChunkFiles.ExistIn(directory) || Directory.EnumerateFiles(directory, "*.db").Any())
        {
            throw new NotSupportedException(
                "its journal or its snapshots are in a database, which keeps deleted rows in its files. Replace the server "
                + "with one that uses the default storage");
        }
    }

    public bool HasSnapshotBefore(long number) =>
        new ChunkFolder(Path.Combine(directory, ChunkFiles.Folder)).FindAtOrBelow(SnapshotKeys.SequenceNr(number, 0)) is not null;

    private string CreateQuarantine() =>
        PrivateFiles.CreateDirectory(Path.Combine(PrivateFiles.CreateRoot(directory).FullName, Quarantine));
}
