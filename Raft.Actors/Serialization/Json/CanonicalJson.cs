using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Raft.Actors.Serialization.Json;

/// <summary>Gives equal values one text, whichever process or tool has written their JSON.</summary>
internal static class CanonicalJson
{
    /// <summary>Ignores white space, escapes, the order of properties, and the trailing zeros of fractions.</summary>
    public static string Of(ReadOnlySpan<byte> json) => Of(JsonNode.Parse(json));

    /// <summary>Also ignores the order within sets and dictionaries, and the properties that have their defaults.</summary>
    /// <remarks>The order of a hash table differs between processes, and a release may add a property.</remarks>
    public static string Of(RowNode node)
    {
        if (node.Json is null or JsonValue || node.Shape.Kind is JsonShapeKind.Opaque or JsonShapeKind.Scalar)
        {
            return Of(node.Json);
        }

        var parts = node.Children
            .Where(child => node.Shape.Kind != JsonShapeKind.Record || HoldsData(node.Json, child))
            .Select(static child => $"{Quote(child.Name)}:{Of(child)}");
        var ordered = node.Shape.Kind == JsonShapeKind.List ? parts : parts.Order(StringComparer.Ordinal);
        return $"{Quote(node.Discriminator)}({string.Join(',', ordered)})";
    }

    private static bool HoldsData(JsonNode owner, RowNode property)
    {
        if (owner[JsonDefaults.PropertyName] is JsonObject stated && stated.TryGetPropertyValue(property.Name!, out var value))
        {
            return !JsonNode.DeepEquals(value, property.Json);
        }

        return !JsonDefaults.IsImplicitDefault(Encoding.UTF8.GetBytes(Of(property.Json)));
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
