using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>An object within a JSON value, with its schemas.</summary>
/// <param name="Json">The object.</param>
/// <param name="Declared">The schema as which this release reads it.</param>
/// <param name="Stored">Its schemas in the releases that may have written it, the earliest first.</param>
internal sealed record SchemaObject(JsonObject Json, TypeSchema Declared, TypeSchema[] Stored)
{
    /// <summary>Lazily returns the objects in a value, also those that the caller adds, but none of a converter.</summary>
    public static IEnumerable<SchemaObject> FindAll(JsonNode? json, TypeSchema declared, TypeSchema[] stored)
    {
        if (json is null or JsonValue || declared is { Kind: SchemaKind.Converted } or { Members: [] })
        {
            yield break;
        }

        var parts = FindParts(json, declared);
        if (parts is null && json is JsonObject members)
        {
            yield return new SchemaObject(members, declared, stored);
            parts = members.Select(static member => (member.Key, member.Value));
        }

        foreach (var (name, value) in parts ?? [])
        {
            TypeSchema[] storedParts = [.. stored.Select(owner => owner.Find(name)?.Type).OfType<TypeSchema>()];
            foreach (var found in FindAll(value, declared.Find(name)?.Type ?? TypeSchema.None, storedParts))
            {
                yield return found;
            }
        }
    }

    /// <summary>Describes a null that this release would read as an empty string or collection; null if there is none.</summary>
    public static string? FindReplacedNull(ReadOnlySpan<byte> json, TypeSchema declared)
    {
        var objects = json.IndexOf("null"u8) < 0 ? [] : FindAll(JsonNode.Parse(json), declared, []);
        return objects
            .SelectMany(static owner => owner.Json.Where(member => owner.Declared.Find(member.Key) is { ReplacesNull: true }))
            .Where(static member => member.Value is null)
            .Select(static member => $"'{member.Key}' is null, but is not nullable in this release")
            .FirstOrDefault();
    }

    /// <summary>Returns the values in anything but a record, each with its member's name; null for a record.</summary>
    private static IEnumerable<(string Member, JsonNode? Value)>? FindParts(JsonNode json, TypeSchema declared)
    {
        if (declared.Find(string.Empty) is not null)
        {
            return [(string.Empty, json)];
        }

        if (declared.Find(TypeSchema.Keys) is not null)
        {
            return json is JsonObject entries
                ? entries.Select(static entry => (TypeSchema.Items, entry.Value))
                : json.AsArray().SelectMany(
                    static pair => new[] { (TypeSchema.Keys, pair?["Key"]), (TypeSchema.Items, pair?["Value"]) });
        }

        if (json is JsonArray items)
        {
            return items.Select(static item => (TypeSchema.Items, item));
        }

        return declared.Find($"({json[JsonContract.Discriminator]})") is { } derived && derived.Type != declared
            ? [(derived.Name, json)]
            : null;
    }
}
