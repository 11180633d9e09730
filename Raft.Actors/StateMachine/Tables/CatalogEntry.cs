using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Keys;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>The stored description of a table. It is a row, so a restore or a slot move takes it along with the others.</summary>
/// <param name="KeyType">The structure of the keys' bytes.</param>
/// <param name="CompleteIndexes">The IDs of the indexes that have an entry for every row.</param>
/// <param name="Plan">Identifies the indexes and the version with which rows were last written.</param>
/// <param name="BackfillFrom">The key from which rows may not follow that plan yet; null if all do.</param>
internal sealed record CatalogEntry(KeyFormat KeyType, ImmutableArray<ulong> CompleteIndexes, ulong Plan, byte[]? BackfillFrom)
{
    public static CatalogEntry Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var keyType = KeyFormat.Read(ref reader);
        return new CatalogEntry(keyType, reader.Hashes(ushort.MaxValue, "indexes"), reader.Hash(), BackfillFrom: null)
        {
            BackfillFrom = reader.Bool() ? reader.Bytes().ToArray() : null,
        };
    }

    /// <summary>Changes to another plan. An index that the plan lacks will miss writes, so it is no longer complete.</summary>
    public CatalogEntry SwitchTo(CatalogEntry target) =>
        target with { CompleteIndexes = [.. CompleteIndexes.Intersect(target.CompleteIndexes)], BackfillFrom = [] };

    public byte[] Encode()
    {
        var writer = new WireWriter(64);
        KeyType.Write(ref writer);
        writer.Hashes(CompleteIndexes);
        writer.Hash(Plan);
        writer.Bool(BackfillFrom is not null);
        if (BackfillFrom is not null)
        {
            writer.Bytes(BackfillFrom);
        }

        return writer.ToArray();
    }
}
