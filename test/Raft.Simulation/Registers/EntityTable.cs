using Raft.Actors.StateMachine;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Simulation.Entities;

namespace Raft.Simulation.Registers;

/// <summary>The real <see cref="EntityLog"/> on a store in memory, beside the registers of each state on disk.</summary>
/// <param name="store">Its store.</param>
/// <param name="observe">Looks at the index, the bytes and the answer of each command.</param>
internal sealed class EntityTable(MemoryEventStore store, Action<long, ReadOnlyMemory<byte>, byte[]> observe)
{
    // No register has this key, and no query of the locks begins so.
    private static readonly byte[] Prefix = BitConverter.GetBytes(-2);

    public MemoryEventStore Store => store;

    public EntityLog Log { get; } = new(store);

    /// <summary>Stands for the heads and for the rows that count; 0 before the first command.</summary>
    public ulong Digest
    {
        get
        {
            var rows = (MemoryRows)store.Rows;
            var digest = (ulong)((rows.Totals.LastPosition << 32) + rows.Totals.Changes);
            foreach (var head in rows.AllHeads)
            {
                digest = TestKit.World.Digest.Mix(digest, (ulong)((head.Highest << 40) + (head.DeletedTo << 20) + head.Revision));
            }

            foreach (var row in rows.AllEvents)
            {
                digest = rows.IsDeleted(row) ? digest : TestKit.World.Digest.Mix(digest, (ulong)row.Position);
            }

            digest = rows.AllParts.Aggregate(digest, static (before, row) => TestKit.World.Digest.Of(row.Bytes.Span, before));
            return rows.AllSnapshots.Aggregate(digest, static (before, row) => before + (ulong)row.Stamp);
        }
    }

    /// <summary>The bytes of a command of the log, with a number that no other has.</summary>
    public static byte[] ToBytes(long id, EntityCommand command) =>
        [.. new RegisterCommand(id, OperationKind.Persist, 0, 0, 0).ToBytes(), .. EntityCodec.Encode(command)];

    /// <summary>Marks a query or a block as the entities'.</summary>
    public static byte[] Wrap(ReadOnlyMemory<byte> bytes) => [.. Prefix, .. bytes.Span];

    public static bool TryUnwrap(ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> inner)
    {
        inner = bytes.Span.StartsWith(Prefix) ? bytes[Prefix.Length..] : default;
        return !inner.IsEmpty;
    }

    public object? Apply(in Command command)
    {
        var bytes = command.Bytes[RegisterCommand.Size..];
        var answer = (byte[])Log.Apply(command with { Bytes = bytes })!;
        observe(command.Index, bytes, answer);
        return answer;
    }
}
