using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Raft.Actors.Api.Json;

/// <summary>A value in a row's JSON, without its envelopes, and with the shape that this release reads it as.</summary>
internal sealed class RowNode
{
    private readonly JsonContract _contract;

    // The value with its comparer and discriminator, which is what a reader of the declared type needs.
    private readonly JsonNode? _typed;

    private RowNode(JsonNode? json, JsonShape declared, JsonContract contract, string? name = null)
    {
        _contract = contract;
        Name = name;
        Declared = declared;
        Shape = declared;
        var mayHaveEnvelope = SharedObjects.CanBeShared(declared.Type);
        SharedEnvelope = mayHaveEnvelope && IsEnvelope(json, JsonEnvelope.Shared) ? json : null;
        _typed = SharedEnvelope?[JsonEnvelope.Value] ?? json;
        Json = mayHaveEnvelope && IsEnvelope(_typed, JsonEnvelope.Comparer) ? _typed![JsonEnvelope.Value] : _typed;
        if (declared.Derived.Count > 0 && Json is JsonObject members && members[JsonContract.Discriminator] is { } type)
        {
            Shape = declared.Derived[type.ToString()];
            Json = Shape.Kind is JsonShapeKind.List or JsonShapeKind.Set ? members[JsonEnvelope.Items] : members;
        }

        Children = [.. ReadChildren()];
    }

    /// <summary>The name of the property or the dictionary key; null in an array.</summary>
    public string? Name { get; }

    public JsonNode? Json { get; }

    /// <summary>The envelope that gives the value an ID, or null if the value is not shared.</summary>
    public JsonNode? SharedEnvelope { get; }

    public string? SharedId => SharedEnvelope?[JsonEnvelope.Shared]?.ToString();

    public JsonShape Declared { get; }

    /// <summary>The shape of the derived type that the value names, or else <see cref="Declared"/>.</summary>
    public JsonShape Shape { get; }

    /// <summary>The known properties of a record, the items of a collection, or the values or pairs of a dictionary.</summary>
    public RowNode[] Children { get; }

    /// <summary>What identifies the value within its parent: its name, the key of a pair, or the known data of an item.</summary>
    public string Identity => field ??=
        Name ?? (Shape.IsPair ? Children.First(static child => child.Name == nameof(KeyValuePair<,>.Key)) : this).Normalize();

    public static RowNode Parse(ReadOnlySpan<byte> json, JsonShape shape, JsonContract contract) =>
        new(JsonNode.Parse(json), shape, contract);

    public static byte[] ToBytes(JsonNode json)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            json.WriteTo(writer);
        }

        return buffer.WrittenSpan.ToArray();
    }

    public static bool IsEnvelope(JsonNode? json, string kind) =>
        json is JsonObject { Count: 2 } members && members.GetAt(0).Key == kind && members.GetAt(1).Key == JsonEnvelope.Value;

    public IEnumerable<RowNode> SelfAndDescendants() =>
        Children.SelectMany(static child => child.SelfAndDescendants()).Prepend(this);

    /// <summary>Returns the JSON that this release would write after reading the value on its own.</summary>
    public string Normalize()
    {
        if (_typed is null)
        {
            return "null";
        }

        var json = ToBytes(_typed);
        if (Declared.Converted is { } converted)
        {
            return JsonSerializer.Serialize(JsonSerializer.Deserialize(json, converted), converted);
        }

        var value = _contract.Read(json, Declared.Type);
        return Encoding.UTF8.GetString(_contract.Write(value, Declared.Type));
    }

    private IEnumerable<RowNode> ReadChildren() => (Shape.Kind, Json) switch
    {
        (JsonShapeKind.Record, JsonObject members) => members
            .Where(member => Shape.Properties.ContainsKey(member.Key))
            .Select(member => new RowNode(member.Value, Shape.Properties[member.Key], _contract, member.Key)),
        (JsonShapeKind.Dictionary, JsonObject entries) => entries
            .Where(entry => Declared.Derived.Count == 0 || entry.Key != JsonContract.Discriminator)
            .Select(entry => new RowNode(entry.Value, Shape.Element, _contract, entry.Key)),
        (not JsonShapeKind.Opaque, JsonArray items) =>
            items.Select(item => new RowNode(item, (Shape.Entries ?? Shape).Element, _contract)),
        _ => [],
    };
}
