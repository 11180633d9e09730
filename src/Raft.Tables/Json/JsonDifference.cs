using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;

namespace Raft.Tables.Json;

/// <summary>Compares JSON by value, so that neither the order of properties nor the spelling of numbers matters.</summary>
internal static class JsonDifference
{
    /// <summary>Returns the path of a property that differs, or <c>$</c> for the whole value; null if none does.</summary>
    public static string? Find(Type type, byte[] left, byte[] right) =>
        !left.AsSpan().SequenceEqual(right) && Find(JsonNode.Parse(left), JsonNode.Parse(right), path: null) is { } path
            ? JsonPaths.WithoutKeys(path, type)
            : null;

    /// <summary>Returns the path of a stored value that reading has changed, outside of converters; null if none.</summary>
    /// <param name="stored">The stored value.</param>
    /// <param name="read">The same after this release has read and written it.</param>
    public static string? FindAltered(RowNode stored, RowNode read)
    {
        if (stored.Shape.Kind == JsonShapeKind.Opaque || JsonNode.DeepEquals(stored.Json, read.Json))
        {
            return null;
        }

        if (stored.Json is null)
        {
            return read.Json!.GetPath()[1..];
        }

        var hasSameSize = stored.Shape.Kind == JsonShapeKind.Record || stored.Children.Length == read.Children.Length;
        var isKept = stored.Json is JsonValue ? stored.Normalize() == read.Normalize() : read.Json is not null && hasSameSize;
        if (!isKept || KeysOf(stored).Except(KeysOf(read)).Any())
        {
            return stored.Json.GetPath()[1..];
        }

        var parts = stored.Shape.Kind == JsonShapeKind.List
            ? stored.Children.Zip(read.Children, FindAltered)
            : stored.Children.Join(read.Children.DistinctBy(IdentityOf), IdentityOf, IdentityOf, FindAltered);
        return parts.FirstOrDefault(static found => found is not null);

        static string IdentityOf(RowNode node) => node.Identity;
    }

    /// <summary>Returns the items of a set or the keys of a dictionary, if every release spells them alike.</summary>
    private static IEnumerable<string> KeysOf(RowNode node) =>
        node.Shape is { Kind: JsonShapeKind.Set, Element.Kind: JsonShapeKind.Scalar } || node.Shape.Key.Type == typeof(string)
            ? node.Children.Select(static child => child.Identity)
            : [];

    private static string? Find(JsonNode? left, JsonNode? right, string? path)
    {
        if (left is not JsonObject first || right is not JsonObject second)
        {
            return JsonNode.DeepEquals(left, right) ? null : path ?? "$";
        }

        return first.Concat(second)
            .Select(static member => member.Key)
            .Except([JsonDefaults.PropertyName])
            .Select(name => Find(first[name], second[name], path is null ? name : $"{path}.{name}"))
            .FirstOrDefault(static found => found is not null);
    }
}
