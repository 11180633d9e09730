using System.Buffers.Binary;
using Raft.Actors.StateMachine.Rows;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>Keeps the <see cref="RowLayout"/> of each version of a table's rows, or of the root row, among the rows.</summary>
/// <param name="type">The rows' type in this release.</param>
/// <param name="prefix">The start of the rows' keys.</param>
internal sealed class StoredLayouts(RowType type, byte[] prefix)
{
    /// <exception cref="NotSupportedException">This release would misread the rows. Without rows, any layout is fine.</exception>
    public void RequireCompatible(IRowReader rows)
    {
        for (var stage = 0; stage <= type.Migrations.Count; stage++)
        {
            var layout = RowLayout.Of(type.CodecAt(stage));
            if (rows.Seek(KeyOf(type.VersionOf(stage)), SeekMode.At) is not { } stored || layout.IsIncludedIn(stored.Value))
            {
                continue;
            }

            foreach (var first in KeyRange.All.Read(rows, prefix).Take(1))
            {
                var conflict = layout.FindConflict(RowLayout.Decode(stored.Value))
                    ?? type.FindVaryingDefault(RowValue.Decode(first.Value));
                if (conflict is not null)
                {
                    throw new NotSupportedException($"this release cannot use {type.Owner}, so roll back or fix it: {conflict}");
                }
            }
        }
    }

    /// <summary>Adds this release's columns to the layout of a row that it writes.</summary>
    public void Record(Transaction transaction, RowValue written)
    {
        var layout = RowLayout.Of(type.CodecOf(written));
        var key = KeyOf(written.Version);
        if (transaction.Seek(key, SeekMode.At) is not { } row)
        {
            transaction.Put(key, layout.EncodeWith(null));
        }
        else if (!layout.IsIncludedIn(row.Value))
        {
            // Only an empty table gets here with a conflict.
            var stored = RowLayout.Decode(row.Value);
            transaction.Put(key, layout.EncodeWith(layout.FindConflict(stored) is null ? stored : null));
        }
    }

    private byte[] KeyOf(int version)
    {
        byte[] key = [(byte)RowKind.Layout, .. prefix, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(^sizeof(int)), version);
        return key;
    }
}
