using System.Buffers.Binary;
using System.Runtime.ExceptionServices;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Snapshots;
using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The part of an <see cref="OutgoingCopy"/> that a target partition has received. Only the bytes are replicated state,
/// because a restore in progress has no snapshot. Each replica restores the slots from them as they arrive, so that
/// concluding the move takes no time.
/// </summary>
internal sealed class IncomingCopy(SlotCopyId id, Func<IStateMachine> factory, SnapshotGuard guard, string? directory)
    : IDisposable
{
    private readonly Spool _bytes = new(directory);
    private SlotSnapshot.Reader? _reader = new(factory, guard);
    private byte[] _block = [];
    private long _restoredBytes;
    private Slot?[]? _slots;
    private ExceptionDispatchInfo? _failure;

    public SlotCopyId Id => id;

    public long Length => _bytes.Length;

    public bool IsComplete => Length == id.Length && _bytes.GetHash() == id.Hash;

    public void Add(ReadOnlySpan<byte> chunk)
    {
        _bytes.Append(chunk);
        try
        {
            Restore();
        }
        catch (Exception exception)
        {
            // The failure may be specific to this replica, so it must affect neither the state nor the command's result.
            _failure = ExceptionDispatchInfo.Capture(exception);
            CloseReader();
        }
    }

    /// <summary>Returns the slots of a complete copy, indexed by slot number, or throws what their restore threw.</summary>
    public Slot?[] GetSlots()
    {
        _failure?.Throw();
        return _slots ?? throw new InvalidDataException($"the copy of move {id.Move} ends within a block");
    }

    public IStateMachineSnapshot TakeSnapshot() => _bytes.TakeSnapshot();

    /// <inheritdoc cref="Spool.SyncIfDue"/>
    public void SyncIfDue() => _bytes.SyncIfDue();

    public void Dispose()
    {
        _bytes.Dispose();
        CloseReader();
    }

    private void Restore()
    {
        Span<byte> prefix = stackalloc byte[sizeof(int)];
        while (_reader is not null && Length - _restoredBytes >= prefix.Length)
        {
            _bytes.Read(_restoredBytes, prefix);
            var start = _restoredBytes + prefix.Length;
            var length = BinaryPrimitives.ReadInt32LittleEndian(prefix);
            if (start + length > Length)
            {
                return;
            }

            _block = _block.Length < length ? new byte[length] : _block;
            _bytes.Read(start, _block.AsSpan(0, length));
            _reader.Add(_block.AsMemory(0, length));
            _restoredBytes = start + length;
        }

        if (_reader is not null && _restoredBytes == id.Length && IsComplete)
        {
            _slots = _reader.Complete();
            CloseReader();
        }
    }

    private void CloseReader()
    {
        using var reader = _reader;
        _reader = null;
    }
}
