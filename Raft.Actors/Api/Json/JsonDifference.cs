using System.Text.Json.Nodes;

namespace Raft.Actors.Api.Json;

/// <summary>Compares JSON by value, so that neither the order of properties nor the spelling of numbers matters.</summary>
internal static class JsonDifference
{
    /// <summary>Returns the path of a property that differs, or <c>$</c> for the whole value; null if none does.</summary>
    public static string? Find(byte[] one, byte[] other) =>
        one.AsSpan().SequenceEqual(other) ? null : Find(JsonNode.Parse(one), JsonNode.Parse(other), path: null);

    private static string? Find(JsonNode? one, JsonNode? other, string? path)
    {
        if (one is not JsonObject first || other is not JsonObject second)
        {
            return JsonNode.DeepEquals(one, other) ? null : path ?? "$";
        }

        return first.Concat(second)
            .Select(static member => member.Key)
            .Except([JsonDefaults.PropertyName])
            .Select(name => Find(first[name], second[name], path is null ? name : $"{path}.{name}"))
            .FirstOrDefault(static found => found is not null);
    }
}
