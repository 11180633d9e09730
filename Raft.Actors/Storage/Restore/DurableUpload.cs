using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Restore;

/// <summary>
/// The upload of an on-disk state. Such a state resumes from its last commit instead of a snapshot, so the file must survive a
/// restart. The bookmark has its length and checksum; a replay writes the bytes beyond that length again.
/// </summary>
/// <remarks>
/// If the file cannot be written, or turns out to be missing or damaged, the upload is lost on this replica. It still counts the
/// chunks, so it decides every step as the others do. Only completing the restore needs the bytes.
/// </remarks>
/// <param name="fileSystem">The file system.</param>
/// <param name="path">The file's path.</param>
/// <param name="received">The length and the checksum of the bytes that the file should hold already.</param>
/// <param name="onLost">Reports the loss. It is called on any thread.</param>
internal sealed class DurableUpload(IFileSystem fileSystem, string path, BlockDigest received, Action<string> onLost) : IUpload
{
    private const int BlockBytes = 64 * 1024;

    // Views are read on other threads, while chunks are appended or a checkpoint deletes the file.
    private const FileShare Share = FileShare.ReadWrite | FileShare.Delete;

    private volatile string? _loss;
    private long _syncedLength = received.Bytes;
    private bool _isNameSynced;

    public long Length { get; private set; } = received.Bytes;

    public uint Checksum { get; private set; } = received.Checksum;

    /// <summary>Why this replica lacks the bytes; null unless that has been noticed.</summary>
    public string? Loss => _loss;

    private string Folder => Path.GetDirectoryName(path)!;

    public void Append(ReadOnlySpan<byte> chunk)
    {
        try
        {
            if (_loss is null)
            {
                using var file = OpenOrCreate();
                file.Write(chunk, Length);
            }
        }
        catch (Exception failure) when (IsFileFailure(failure))
        {
            Lose(failure.Message);
        }

        Length += chunk.Length;
        Checksum = Crc32C.Continue(Checksum, chunk);
    }

    /// <summary>Makes the bytes durable. Call it before a commit whose bookmark counts them.</summary>
    public void Sync()
    {
        if (_loss is not null || _syncedLength == Length)
        {
            return;
        }

        try
        {
            using var file = fileSystem.Open(path, FileAccess.ReadWrite, Share);
            file.Sync();
            if (!_isNameSynced)
            {
                fileSystem.SyncDirectory(Folder);
            }

            _isNameSynced = true;
            _syncedLength = Length;
        }
        catch (Exception failure) when (IsFileFailure(failure))
        {
            Lose(failure.Message);
        }
    }

    public IStateMachineSnapshot TakeSnapshot() => new View(this, Length, Checksum);

    /// <summary>Reads the whole file, and returns why it lacks the received bytes; null if it has them.</summary>
    public string? FindLoss()
    {
        try
        {
            _ = Read(Length, Checksum).Count();
            return null;
        }
        catch (RestoreObstacleException lost)
        {
            return lost.Message;
        }
    }

    public void Dispose()
    {
        // After a crash the state may return to a commit that needs the file, so only a checkpoint deletes it.
    }

    private static bool IsFileFailure(Exception failure) => failure is IOException or UnauthorizedAccessException;

    private IFile OpenOrCreate()
    {
        if (!fileSystem.FileExists(path))
        {
            fileSystem.CreateDirectory(Folder, isRoot: true);
            fileSystem.Create(path).Dispose();
        }

        return fileSystem.Open(path, FileAccess.ReadWrite, Share);
    }

    private IEnumerable<ReadOnlyMemory<byte>> Read(long length, uint expected)
    {
        var buffer = new byte[Math.Min(BlockBytes, length)];
        var checksum = 0u;
        for (var offset = 0L; offset < length; offset += BlockBytes)
        {
            var block = buffer.AsMemory(0, (int)Math.Min(BlockBytes, length - offset));
            ReadBlock(block.Span, offset);
            checksum = Crc32C.Continue(checksum, block.Span);
            yield return block;
        }

        if (checksum != expected)
        {
            throw new RestoreObstacleException(Lose($"its checksum is {checksum:X8}, expected {expected:X8}"));
        }
    }

    private void ReadBlock(Span<byte> block, long offset)
    {
        if (_loss is { } loss)
        {
            throw new RestoreObstacleException(loss);
        }

        try
        {
            using var file = fileSystem.Open(path, FileAccess.Read, Share);
            if (file.Read(block, offset) < block.Length)
            {
                throw new EndOfStreamException($"it ends before byte {offset + block.Length}");
            }
        }
        catch (Exception failure) when (IsFileFailure(failure))
        {
            throw new RestoreObstacleException(Lose(failure.Message));
        }
    }

    private string Lose(string cause)
    {
        var loss = $"the upload in {path} is lost ({cause}); check the disk, and run the restore again";
        _loss = loss;
        onLost(loss);
        return loss;
    }

    private sealed class View(DurableUpload upload, long length, uint checksum) : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => upload.Read(length, checksum);

        public void Dispose()
        {
            // The file is open only while a block is read.
        }
    }
}
