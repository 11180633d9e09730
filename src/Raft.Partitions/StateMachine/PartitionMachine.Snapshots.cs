using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// Snapshot support. A partition's snapshot consists of a header, the received bytes of an incoming slot copy, and the slots.
/// </summary>
internal sealed partial class PartitionMachine
{
    public IStateMachineSnapshot TakeSnapshot()
    {
        var header = new Header(_isOpen, _members, _lastConcludedMove, _frozen, _incoming?.Id, _incoming?.Length ?? 0);
        var slots = new SlotSnapshot(Numbered(_slots), Guard, _blank);
        var incoming = _incoming?.TakeSnapshot() ?? new BlockSnapshot([]);
        var snapshot = new BlockSnapshot([PartitionJson.Write(header)], incoming, slots);

        // The member list is excluded from the comparison between replicas, because it only mirrors the Raft configuration in
        // the log. An incoming slot copy is included, because its bytes come from the log. Frozen slots are compared like all
        // others, and not through the outgoing copy, whose bytes are specific to one replica.
        return slots.IsCanonical
            ? snapshot.AsCanonical(
                () => $"partition/1 {slots.Format}",
                () => incoming.Blocks().Prepend(PartitionJson.Write(header with { Members = new(0, []) }))
                    .Concat(slots.CanonicalBlocks()))
            : snapshot;
    }

    private sealed record Header(bool IsOpen, Members Members, long Concluded, Frozen? Frozen, SlotCopyId? Incoming, long Taken);

    private sealed class Restore(PartitionMachine machine) : IStateMachineRestore
    {
        private readonly SlotSnapshot.Reader _slots = new(machine._factory, machine.Guard);
        private Header? _header;
        private IncomingCopy? _incoming;

        public void Add(ReadOnlyMemory<byte> block)
        {
            if (_header is null)
            {
                _header = PartitionJson.Read<Header>(block);
                _incoming = _header.Incoming is { } copyId ? machine.CreateIncoming(copyId) : null;
            }
            else if (_incoming?.Length < _header.Taken)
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
            machine.DropCopies();
            machine._incoming = _incoming;
            _incoming = null;
        }

        public void Dispose()
        {
            _incoming?.Dispose();
            _slots.Dispose();
        }
    }
}
