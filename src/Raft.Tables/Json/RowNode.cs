using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;

namespace Raft.Tables.Json;

/// <summary>A value in a row's JSON, with the shape that this release reads it as.</summary>
internal sealed class RowNode
{
    private readonly JsonContract _contract;
    private readonly JsonShape _declared;

    public RowNode(JsonNode? json, JsonShape declared, JsonContract contract, string? name = null)
    {
        _contract = contract;
        _declared = declared;
        Name = name;
        Shape = declared;
        Json = json;
        if (declared.Derived.Count > 0 && json is JsonObject members && members[JsonContract.Discriminator] is { } type)
        {
            Discriminator = type.ToString();
            Shape = declared.Derived[Discriminator];
        }

        Children = [.. ReadChildren()];
    }

    /// <summary>The name of the property or the dictionary key; null in an array.</summary>
    public string? Name { get; }

    /// <summary>The stored name of the derived type; null if the value has the declared one.</summary>
    public string? Discriminator { get; }

    public JsonNode? Json { get; }

    /// <summary>The shape of the derived type that the value names, or else of its declared type.</summary>
    public JsonShape Shape { get; }

    public bool IsSequence => Shape.Kind is JsonShapeKind.List or JsonShapeKind.Set;

    /// <summary>The known properties of a record, the items of a collection, or the values or pairs of a dictionary.</summary>
    public RowNode[] Children { get; }

    /// <summary>The object from which the value was written; null if that is not known.</summary>
    public object? Instance { get; private set; }

    /// <summary>The identity of the value within its parent: its name, the key of a pair, or the known data of an item.</summary>
    public string Identity => field ??=
        Name ?? (Shape.IsPair ? Children.First(static child => child.Name == nameof(KeyValuePair<,>.Key)) : this).Normalize();

    public static byte[] ToBytes(JsonNode json) => JsonContract.States.Write(json, typeof(JsonNode));

    public IEnumerable<RowNode> SelfAndDescendants() =>
        Children.SelectMany(static child => child.SelfAndDescendants()).Prepend(this);

    /// <summary>Sets the <see cref="Instance"/> of this value and its parts, from the object that was just written.</summary>
    public RowNode Bind(object? instance)
    {
        if (Children is not [] && Shape.Type.IsInstanceOfType(instance))
        {
            Instance = instance;
            foreach (var (child, part) in Children.Zip(PartsOf(instance)))
            {
                child.Bind(part);
            }
        }

        return this;
    }

    /// <summary>Returns the JSON that this release would write after reading the value on its own.</summary>
    public string Normalize()
    {
        if (Json is null)
        {
            return "null";
        }

        var json = ToBytes(Json);
        if (_declared.Converted is { } converted)
        {
            return JsonSerializer.Serialize(JsonSerializer.Deserialize(json, converted), converted);
        }

        var value = _contract.Read(json, _declared.Type);
        return Encoding.UTF8.GetString(_contract.Write(value, _declared.Type));
    }

    private IEnumerable<object?> PartsOf(object instance)
    {
        if (Shape.Kind == JsonShapeKind.Record)
        {
            return Children.Select(child => GetProperty(instance, child.Name!));
        }

        var items = CollectionModel.Of(Shape.Type)?.ItemsOf(instance).Cast<object>() ?? [];
        return Json is JsonObject ? items.Select(pair => GetProperty(pair, nameof(KeyValuePair<,>.Value))) : items;
    }

    private object? GetProperty(object owner, string name) =>
        _contract.GetTypeInfo(owner.GetType()).Properties.FirstOrDefault(property => property.Name == name)?.Get?.Invoke(owner);

    private IEnumerable<RowNode> ReadChildren() => (Shape.Kind, Json) switch
    {
        (JsonShapeKind.Record, JsonObject members) => members
            .Where(member => Shape.Properties.ContainsKey(member.Key))
            .Select(member => new RowNode(member.Value, Shape.Properties[member.Key], _contract, member.Key)),
        (JsonShapeKind.Dictionary, JsonObject entries) =>
            entries.Select(entry => new RowNode(entry.Value, Shape.Element, _contract, entry.Key)),
        (not JsonShapeKind.Opaque, JsonArray items) =>
            items.Select(item => new RowNode(item, (Shape.Entries ?? Shape).Element, _contract)),
        _ => [],
    };
}
