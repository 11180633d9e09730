using System.Collections;
using System.Reflection;

namespace Raft.Hyperion;

/// <summary>
/// Walks an application's object before Hyperion sees it. The walk rejects unlisted types, and bounds the depth and the number
/// of values, because Hyperion 0.12.2 bounds neither. Its result describes the content, so that a copy can be compared.
/// </summary>
internal sealed class ObjectGraph(PayloadTypes types, int maxValues)
{
    private static readonly string[] ComparerProperties = ["Comparer", "KeyComparer"];

    private int _values;

    /// <summary>Describes an object's content.</summary>
    /// <exception cref="PayloadException">The object exceeds a bound, or contains an unlisted type.</exception>
    public static Node Describe(object value, PayloadTypes types, int maxValues) =>
        new ObjectGraph(types, maxValues).Visit(value, depth: 0);

    /// <summary>Returns the type of the innermost object that differs between two descriptions, or null.</summary>
    public static Type? FindDifference(Node original, Node copy)
    {
        if (original.Type != copy.Type || !Equals(original.Value, copy.Value) || original.Parts.Count != copy.Parts.Count)
        {
            return original.Type ?? copy.Type;
        }

        return original.Parts.Zip(copy.Parts, FindDifference).FirstOrDefault(static type => type is not null);
    }

    /// <summary>Returns the type of a collection's comparer. It is not serialized, but decides which keys are equal.</summary>
    private static Type? ComparerOf(object collection)
    {
        var property = ComparerProperties.Select(name => collection.GetType().GetProperty(name)).OfType<PropertyInfo>()
            .FirstOrDefault();
        var comparer = property?.GetValue(collection);
        var isDefault = property?.PropertyType == typeof(IEqualityComparer<string>) && StringComparer.Ordinal.Equals(comparer);
        return (isDefault ? EqualityComparer<string>.Default : comparer)?.GetType();
    }

    private Node Visit(object? value, int depth)
    {
        if (++_values > maxValues)
        {
            throw new PayloadException($"it contains more than {maxValues} values; split it into several commands");
        }

        if (depth > PayloadInspector.MaxDepth)
        {
            throw new PayloadException($"objects are nested more than {PayloadInspector.MaxDepth} deep");
        }

        var type = value?.GetType();
        return value switch
        {
            _ when type is null || type == typeof(object) => new Node(type, null, []),
            DateTime time => new Node(type, (time.Ticks, time.Kind), []),
            DateTimeOffset time => new Node(type, (time.Ticks, time.Offset), []),
            byte[] bytes => new Node(type, bytes.Length, []),
            _ when PayloadPrimitive.Of(type) is not null => new Node(type, value, []),
            _ when !types.IsAllowedAsPayload(type) => throw PayloadException.NotListed(type),
            _ when types.Find(type) is { IsCounted: false } shape =>
                new Node(type, null, [.. shape.Members.Select(field => Visit(field.GetValue(value), depth + 1))]),
            _ => VisitCollection((IEnumerable)value!, depth),
        };
    }

    private Node VisitCollection(IEnumerable collection, int depth)
    {
        var type = collection.GetType();
        var parts = collection.Cast<object?>().Select(element => Visit(element, depth + 1)).ToList();
        var comparer = ComparerOf(collection);

        // A hashed collection may enumerate its copy in another order.
        return new Node(type, comparer, comparer is null ? parts : [.. parts.OrderBy(static part => part.Hash)]);
    }

    /// <summary>The content of one value: a scalar or a comparer, and its fields or elements.</summary>
    internal sealed record Node(Type? Type, object? Value, IReadOnlyList<Node> Parts)
    {
        /// <summary>A hash of the content, which orders the elements of a set.</summary>
        public int Hash { get; } =
            Parts.Aggregate(Value?.GetHashCode() ?? 0, static (sum, part) => HashCode.Combine(sum, part.Hash));
    }
}
