using System.Text.Json.Nodes;

namespace Raft.Tables.Json;

/// <summary>
/// Finds the stored value that each value of a written row succeeds: the one that its object was loaded from, or else the one
/// under the same property or key, or else an equal item of the same list. An instance serves one transaction.
/// </summary>
internal sealed class RowMatcher
{
    private readonly Dictionary<object, RowNode> _origins = new(ReferenceEqualityComparer.Instance);

    public RowCopies Copies { get; } = new();

    /// <summary>Remembers the origin of each object of a row, before a handler can change or move them.</summary>
    public void AddOrigins(RowNode stored, RowNode loaded)
    {
        foreach (var (origin, node) in new RowMatcher().Match(stored, loaded))
        {
            if (node?.Instance is { } instance and not ValueType)
            {
                _origins[instance] = origin;
            }

            if (node?.Instance is { } read && CarryOver.FindUnknownData(origin) is { } unknown)
            {
                Copies.Add(read, unknown);
            }
        }
    }

    /// <summary>
    /// Returns the stored values with their successors. That is null for an item that has left a list into which a new object
    /// was put: nothing shows whether that is its changed copy. A successor may have another derived type.
    /// </summary>
    public IEnumerable<(RowNode Stored, RowNode? Written)> Match(RowNode? underSameKey, RowNode written)
    {
        var stored = FindOrigin(written) ?? underSameKey;
        if (stored?.Json is null || written.Json is null)
        {
            return written.Children.SelectMany(child => Match(null, child));
        }

        var before = stored.IsSequence ? ExceptOrigins(stored.Children, written.Children) : stored.Children;
        var after = Array.FindAll(written.Children, child => FindOrigin(child) is null);
        var predecessors = Pair(before, after, stored.IsSequence).ToDictionary(pair => pair.Written, pair => pair.Stored);
        var hasNewItem = stored.IsSequence && after.Any(item => item.Json is not null && !predecessors.ContainsKey(item));
        var unclear = hasNewItem ? before.Except(predecessors.Values).SelectMany(static item => item.SelfAndDescendants()) : [];
        return written.Children.SelectMany(child => Match(predecessors.GetValueOrDefault(child), child))
            .Concat(unclear.Select(static node => (node, (RowNode?)null)))
            .Prepend((stored, written));
    }

    private static IEnumerable<(RowNode Stored, RowNode Written)> Pair(RowNode[] stored, RowNode[] written, bool isSequence)
    {
        var before = stored.ToLookup(static child => child.Identity);
        var after = written.ToLookup(static child => child.Identity);
        var inPlace = stored.Zip(written).Where(static pair => pair.First.Identity == pair.Second.Identity);

        // If a list both lost and gained items, then an item may have been changed into what another one was: [1, 2] to [2, 3].
        if (isSequence && HasMore(before, after) && HasMore(after, before))
        {
            return inPlace.Where(pair => IsUnambiguous(before[pair.First.Identity], after[pair.First.Identity], isInPlace: true));
        }

        var unmoved = inPlace.Select(static pair => pair.First).ToHashSet();
        return before.Where(equal => IsUnambiguous(equal, after[equal.Key], equal.All(unmoved.Contains)))
            .SelectMany(equal => equal.Zip(after[equal.Key]));
    }

    private static bool HasMore(ILookup<string, RowNode> left, ILookup<string, RowNode> right) =>
        left.Any(equal => equal.Count() > right[equal.Key].Count());

    /// <summary>Returns whether items that are equal for this release can be matched in their order.</summary>
    private static bool IsUnambiguous(IEnumerable<RowNode> before, IEnumerable<RowNode> after, bool isInPlace) =>
        after.Count().CompareTo(before.Count()) switch
        {
            0 => true,
            > 0 => isInPlace,

            // It is unknown which of them were removed, so that must make no difference.
            _ => before.All(item => JsonNode.DeepEquals(item.Json, before.First().Json)),
        };

    private RowNode? FindOrigin(RowNode node) =>
        node.Instance is { } instance && _origins.TryGetValue(instance, out var origin) && origin.Shape.Type == node.Shape.Type
            ? origin
            : null;

    /// <summary>Returns the stored items whose objects are no longer in their list.</summary>
    private RowNode[] ExceptOrigins(RowNode[] stored, RowNode[] written)
    {
        var kept = written.Select(FindOrigin).OfType<RowNode>().ToLookup(static origin => origin.Json?.ToJsonString());
        var origins = stored.GroupBy(static item => item.Json?.ToJsonString()).SelectMany(all => all.Take(kept[all.Key].Count()));
        return [.. stored.Except(origins)];
    }
}
