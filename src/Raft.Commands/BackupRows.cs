using System.Runtime.CompilerServices;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Tables.Inspection;
using Raft.Tables.Rows;

namespace Raft.Commands;

/// <summary>Reads the rows of the typed state machines in a backup, with one block in memory at a time.</summary>
internal static class BackupRows
{
    /// <summary>Verifies the whole backup, and then reads the rows of one group or of all.</summary>
    /// <exception cref="InvalidDataException">The backup is damaged.</exception>
    public static async IAsyncEnumerable<(string Group, RowView Row)> ReadAsync(
        Stream backup, ObjectCodec codec, string? onlyGroup, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var verified = await VerifiedBackup.VerifyAsync(codec, backup, onlyGroup is null ? [] : [onlyGroup], cancellationToken);
        await using var decoded = verified.Open();
        var reader = new BackupReader(decoded);
        var parts = from listed in verified.Manifest.Groups
                    where listed.Name == (onlyGroup ?? listed.Name)
                    orderby listed.Part.Number
                    select (listed.Name, listed.Part);
        foreach (var (name, part) in parts)
        {
            var blocks = reader.BlocksOfAsync(part, cancellationToken);
            await foreach (var row in ReadPartAsync(blocks))
            {
                yield return (name, row);
            }
        }
    }

    private static async IAsyncEnumerable<RowView> ReadPartAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        var text = new RowText();
        var rows = new Queue<StoredRow>();
        using var snapshot = new RowSnapshot.Reader(rows.Enqueue, install: null);
        await foreach (var (position, block) in blocks.Index())
        {
            if (position == 0 && !RowSnapshot.IsFirstBlock(block.Span))
            {
                yield break;
            }

            snapshot.Add(block);
            while (rows.TryDequeue(out var row))
            {
                text.Observe(row.ToWrite());
                if (text.Describe(row) is { } view)
                {
                    yield return view;
                }
            }
        }
    }
}
