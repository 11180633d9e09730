using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Simulation.Entities;

namespace Raft.Simulation.Registers;

/// <summary>
/// The real <see cref="EntityLog"/> on an in-memory store. Every simulated durable state machine has one alongside its
/// registers.
/// </summary>
/// <param name="store">The entity log's store.</param>
/// <param name="observe">A callback that receives the index, term, bytes and result of each command.</param>
internal sealed class EntityTable(MemoryEventStore store, Action<long, long, ReadOnlyMemory<byte>, byte[]> observe)
{
    // The prefix is unambiguous: no register has the key -2, and no lock query starts with these bytes.
    private static readonly byte[] Prefix = BitConverter.GetBytes(-2);

    public MemoryEventStore Store => store;

    public EntityLog Log { get; } = new(store);

    /// <summary>
    /// A digest of each entity's sequence numbers and revision, and of all non-deleted rows. It is 0 before the first
    /// command.
    /// </summary>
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

    /// <summary>Encodes an entity command for the log, with a unique command ID.</summary>
    public static byte[] ToBytes(long id, EntityCommand command) =>
        [.. new RegisterCommand(id, OperationKind.Persist, 0, 0, 0).ToBytes(), .. EntityCodec.Encode(command)];

    /// <summary>Adds the prefix that marks a query or snapshot block as belonging to the entities.</summary>
    public static byte[] Wrap(ReadOnlyMemory<byte> bytes) => [.. Prefix, .. bytes.Span];

    public static bool TryUnwrap(ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> inner)
    {
        inner = bytes.Span.StartsWith(Prefix) ? bytes[Prefix.Length..] : default;
        return !inner.IsEmpty;
    }

    public object? Apply(in Command command)
    {
        var bytes = command.Bytes[RegisterCommand.Size..];
        var result = (byte[])Log.Apply(command with { Bytes = bytes })!;
        observe(command.Index, command.Term, bytes, result);
        return result;
    }
}
