using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Json;

/// <summary>Copies the properties that this release lacks from stored values into those that succeed them.</summary>
internal static class CarryOver
{
    /// <summary>Returns a written row with the unknown properties of its predecessors, or null if there are none.</summary>
    /// <exception cref="RoundTripException">An unknown property that holds data cannot be kept.</exception>
    public static byte[]? Merge(RowNode? stored, RowNode written, RowMatcher matcher, TypeSchema[] schemas)
    {
        var hasCopied = false;
        foreach (var (predecessor, successor) in matcher.Match(stored, written).ToList())
        {
            foreach (var property in FindUnknown(predecessor))
            {
                var isInherited = successor is null ? null : IsInherited(property, successor, schemas);
                if (isInherited is true)
                {
                    Copy(property, successor!);
                    hasCopied = true;
                }
                else if (isInherited is null && property.HoldsData)
                {
                    throw Refuse(property, successor is null
                        ? "its list item was replaced by a new object; change it in place, or use a dictionary"
                        : $"its object was replaced by a {successor.Shape.Type.Name}, in which it may mean something else");
                }
            }
        }

        return hasCopied ? RowNode.ToBytes(written.Json!.Root) : null;
    }

    /// <summary>Returns one of a stored record's own properties that holds data although this release lacks it.</summary>
    public static JsonMember? FindUnknownData(RowNode node) =>
        node.Shape.Kind == JsonShapeKind.Record && FindUnknown(node).FirstOrDefault(static one => one.HoldsData) is { } property
            ? new JsonMember(node.Shape.Type, property.Name)
            : null;

    public static bool HasUnknown(RowNode row) => row.SelfAndDescendants().SelectMany(FindUnknown).Any();

    /// <summary>
    /// Returns whether an object's successor has an unknown property too; null if that is unclear. If its derived type differs,
    /// the stored schemas decide: a property of the base type stays, and one of the old type alone goes with that type.
    /// </summary>
    private static bool? IsInherited(Property property, RowNode successor, TypeSchema[] schemas)
    {
        if (property.Owner.Shape.Type == successor.Shape.Type)
        {
            return true;
        }

        var answers = from hierarchy in schemas.SelectMany(static schema => schema.FindReachable().Keys)
                      let before = TypeOf(property.Owner, hierarchy)?.Find(property.Name)
                      let after = TypeOf(successor, hierarchy)
                      where before is { IsStored: true } && after is not null
                      where property.Owner.Discriminator != successor.Discriminator
                      select after.Find(property.Name) is { IsStored: true } other ? IsSame(before, other) : false;
        return answers.Distinct().ToList() is [var answer] ? answer : null;

        bool? IsSame(SchemaMember left, SchemaMember right) =>
            left.Type.Id == right.Type.Id && !successor.Shape.Properties.ContainsKey(property.Name) ? true : null;

        static TypeSchema? TypeOf(RowNode node, TypeSchema hierarchy) =>
            node.Discriminator is null ? hierarchy : hierarchy.Find($"({node.Discriminator})")?.Type;
    }

    private static IEnumerable<Property> FindUnknown(RowNode node)
    {
        var shape = node.Shape;
        if (shape.Converted is not null && node.Json is JsonObject or JsonArray)
        {
            var dropped = FindDropped(node.Json, JsonNode.Parse(node.Normalize())).Except(shape.RemovedProperties);
            return dropped.Take(1).Select(name => new Property(node, name, HoldsData: true));
        }

        if (shape.Kind != JsonShapeKind.Record || shape.KeepsUnknownProperties || node.Json is not JsonObject members)
        {
            return [];
        }

        // A default ImmutableArray is named among the nulls, but has no property.
        return members.Select(static member => member.Key).Union(MissingProperties.NullsOf(members))
            .Except([JsonContract.Discriminator, JsonDefaults.PropertyName, MissingProperties.Nulls])
            .Where(name => !shape.Properties.ContainsKey(name) && !shape.RemovedProperties.Contains(name))
            .Select(name => new Property(node, name, HoldsData(members, name)));
    }

    /// <summary>Returns the properties with data that a converter did not write again after reading them.</summary>
    private static IEnumerable<string> FindDropped(JsonNode? stored, JsonNode? rewritten) => (stored, rewritten) switch
    {
        (JsonArray before, JsonArray after) => before.Zip(after).SelectMany(static pair => FindDropped(pair.First, pair.Second)),
        (JsonObject before, JsonObject after) => before.Select(static member => member.Key)
            .Where(name => name is not (JsonDefaults.PropertyName or MissingProperties.Nulls) && HoldsData(before, name))
            .SelectMany(name => after.ContainsKey(name) ? FindDropped(before[name], after[name]) : [name]),
        _ => [],
    };

    private static bool HoldsData(JsonObject owner, string name) =>
        MissingProperties.NullsOf(owner).Contains(name) || DiffersFromDefault(owner, name);

    private static bool DiffersFromDefault(JsonObject owner, string name) =>
        owner[JsonDefaults.PropertyName] is JsonObject defaults && defaults.TryGetPropertyValue(name, out var stated)
            ? !JsonNode.DeepEquals(owner[name], stated)
            : owner[name] is { } value && !JsonDefaults.IsImplicitDefault(RowNode.ToBytes(value));

    private static void Copy(Property property, RowNode successor)
    {
        var owner = property.Owner;
        if (owner.Shape.Converted is null)
        {
            Copy(property.Name, owner.Json!.AsObject(), successor.Json!.AsObject());
            return;
        }

        // Only the converter knows how the parts of its output belong together.
        if (successor.Json!.Parent is null || owner.Normalize() != successor.Normalize())
        {
            throw Refuse(property, "it is inside the output of a converter, and that value was changed");
        }

        successor.Json.ReplaceWith(owner.Json!.DeepClone());
    }

    private static void Copy(string name, JsonObject source, JsonObject target)
    {
        if (source.TryGetPropertyValue(name, out var value))
        {
            target[name] = value?.DeepClone();
        }

        if (source[JsonDefaults.PropertyName] is JsonObject defaults && defaults.TryGetPropertyValue(name, out var stated))
        {
            StateDefault(target, name, stated?.DeepClone());
        }

        if (MissingProperties.NullsOf(source).Contains(name))
        {
            target.TryAdd(MissingProperties.Nulls, new JsonArray());
            target[MissingProperties.Nulls]!.AsArray().Add((JsonNode)name);
        }
    }

    private static void StateDefault(JsonObject owner, string name, JsonNode? value)
    {
        // Readers expect the defaults after the discriminator, and before the properties.
        if (!owner.ContainsKey(JsonDefaults.PropertyName))
        {
            owner.Insert(owner.IndexOf(JsonContract.Discriminator) + 1, JsonDefaults.PropertyName, new JsonObject());
        }

        owner[JsonDefaults.PropertyName]![name] = value;
    }

    private static RoundTripException Refuse(Property property, string reason)
    {
        var member = new JsonMember(property.Owner.Shape.Type, property.Name);
        return new($"{member.DescribeUnknown()}. It cannot be carried over, because {reason}");
    }

    private sealed record Property(RowNode Owner, string Name, bool HoldsData);
}
