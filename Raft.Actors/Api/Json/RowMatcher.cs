using System.Text.Json.Nodes;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Finds the value that succeeds each value of a stored row in the row that replaces it. A value whose successor is ambiguous
/// gets none.
/// </summary>
internal static class RowMatcher
{
    public static IEnumerable<(RowNode Stored, RowNode Written)> Match(RowNode stored, RowNode written)
    {
        if (stored.Json is null || written.Json is null || stored.Shape != written.Shape)
        {
            return [];
        }

        return MatchChildren(stored, written).SelectMany(static one => Match(one.Stored, one.Written)).Prepend((stored, written));
    }

    private static IEnumerable<(RowNode Stored, RowNode Written)> MatchChildren(RowNode stored, RowNode written)
    {
        var before = stored.Children.ToLookup(static child => child.Identity);
        var after = written.Children.ToLookup(static child => child.Identity);
        var inPlace = stored.Children.Zip(written.Children).Where(static pair => pair.First.Identity == pair.Second.Identity);

        // If a list both lost and gained items, then an item may have been changed into what another one was: [1, 2] to [2, 3].
        if (stored.Shape.Kind is JsonShapeKind.List or JsonShapeKind.Set && HasMore(before, after) && HasMore(after, before))
        {
            return inPlace.Where(pair => IsUnambiguous(before[pair.First.Identity], after[pair.First.Identity], isInPlace: true));
        }

        var unmoved = inPlace.Select(static pair => pair.First).ToHashSet();
        return before.Where(equal => IsUnambiguous(equal, after[equal.Key], equal.All(unmoved.Contains)))
            .SelectMany(equal => equal.Zip(after[equal.Key]));
    }

    private static bool HasMore(ILookup<string, RowNode> one, ILookup<string, RowNode> other) =>
        one.Any(equal => equal.Count() > other[equal.Key].Count());

    /// <summary>Returns whether items that are equal for this release can be matched in their order.</summary>
    private static bool IsUnambiguous(IEnumerable<RowNode> before, IEnumerable<RowNode> after, bool isInPlace) =>
        after.Count().CompareTo(before.Count()) switch
        {
            0 => true,
            > 0 => isInPlace,

            // It is unknown which of them were removed, so that must make no difference.
            _ => before.All(item => JsonNode.DeepEquals(item.Json, before.First().Json)),
        };
}
