using System.Runtime.CompilerServices;

namespace Raft.Tables.Rows;

/// <summary>A B+ tree of rows. Damaged memory makes a search throw, but never return a wrong result.</summary>
internal sealed class RowTree : IRowReader
{
    private const int MaxRowsPerNode = 128;

    private TreeNode _root = new();

    // The leaf of the last search. A scan, or a write after a read, continues there (finger search). Concurrent readers may
    // overwrite it, and it may have left the tree, which empties it. Both are harmless, because it is only tried.
    private TreeNode? _finger;

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
    {
        if (_root is { Count: 0, Children: null })
        {
            return null;
        }

        var (leaf, position, isFound) = Locate(key);
        var row = mode switch
        {
            SeekMode.At when !isFound => null,
            SeekMode.After when isFound => leaf.RowAt(position + 1),
            SeekMode.Before => leaf.RowAt(position - 1),
            _ => leaf.RowAt(position),
        };
        return row?.Verify();
    }

    /// <summary>Returns the row at a key, without verifying its value.</summary>
    public StoredRow? Find(ReadOnlySpan<byte> key) => Locate(key) is (var leaf, var position, true) ? leaf[position] : null;

    /// <summary>Returns all rows, unverified. The tree must not change meanwhile.</summary>
    public IEnumerable<StoredRow> Scan()
    {
        for (var leaf = FindFirstLeaf(); leaf is not null; leaf = leaf.Next)
        {
            for (var position = 0; position < leaf.Count; position++)
            {
                yield return leaf[position];
            }
        }
    }

    /// <summary>Skips a number of rows from a key on, a leaf at a time, and returns the next key; null at the end.</summary>
    public byte[]? FindKeyAhead(byte[] from, int rows)
    {
        var (first, position, _) = Locate(from);
        position += rows;
        for (var leaf = first; leaf is not null; leaf = leaf.Next)
        {
            if (position < leaf.Count)
            {
                return leaf[position].VerifyKey().ToArray();
            }

            position -= leaf.Count;
        }

        return null;
    }

    /// <summary>Stores a row, and returns the one that it replaces.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public StoredRow? Put(StoredRow row)
    {
        var (leaf, position, isFound) = Locate(row.KeySpan);
        if (!isFound)
        {
            Insert(leaf, position, row);
            return null;
        }

        var replaced = leaf[position];
        leaf[position] = row;
        return replaced;
    }

    /// <summary>Adds a row of a snapshot to a tree from which nothing was deleted, without a search.</summary>
    /// <exception cref="InvalidDataException">The row's key is not above all others.</exception>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Append(StoredRow row)
    {
        var leaf = _root;
        while (leaf.Children is { } children)
        {
            leaf = children[^1];
        }

        if (leaf.RowAt(leaf.Count - 1)?.KeySpan.SequenceCompareTo(row.KeySpan) >= 0)
        {
            throw new InvalidDataException("the rows of the snapshot are out of order");
        }

        Insert(leaf, leaf.Count, row);
    }

    /// <summary>Deletes a row, and returns it.</summary>
    public StoredRow? Delete(ReadOnlySpan<byte> key)
    {
        var (leaf, position, isFound) = Locate(key);
        if (!isFound)
        {
            return null;
        }

        var deleted = leaf[position];
        leaf.RemoveAt(position);
        if (leaf.Previous is { } left && left.Parent == leaf.Parent && left.Count + leaf.Count <= MaxRowsPerNode / 2)
        {
            leaf.MoveTo(left, from: 0);
        }

        if (leaf.Count == 0 && leaf != _root)
        {
            leaf.Previous?.Next = leaf.Next;
            leaf.Next?.Previous = leaf.Previous;
            RemoveFromParent(leaf);
        }

        return deleted;
    }

    private TreeNode FindFirstLeaf()
    {
        var node = _root;
        while (node.Children is { } children)
        {
            node = children[0];
        }

        return node;
    }

    /// <summary>Returns the position at which a key is, or would be inserted.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private (TreeNode Leaf, int Position, bool IsFound) Locate(ReadOnlySpan<byte> key)
    {
        var node = FindLeaf(key, out var position, out var isFound);
        if (isFound)
        {
            node[position].VerifyKey();
            return (node, position, true);
        }

        // A damaged key, separator or abbreviation misleads a search. Between two intact keys, the row is truly absent.
        if (node.RowAt(position - 1)?.VerifyKey().SequenceCompareTo(key) >= 0
            || node.RowAt(position)?.VerifyKey().SequenceCompareTo(key) <= 0)
        {
            throw new StateDamagedException("the rows in memory are out of order");
        }

        return (node, position, false);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private TreeNode FindLeaf(ReadOnlySpan<byte> key, out int position, out bool isFound)
    {
        if (_finger is { } finger)
        {
            // Beyond a leaf's first and last row, only the separators know where a key belongs.
            position = finger.Search(key, out isFound);
            if (isFound || (position > 0 && position < finger.Count))
            {
                return finger;
            }
        }

        var node = _root;
        position = node.Search(key, out isFound);
        while (node.Children is { } children)
        {
            node = children[isFound ? position + 1 : position];
            position = node.Search(key, out isFound);
        }

        _finger = node == _root ? null : node;
        return node;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void Insert(TreeNode leaf, int position, StoredRow row)
    {
        leaf.Insert(position, row);
        if (leaf.Count < MaxRowsPerNode)
        {
            return;
        }

        // Ascending keys never return to this leaf, so it stays nearly full. If it stayed full, descending keys
        // at its end would get a leaf each.
        var right = new TreeNode { Previous = leaf, Next = leaf.Next };
        leaf.MoveTo(right, from: position == leaf.Count - 1 ? leaf.Count * 7 / 8 : leaf.Count / 2);
        leaf.Next?.Previous = right;
        leaf.Next = right;
        AddToParent(leaf, right[0].ToSeparator(), right);
    }

    /// <summary>Adds the right half of a node that was split.</summary>
    private void AddToParent(TreeNode left, StoredRow separator, TreeNode right)
    {
        if (left.Parent is null)
        {
            _root = new TreeNode { Children = [left] };
            left.Parent = _root;
        }

        var parent = left.Parent;
        var position = parent.Children!.IndexOf(left);
        parent.Insert(position, separator);
        parent.Children.Insert(position + 1, right);
        right.Parent = parent;
        if (parent.Count == MaxRowsPerNode)
        {
            SplitBranch(parent);
        }
    }

    private void SplitBranch(TreeNode branch)
    {
        var middle = branch.Count / 2;
        var separator = branch[middle];
        var right = new TreeNode { Children = branch.Children![(middle + 1)..] };
        right.Children.ForEach(child => child.Parent = right);
        branch.Children.RemoveRange(middle + 1, right.Children.Count);
        branch.RemoveAt(middle);
        branch.MoveTo(right, from: middle);
        AddToParent(branch, separator, right);
    }

    /// <summary>Removes an empty node. Its left sibling takes over its keys, if it has one. Branches are never merged.</summary>
    private void RemoveFromParent(TreeNode node)
    {
        var parent = node.Parent!;
        if (parent.Children!.Count == 1)
        {
            RemoveFromParent(parent);
            return;
        }

        var position = parent.Children.IndexOf(node);
        parent.Children.RemoveAt(position);
        parent.RemoveAt(Math.Max(position - 1, 0));
        while (_root.Children is [var only])
        {
            _root = only;
            only.Parent = null;
        }
    }

    /// <summary>Steps through a range, while the tree does not change. It verifies the keys, but not the values.</summary>
    public ref struct Cursor
    {
        private readonly KeyRange _range;
        private TreeNode? _leaf;
        private int _position;

        /// <summary>Starts at the first row of a range, which must have an upper end if it is descending.</summary>
        public Cursor(RowTree tree, KeyRange range)
        {
            _range = range;
            (_leaf, _position, _) = tree.Locate(range.IsDescending ? range.Before : range.From);
            _position -= range.IsDescending ? 0 : 1;
            MoveNext();
        }

        public StoredRow Current { get; private set; }

        public readonly bool HasRow => _leaf is not null;

        public void MoveNext()
        {
            _position += _range.IsDescending ? -1 : 1;
            if (_position < 0)
            {
                _leaf = _leaf!.Previous;
                _position = (_leaf?.Count ?? 0) - 1;
            }
            else if (_position == _leaf!.Count)
            {
                _leaf = _leaf.Next;
                _position = 0;
            }

            if (_leaf is not null)
            {
                // A damaged key could end the range early, or hide another row.
                Current = _leaf[_position];
                _leaf = _range.EndsBefore(Current.VerifyKey()) ? null : _leaf;
            }
        }
    }

    /// <summary>A leaf, which is empty only as the root, or a branch, whose rows separate its children.</summary>
    private sealed class TreeNode : SortedPage
    {
        public TreeNode? Parent { get; set; }

        /// <summary>Null in a leaf. The keys of a child begin at the separator before it.</summary>
        public List<TreeNode>? Children { get; init; }

        public TreeNode? Previous { get; set; }

        public TreeNode? Next { get; set; }

        /// <summary>Returns the row at a position, which may be one step outside of this leaf.</summary>
        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public StoredRow? RowAt(int position)
        {
            if (position < 0)
            {
                return Previous?[Previous.Count - 1];
            }

            return position < Count ? this[position] : Next?[0];
        }
    }
}
