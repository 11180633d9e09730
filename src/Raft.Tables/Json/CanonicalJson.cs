using System.Collections;
using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;

namespace Raft.Tables.Json;

/// <summary>Gives equal values one text, whichever process or tool has written their JSON.</summary>
internal static class CanonicalJson
{
    private static readonly HashSet<Type> UnorderedTypes =
        [typeof(ISet<>), typeof(IReadOnlySet<>), typeof(IImmutableSet<>), typeof(ConcurrentBag<>)];

    /// <summary>Ignores white space, escapes, the order of properties, and the trailing zeros of fractions.</summary>
    public static string Of(ReadOnlySpan<byte> json) => Of(JsonNode.Parse(json));

    /// <summary>Also ignores the order within sets and dictionaries, and optionally the properties with their defaults.</summary>
    /// <remarks>The order of a hash table differs between processes, and a release may add a property.</remarks>
    public static string Of(RowNode node, bool omitDefaults)
    {
        if (node.Json is null or JsonValue || node.Shape.Kind is JsonShapeKind.Opaque or JsonShapeKind.Scalar)
        {
            return Of(node.Json);
        }

        var parts = node.Children
            .Where(child => !omitDefaults || !MayGainProperties(node.Shape) || HoldsData(node.Json, child))
            .Select(child => $"{Quote(child.Name)}:{Of(child, omitDefaults)}")
            .Concat(FindExtensionData(node).Select(OfMember));
        var ordered = IsUnordered(node.Shape) ? parts.Order(StringComparer.Ordinal) : parts;
        return $"{Quote(node.Discriminator)}({string.Join(',', ordered)})";
    }

    // Only the application's own types state their defaults. In a tuple or a pair, null and 0 are two values.
    private static bool MayGainProperties(JsonShape shape) =>
        shape.Kind == JsonShapeKind.Record && !JsonContract.IsFrameworkType(shape.Type);

    // An interface such as IEnumerable has the shape of a set, but its handler receives the items in order.
    private static bool IsUnordered(JsonShape shape) => shape.Kind switch
    {
        JsonShapeKind.Record => true,
        JsonShapeKind.Dictionary => !shape.Type.IsAssignableTo(typeof(IList)),
        JsonShapeKind.Set => shape.Type.GetInterfaces().Append(shape.Type)
            .Any(static type => type.IsGenericType && UnorderedTypes.Contains(type.GetGenericTypeDefinition())),
        _ => false,
    };

    private static IEnumerable<KeyValuePair<string, JsonNode?>> FindExtensionData(RowNode node)
    {
        if (!node.Shape.KeepsUnknownProperties || node.Json is not JsonObject members)
        {
            return [];
        }

        return members
            .Where(static member => member.Key is not (JsonDefaults.PropertyName or MissingProperties.Nulls))
            .Where(member => !node.Shape.Properties.ContainsKey(member.Key));
    }

    private static bool HoldsData(JsonNode owner, RowNode property)
    {
        if (owner[JsonDefaults.PropertyName] is JsonObject stated && stated.TryGetPropertyValue(property.Name!, out var value))
        {
            return !JsonNode.DeepEquals(value, property.Json);
        }

        // The writer has judged the exact text, so it states no default for 0.00.
        return property.Json is { } json && !JsonDefaults.IsImplicitDefault(Encoding.UTF8.GetBytes(json.ToJsonString()));
    }

    private static string Of(JsonNode? json) => json switch
    {
        null => "null",
        JsonArray items => $"[{string.Join(',', items.Select(Of))}]",
        JsonObject members => $"{{{string.Join(',', members.Select(OfMember).Order(StringComparer.Ordinal))}}}",
        _ when json.GetValueKind() == JsonValueKind.Number => TrimFraction(json.ToJsonString()),
        _ => json.ToJsonString(),
    };

    private static string OfMember(KeyValuePair<string, JsonNode?> member) => $"{Quote(member.Key)}:{Of(member.Value)}";

    private static string Quote(string? text) => text is null ? string.Empty : $"\"{JsonEncodedText.Encode(text)}\"";

    private static string TrimFraction(string number) =>
        number.AsSpan().Contains('.') && !number.AsSpan().ContainsAny('e', 'E') ? number.TrimEnd('0').TrimEnd('.') : number;
}
