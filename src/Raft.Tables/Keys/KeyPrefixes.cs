using System.Collections.Concurrent;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Keys;

/// <summary>
/// Decides whether a type is that of a key's first parts. Equal bytes are not enough: an order's ID would select the rows of the
/// customer with the same number.
/// </summary>
internal static class KeyPrefixes
{
    private static readonly ConcurrentDictionary<(KeyCodec Key, KeyCodec Prefix), bool> Results = [];

    public static bool BeginsWith(KeyCodec key, KeyCodec prefix) =>
        Results.GetOrAdd((key, prefix), static pair => Matches(pair.Key, pair.Prefix));

    /// <summary>Returns whether a key's first part is a string, also one in a typed ID.</summary>
    public static bool BeginsWithText(KeyCodec key) =>
        key is CompositeKey composite ? BeginsWithText(composite.Parts[0]) : key.Type == typeof(string);

    /// <summary>Names the declared types of a key's parts.</summary>
    public static string Describe(KeyCodec key) => key switch
    {
        CompositeKey { Parts: [_, _, ..] parts } => $"({string.Join(", ", parts.Select(Describe))})",
        _ when Nullable.GetUnderlyingType(key.Type) is { } value => $"{ScalarSchemas.NameOf(value)}?",
        _ => ScalarSchemas.NameOf(key.Type),
    };

    private static bool Matches(KeyCodec key, KeyCodec prefix)
    {
        var remaining = new List<KeyCodec> { key };
        foreach (var part in Flatten(prefix))
        {
            while (remaining is [CompositeKey first, ..] && !IsSameType(first, part) && (first == key || !IsTypedId(first)))
            {
                remaining = [.. first.Parts, .. remaining.Skip(1)];
            }

            if (remaining.Count == 0 || !IsSameType(remaining[0], part))
            {
                return false;
            }

            remaining.RemoveAt(0);
        }

        return true;
    }

    private static bool IsTypedId(CompositeKey key) => key is { IsTuple: false, Parts: [_] };

    private static IEnumerable<KeyCodec> Flatten(KeyCodec key) =>
        key is CompositeKey { IsTuple: true } tuple ? tuple.Parts.SelectMany(Flatten) : [key];

    // The literal 7 is an int, also where a long is meant.
    private static bool IsSameType(KeyCodec left, KeyCodec right) =>
        left.Type == right.Type || (ScalarSchemas.IsInteger(left.Type) && ScalarSchemas.IsInteger(right.Type));
}
