using System.Buffers.Binary;
using Raft.Actors.Snapshots;
using Raft.Partitions.Messages;

namespace Raft.Partitions.State;

/// <summary>
/// The serialized copy of the slots that a source partition has frozen: the blocks of their snapshot, each prefixed with its
/// length. It is written in steps, so that the partition serves its other slots in between.
/// </summary>
internal sealed class OutgoingCopy(SlotSnapshot snapshot, long move, int version, string? directory) : IDisposable
{
    private readonly Spool _bytes = new(directory);
    private IEnumerator<ReadOnlyMemory<byte>>? _blocks = snapshot.Blocks().GetEnumerator();
    private string _hash = string.Empty;

    /// <summary>The copy's ID. Until the copy is complete, it has the length so far and no hash.</summary>
    public SlotCopyId Id => new(move, _bytes.Length, _hash, version);

    /// <summary>Serializes further blocks, until the copy is complete or exceeds the given length.</summary>
    public void WriteUpTo(long length)
    {
        Span<byte> prefix = stackalloc byte[sizeof(int)];
        while (_blocks is not null && _bytes.Length <= length)
        {
            if (_blocks.MoveNext())
            {
                BinaryPrimitives.WriteInt32LittleEndian(prefix, _blocks.Current.Length);
                _bytes.Append(prefix);
                _bytes.Append(_blocks.Current.Span);
            }
            else
            {
                _hash = _bytes.GetHash();
                CloseSnapshot();
            }
        }
    }

    public byte[] Read(long offset, int maxBytes)
    {
        var chunk = new byte[Math.Clamp(_bytes.Length - offset, 0, maxBytes)];
        _bytes.Read(offset, chunk);
        return chunk;
    }

    /// <inheritdoc cref="Spool.SyncIfDue"/>
    public void SyncIfDue() => _bytes.SyncIfDue();

    public void Dispose()
    {
        _bytes.Dispose();
        CloseSnapshot();
    }

    private void CloseSnapshot()
    {
        if (_blocks is { } blocks)
        {
            _blocks = null;
            blocks.Dispose();
            snapshot.Dispose();
        }
    }
}
