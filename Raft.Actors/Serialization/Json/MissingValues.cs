using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Applies <see cref="MissingValueAttribute"/>. It completes the JSON, because System.Text.Json cannot be told which value to
/// pass for a constructor's missing parameter.
/// </summary>
internal static class MissingValues
{
    /// <summary>Returns the JSON of the value that a property declares; null if it declares none.</summary>
    /// <exception cref="NotSupportedException">The value does not fit the property.</exception>
    public static string? Find(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        if (StoredMembers.FindAttribute<MissingValueAttribute>(owner, property) is not { } declared)
        {
            return null;
        }

        var contract = JsonDefaults.ContractOf(property);
        try
        {
            var value = declared.Json is null && contract.Type.IsInstanceOfType(declared.Value)
                ? declared.Value
                : JsonSerializer.Deserialize(declared.Json ?? JsonSerializer.Serialize(declared.Value), contract);
            return JsonSerializer.Serialize(MissingProperties.Replace(property, value), contract);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            throw new NotSupportedException(
                $"the [MissingValue] of '{property.Name}', {declared.Json ?? declared.Value ?? "null"}, is no "
                + $"{PayloadConverters.SourceNameOf(contract.Type)}; give it a value of that type",
                cause);
        }
    }

    /// <summary>Adds the declared values that a value lacks, at any depth.</summary>
    public static void Fill(JsonNode? json, JsonShape shape)
    {
        if (json is JsonObject members && shape.Kind == JsonShapeKind.Record)
        {
            FillRecord(members, shape.Derived.GetValueOrDefault($"{members[JsonContract.Discriminator]}", shape));
            return;
        }

        var items = json as JsonArray ?? (json as JsonObject)?.Select(static entry => entry.Value) ?? [];
        foreach (var item in items)
        {
            Fill(item, json is JsonArray ? (shape.Entries ?? shape).Element : shape.Element);
        }
    }

    private static void FillRecord(JsonObject members, JsonShape shape)
    {
        foreach (var (name, property) in shape.Properties)
        {
            Fill(members[name], property);
        }

        foreach (var (name, value) in shape.MissingValues.Where(missing => MissingProperties.IsAbsent(members, missing.Key)))
        {
            members[name] = JsonNode.Parse(value);
        }
    }
}
