using System.Runtime.InteropServices;
using Raft.Actors.StateMachine.Rows;
using Raft.Actors.StateMachine.Tables;

namespace Raft.Actors.StateMachine.Typed;

/// <summary>Passes the table rows that transactions write to watchers, with their stored keys and values.</summary>
/// <param name="feed">The feed of the server or slot.</param>
/// <param name="schema">This release's tables.</param>
internal sealed class TableFeed(ChangeFeed feed, StateSchema schema)
{
    private readonly List<KeyChange> _changes = [];
    private bool _hasGap;

    public void Add(StoredRow row, long revision)
    {
        if (RowKeys.KindOf(row.KeySpan) != RowKind.Table)
        {
            return;
        }

        if (row.IsTombstone)
        {
            _changes.Add(new KeyChange(revision, row.Key, null));
        }
        else if (TryGetValue(row, out var value))
        {
            _changes.Add(new KeyChange(revision, row.Key, value));
        }
        else
        {
            _hasGap = true;
        }
    }

    /// <summary>Publishes the added rows together.</summary>
    public void Publish(long revision)
    {
        if (_hasGap)
        {
            feed.Restored(revision);
        }
        else
        {
            feed.AppliedTogether(revision, CollectionsMarshal.AsSpan(_changes));
        }

        _changes.Clear();
        _hasGap = false;
    }

    /// <summary>Gets a row in the type that this release's queries return. It differs until a migration has begun.</summary>
    private bool TryGetValue(StoredRow row, out ReadOnlyMemory<byte> value)
    {
        var stored = RowValue.Decode(row.Value);
        value = row.Value;
        if (FindType(row.KeySpan) is not { } type || stored.Version == type.LatestVersion)
        {
            return true;
        }

        try
        {
            value = new RowValue(type.LatestVersion, [], type.Codec.Write(type.Read(stored))).Encode();
            return true;
        }
        catch (Exception)
        {
            // The application's conversion must not stop a replica. The watchers read the state anew, and get its error then.
            return false;
        }
    }

    private RowType? FindType(ReadOnlySpan<byte> key)
    {
        foreach (var table in schema.Tables)
        {
            if (key.StartsWith(table.Prefix))
            {
                return table.Rows;
            }
        }

        return null;
    }
}
