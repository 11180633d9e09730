using System.Buffers.Binary;
using Raft.Actors.StateMachine.Verifying;
using Raft.Actors.Storage.Snapshots;
using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The serialized copy of the slots that a source partition has frozen: the blocks of their snapshot, each prefixed with its
/// length. It is written in steps, so that the partition serves its other slots in between.
/// </summary>
internal sealed class OutgoingCopy(Func<IStateMachineSnapshot> takeView, long move, int version, string? directory) : IDisposable
{
    private readonly Spool _bytes = new(directory);
    private IEnumerator<long>? _steps;
    private SlotCopyId? _completeId;

    /// <summary>The copy's ID. Until the copy is complete, it has the length so far and no hash.</summary>
    public SlotCopyId Id => _completeId ?? new(move, _bytes.Length, string.Empty, version);

    /// <summary>Serializes or hashes about this many further bytes, unless the copy is complete.</summary>
    public void Advance(long bytes)
    {
        _steps ??= Steps().GetEnumerator();
        while (bytes >= 0 && _steps.MoveNext())
        {
            bytes -= _steps.Current;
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
        _steps?.Dispose();
    }

    private IEnumerable<long> Steps()
    {
        // A view can be read only once. Both are taken at the same moment, so that the hash is that of the copied state.
        using var copied = takeView();
        using var hashed = copied is ICanonicalSnapshot ? takeView() : null;
        var prefix = new byte[sizeof(int)];
        foreach (var block in copied.Blocks())
        {
            BinaryPrimitives.WriteInt32LittleEndian(prefix, block.Length);
            _bytes.Append(prefix);
            _bytes.Append(block.Span);
            yield return prefix.Length + block.Length;
        }

        var hasher = hashed is ICanonicalSnapshot canonical ? new StateHasher([], canonical) : null;
        foreach (var length in hasher?.Steps() ?? [])
        {
            yield return length;
        }

        _completeId = new SlotCopyId(move, _bytes.Length, _bytes.GetHash(), version) { State = hasher?.Hash };
    }
}
