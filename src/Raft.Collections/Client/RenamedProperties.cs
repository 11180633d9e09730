using System.Text.Json;
using Raft.Actors.Serialization.Json;

namespace Raft.Collections.Client;

/// <summary>
/// Finds what a renamed property leaves in a stored value: a property that the type lacks, together with one that the value
/// lacks. Either alone is an added property, or its rollback. The two may be in different objects, as after a move.
/// </summary>
internal sealed class RenamedProperties
{
    private (JsonMember Unknown, JsonMember Missing)? _inOneObject;
    private JsonMember? _unknown;
    private JsonMember? _missing;

    // Extension data has no names that [RemovedProperty] could list, so there [MissingValue] declares an added property.
    private JsonMember? _extensionData;
    private JsonMember? _missingWithoutValue;

    /// <summary>Describes a property that may have been renamed, with the remedies; null if there is none.</summary>
    /// <exception cref="JsonException">The JSON is malformed.</exception>
    public static string? Find(ReadOnlyMemory<byte> json, JsonShape shape)
    {
        using var document = JsonDocument.Parse(json);
        var search = new RenamedProperties();
        search.Visit(document.RootElement, shape);
        return search switch
        {
            { _inOneObject: var (unknown, missing) } => Describe(unknown, missing),
            { _unknown: { } unknown, _missing: { } missing } => Describe(unknown, missing),
            { _extensionData: { } unknown, _missingWithoutValue: { } missing } =>
                $"{Describe(unknown, missing)}. If it is extension data, give '{missing}' a [MissingValue]",
            _ => null,
        };
    }

    private static string Describe(JsonMember unknown, JsonMember missing) =>
        $"it has the property '{unknown}', which this release lacks, and lacks '{missing}', which would read as its default. If "
        + $"the property was renamed, give it [PayloadName(\"{unknown.Name}\")]; or rename it in the output of 'raftctl kv "
        + "export', and pass that to 'raftctl kv import --overwrite'. If it was removed on purpose, give its type "
        + $"[RemovedProperty(\"{unknown.Name}\")]";

    private static IEnumerable<string> NamesIn(JsonProperty member) => member.Name switch
    {
        JsonDefaults.PropertyName => [],
        MissingProperties.Nulls when member.Value.ValueKind == JsonValueKind.Array =>
            member.Value.EnumerateArray().Select(static name => $"{name}"),
        var name => [name],
    };

    private void Visit(JsonElement value, JsonShape shape)
    {
        switch (value.ValueKind, shape.Kind)
        {
            case (JsonValueKind.Object, JsonShapeKind.Record):
                VisitRecord(value, shape);
                break;
            case (JsonValueKind.Object, JsonShapeKind.Dictionary):
                foreach (var entry in value.EnumerateObject())
                {
                    Visit(entry.Value, shape.Element);
                }

                break;
            case (JsonValueKind.Array, not JsonShapeKind.Opaque):
                foreach (var item in value.EnumerateArray())
                {
                    Visit(item, (shape.Entries ?? shape).Element);
                }

                break;
        }
    }

    private void VisitRecord(JsonElement value, JsonShape declared)
    {
        var names = value.EnumerateObject().SelectMany(NamesIn).ToHashSet(StringComparer.Ordinal);
        var shape = declared;
        if (value.TryGetProperty(JsonContract.Discriminator, out var type)
            && declared.Derived.TryGetValue($"{type}", out var derived))
        {
            names.Remove(JsonContract.Discriminator);
            shape = derived;
        }

        var missing = shape.WrittenProperties.FindAll(name => !names.Contains(name));
        var unknown = First(names.Except(shape.WrittenProperties).Except(shape.RemovedProperties));
        _missing ??= First(missing);
        _missingWithoutValue ??= First(missing.Except(shape.MissingValues.Keys));
        if (shape.KeepsUnknownProperties)
        {
            _extensionData ??= unknown;
        }
        else if (unknown is { } stored && !shape.IsPair)
        {
            _unknown ??= stored;
            _inOneObject ??= First(missing) is { } lacked ? (stored, lacked) : null;
        }

        foreach (var member in value.EnumerateObject())
        {
            Visit(member.Value, shape.Properties.GetValueOrDefault(member.Name, JsonShape.Opaque));
        }

        JsonMember? First(IEnumerable<string> found) =>
            found.FirstOrDefault() is { } name ? new JsonMember(shape.Type, name) : null;
    }
}
