using Raft.Actors.Serialization;
using Raft.Actors.Snapshots;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Integrity;

/// <summary>Keeps the state that a repair replaces, for diagnosis. Only the latest one is kept.</summary>
internal interface IQuarantine
{
    /// <summary>Moves a closed state on disk out of the state directory, and returns where it is now.</summary>
    string MoveState();

    /// <summary>Saves an in-memory state as a snapshot file, lazily, and returns the number of bytes of each step.</summary>
    /// <param name="head">The head of the file, without the content's length and checksum.</param>
    /// <param name="content">The content of the snapshot.</param>
    IEnumerable<long> Save(SnapshotFileHead head, IEnumerable<ReadOnlyMemory<byte>> content);
}

/// <summary>Keeps a replaced state in the directory <c>quarantine</c>, beside the state directory.</summary>
/// <param name="stateDirectory">Creates the state directory, and returns its path.</param>
internal sealed class DirectoryQuarantine(Func<string> stateDirectory) : IQuarantine
{
    public const string Name = "quarantine";
    public const string SnapshotName = "state.snapshot";

    public string MoveState()
    {
        var state = stateDirectory();
        var quarantine = CreateBeside(state);
        var target = Path.Combine(quarantine, "state");
        if (Directory.Exists(target))
        {
            Directory.Delete(target, recursive: true);
        }

        Directory.Move(state, target);
        DurableDirectory.Sync(quarantine);
        DurableDirectory.Sync(Path.GetDirectoryName(state)!);
        return target;
    }

    public IEnumerable<long> Save(SnapshotFileHead head, IEnumerable<ReadOnlyMemory<byte>> content)
    {
        var quarantine = CreateBeside(stateDirectory());

        // The head comes first in the file, and names the length and the checksum of the content.
        using var buffer = new FileStream(
            Path.Combine(quarantine, "content.tmp"), FileMode.Create, FileAccess.ReadWrite, FileShare.None, 4096,
            FileOptions.DeleteOnClose);
        var checksum = 0u;
        foreach (var block in content)
        {
            buffer.Write(block.Span);
            checksum = Crc32C.Continue(checksum, block.Span);
            yield return block.Length;
        }

        using var file = File.Create(Path.Combine(quarantine, SnapshotName));
        file.Write(SnapshotFile.Head(head with { Content = head.Content with { Bytes = buffer.Length, Checksum = checksum } }));
        buffer.Position = 0;
        var bytes = new byte[64 * 1024];
        while (buffer.Read(bytes) is > 0 and var count)
        {
            file.Write(bytes, 0, count);
            yield return count;
        }

        file.Flush();
        DurableFile.Sync(file.SafeFileHandle, file.Name);
        DurableDirectory.Sync(quarantine);
    }

    private static string CreateBeside(string state) =>
        Directory.CreateDirectory(Path.Combine(Path.GetDirectoryName(state)!, Name)).FullName;
}
