using Raft.Actors.StateMachine;
using Raft.Partitions.Messages;

namespace Raft.Partitions.State;

/// <summary>
/// Snapshot support. A partition's snapshot consists of a header, the received bytes of an incoming slot copy, and the slots.
/// </summary>
internal sealed partial class PartitionMachine
{
    private const int BlockBytes = 64 * 1024;

    public IStateMachineSnapshot TakeSnapshot()
    {
        var header = new Header(_isOpen, _members, _lastConcludedMove, _frozen, _incoming?.Id, _incoming?.Bytes.Length ?? 0);
        List<ReadOnlyMemory<byte>> blocks = [PartitionJson.Write(header)];
        for (var offset = 0; offset < header.Taken; offset += BlockBytes)
        {
            blocks.Add(_incoming!.Slice(offset, BlockBytes));
        }

        var slots = new SlotSnapshot(Numbered(_slots), _blank);
        var snapshot = new BlockSnapshot(blocks, slots);

        // The member list is excluded from the comparison between replicas, because it only mirrors the Raft configuration in
        // the log. An incoming slot copy is included, because its bytes come from the log. Frozen slots are compared like all
        // others, and not through the outgoing copy, whose bytes are specific to one replica.
        return slots.IsCanonical
            ? snapshot.AsCanonical(
                () => $"partition/1 {slots.Format}",
                () => blocks.Skip(1).Prepend(PartitionJson.Write(header with { Members = new(0, []) }))
                    .Concat(slots.CanonicalBlocks()))
            : snapshot;
    }

    private sealed record Header(bool IsOpen, Members Members, long Concluded, Frozen? Frozen, SlotCopyId? Incoming, int Taken);

    private sealed class Restore(PartitionMachine machine) : IStateMachineRestore
    {
        private readonly SlotSnapshot.Reader _slots = new(machine._factory);
        private Header? _header;
        private SlotCopy? _incoming;

        public void Add(ReadOnlyMemory<byte> block)
        {
            if (_header is null)
            {
                _header = PartitionJson.Read<Header>(block);
                _incoming = _header.Incoming is { } copyId ? new SlotCopy(copyId) : null;
            }
            else if (_incoming?.Bytes.Length < _header.Taken)
            {
                _incoming.Add(block.Span);
            }
            else
            {
                _slots.Add(block);
            }
        }

        public void Check() => throw BlockSnapshot.ManualRestoreNotSupported();

        public void Complete()
        {
            machine._slots = _slots.Complete();
            (machine._isOpen, machine._members, machine._lastConcludedMove, machine._frozen, _, _) = _header!;
            (machine._incoming, machine._outgoing) = (_incoming, null);
        }

        public void Dispose() => _slots.Dispose();
    }
}
