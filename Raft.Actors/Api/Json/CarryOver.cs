using System.Globalization;
using System.Text.Json.Nodes;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Copies the properties that this release lacks from a stored row into the row that replaces it. The unknown data of an object
/// is discarded only with that object. If another object of its type has appeared, it may be the same one, changed or moved, so
/// the write is refused.
/// </summary>
internal static class CarryOver
{
    /// <summary>Returns the written row with the stored row's unknown properties, or null if there are none.</summary>
    /// <exception cref="RoundTripException">An unknown property that holds data cannot be kept.</exception>
    public static byte[]? Merge(ReadOnlySpan<byte> storedJson, byte[] writtenJson, JsonShape shape, JsonContract contract)
    {
        var stored = RowNode.Parse(storedJson, shape, contract);
        var unknown = stored.SelfAndDescendants().SelectMany(FindUnknown).ToList();
        if (unknown.Count == 0)
        {
            return null;
        }

        var written = RowNode.Parse(writtenJson, shape, contract);
        var successors = RowMatcher.Match(stored, written).ToDictionary();
        var appeared = written.SelfAndDescendants().Except(successors.Values)
            .Where(static node => node.Json is not null)
            .SelectMany(static node => new[] { node.Declared.Type, node.Shape.Type })
            .ToHashSet();
        var carried = new List<Property>();
        foreach (var property in unknown)
        {
            var owner = property.Owner;
            if (successors.TryGetValue(owner, out var successor))
            {
                Copy(property, successor);
                carried.Add(property);
            }
            else if (property.HoldsData && appeared.Overlaps([owner.Declared.Type, owner.Shape.Type]))
            {
                throw Refuse(property, "its object was changed within a collection, moved or replaced");
            }
        }

        RequireEqualOccurrences(written, carried, successors);
        SeparateSharedIds(stored, written, carried);
        return RowNode.ToBytes(written.Json!.Root);
    }

    private static IEnumerable<Property> FindUnknown(RowNode node)
    {
        var shape = node.Shape;
        if (shape.Converted is not null && node.Json is JsonObject or JsonArray)
        {
            var dropped = FindDropped(node.Json, JsonNode.Parse(node.Normalize())).Except(shape.RemovedProperties);
            return dropped.Take(1).Select(name => new Property(node, name, Value: null, HoldsData: true));
        }

        if (shape.Kind != JsonShapeKind.Record || shape.KeepsUnknownProperties || node.Json is not JsonObject members)
        {
            return [];
        }

        // A default ImmutableArray is named among the nulls, but has no property.
        return members.Select(static member => member.Key).Union(NullsOf(members))
            .Except([JsonContract.Discriminator, JsonDefaults.PropertyName, MissingProperties.Nulls])
            .Where(name => !shape.Properties.ContainsKey(name) && !shape.RemovedProperties.Contains(name))
            .Select(name => new Property(node, name, members[name], HoldsData(members, name)));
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
        NullsOf(owner).Contains(name) || DiffersFromDefault(owner, name);

    private static bool DiffersFromDefault(JsonObject owner, string name) =>
        owner[JsonDefaults.PropertyName] is JsonObject defaults && defaults.TryGetPropertyValue(name, out var stated)
            ? !JsonNode.DeepEquals(owner[name], stated)
            : owner[name] is { } value && !JsonDefaults.IsImplicitDefault(RowNode.ToBytes(value));

    private static IEnumerable<string> NullsOf(JsonObject owner) =>
        (owner[MissingProperties.Nulls] as JsonArray)?.GetValues<string>() ?? [];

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
            // Readers expect the defaults after the discriminator, and before the properties.
            if (!target.ContainsKey(JsonDefaults.PropertyName))
            {
                target.Insert(target.IndexOf(JsonContract.Discriminator) + 1, JsonDefaults.PropertyName, new JsonObject());
            }

            target[JsonDefaults.PropertyName]![name] = stated?.DeepClone();
        }

        if (NullsOf(source).Contains(name))
        {
            target.TryAdd(MissingProperties.Nulls, new JsonArray());
            target[MissingProperties.Nulls]!.AsArray().Add((JsonNode)name);
        }
    }

    /// <summary>A reader uses only the first occurrence of a shared object, so all must have received the same data.</summary>
    private static void RequireEqualOccurrences(RowNode written, List<Property> carried, Dictionary<RowNode, RowNode> successors)
    {
        var differing = written.SelfAndDescendants().Where(static node => node.SharedId is not null)
            .GroupBy(static node => node.SharedId)
            .Where(static all => all.Any(one => !JsonNode.DeepEquals(one.SharedEnvelope, all.First().SharedEnvelope)))
            .SelectMany(static all => all.SelectMany(static one => one.SelfAndDescendants()))
            .ToHashSet();
        if (carried.Find(property => property.HoldsData && differing.Contains(successors[property.Owner])) is { } lost)
        {
            throw Refuse(lost, "its object is now shared with another member");
        }
    }

    /// <summary>
    /// Renumbers this release's shared objects, so that none has the ID of a carried one. The carried values stay as they are,
    /// because arbitrary JSON in them may only look like an envelope.
    /// </summary>
    private static void SeparateSharedIds(RowNode stored, RowNode written, List<Property> carried)
    {
        var known = stored.SelfAndDescendants().Select(static node => node.SharedId).OfType<string>().ToHashSet();
        if (carried.Find(property => known.Overlaps(SharedIdsIn(property.Value))) is { } alias)
        {
            throw Refuse(alias, "it shares an object with another member");
        }

        var taken = carried.SelectMany(static property => SharedIdsIn(property.Value)).ToHashSet();
        var free = Enumerable.InfiniteSequence(1, 1).Where(id => !taken.Contains(id.ToString(CultureInfo.InvariantCulture)));
        var shared = written.SelfAndDescendants().Where(static node => node.SharedId is not null);
        foreach (var (occurrences, id) in shared.ToLookup(static node => node.SharedId).Zip(free))
        {
            foreach (var occurrence in occurrences)
            {
                occurrence.SharedEnvelope![JsonEnvelope.Shared] = id;
            }
        }
    }

    private static IEnumerable<string> SharedIdsIn(JsonNode? json) => json switch
    {
        JsonArray items => items.SelectMany(SharedIdsIn),
        JsonObject when RowNode.IsEnvelope(json, JsonEnvelope.Shared) =>
            SharedIdsIn(json[JsonEnvelope.Value]).Prepend($"{json[JsonEnvelope.Shared]}"),
        JsonObject members => members.SelectMany(static member => SharedIdsIn(member.Value)),
        _ => [],
    };

    private static RoundTripException Refuse(Property property, string reason)
    {
        var member = new JsonMember(property.Owner.Shape.Type, property.Name);
        return new($"{member.DescribeUnknown()}. It cannot be carried over, because {reason}");
    }

    private sealed record Property(RowNode Owner, string Name, JsonNode? Value, bool HoldsData);
}
