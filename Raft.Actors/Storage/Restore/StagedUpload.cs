using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Storage.Restore;

/// <summary>
/// The upload of an in-memory state, in a temporary file. If the file cannot be written, as on a server whose only storage is a
/// database, the rest stays in memory.
/// </summary>
/// <param name="directory">The directory for the file; null to keep all bytes in memory, as the simulation does.</param>
/// <param name="onWriteFailed">Reports that the file cannot be written.</param>
internal sealed class StagedUpload(string? directory, Action<Exception> onWriteFailed) : IUpload
{
    private readonly Spool _spool = new(directory);
    private readonly List<ReadOnlyMemory<byte>> _unwritten = [];

    public long Length { get; private set; }

    public uint Checksum { get; private set; }

    public void Append(ReadOnlySpan<byte> chunk)
    {
        if (_unwritten.Count > 0 || !TryWrite(chunk))
        {
            _unwritten.Add(chunk.ToArray());
        }

        Length += chunk.Length;
        Checksum = Crc32C.Continue(Checksum, chunk);
    }

    public IStateMachineSnapshot TakeSnapshot() => new View(_spool.TakeSnapshot(), [.. _unwritten], Checksum);

    public void Dispose() => _spool.Dispose();

    private bool TryWrite(ReadOnlySpan<byte> chunk)
    {
        try
        {
            _spool.SyncIfDue();
            _spool.ReleaseCache();
            _spool.Append(chunk);
            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            onWriteFailed(failure);
            return false;
        }
    }

    private sealed class View(IStateMachineSnapshot written, ReadOnlyMemory<byte>[] unwritten, uint expected)
        : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            var checksum = 0u;
            foreach (var block in written.Blocks().Concat(unwritten))
            {
                checksum = Crc32C.Continue(checksum, block.Span);
                yield return block;
            }

            if (checksum != expected)
            {
                throw new IOException(
                    $"the temporary file of a restore has checksum {checksum:X8}, expected {expected:X8}; check the disk");
            }
        }

        public void Dispose() => written.Dispose();
    }
}
