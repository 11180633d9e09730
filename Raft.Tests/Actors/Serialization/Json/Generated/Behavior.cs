using System.Collections;
using System.Globalization;
using System.Runtime.CompilerServices;

namespace Raft.Tests.Actors.Serialization.Json.Generated;

/// <summary>
/// Describes what a program can observe in a value through its public members: scalars, the order of items, what comparers
/// return, and how many members refer to each mutable object. It reads no fields, unlike the library's comparison.
/// </summary>
internal sealed class Behavior
{
    private readonly Dictionary<object, int> _references = new(ReferenceEqualityComparer.Instance);

    public static string Of(object? value)
    {
        var behavior = new Behavior();
        behavior.CountReferences(value);
        return behavior.Describe(value);
    }

    private static bool HasIdentity(object value) => value switch
    {
        Array array => array.Length > 0,
        ValueType or string => false,
        _ => value is IHasIdentity || value.GetType().Namespace
            is "System.Collections.Generic" or "System.Collections.Concurrent",
    };

    private static IEnumerable<object?>? PartsOf(object? value) => value switch
    {
        null or string => null,
        ITemplate template => template.Observe(),
        ITuple tuple => Enumerable.Range(0, tuple.Length).Select(index => tuple[index]),
        ReadOnlyMemory<byte> bytes => bytes.ToArray().Cast<object>(),
        IEnumerable items => items.Cast<object?>(),
        _ => value.GetType().Name switch
        {
            "KeyValuePair`2" => [Property(value, "Key"), Property(value, "Value")],
            "PriorityQueue`2" => ((IEnumerable)Property(value, "UnorderedItems")!).Cast<object?>(),
            _ => null,
        },
    };

    private static object? Property(object value, string name) => value.GetType().GetProperties()
        .FirstOrDefault(property => property.Name == name && property.GetIndexParameters() is [])?.GetValue(value);

    private static bool IsSorted(object collection) => collection is not Array && collection.GetType().Name.Contains("Sorted");

    private static string ProbeComparer(object collection) =>
        (Property(collection, "KeyComparer") ?? Property(collection, "Comparer")) switch
        {
            IComparer<string> order when IsSorted(collection) || collection is not IEnumerable =>
                $"{Math.Sign(order.Compare("a", "A"))}{Math.Sign(order.Compare("a", "B"))}{Math.Sign(order.Compare("b", "aa"))}",
            IEqualityComparer<string> equality => $"{equality.Equals("a", "A")}{equality.Equals("a", "b")}",
            IComparer<int> order => $"{Math.Sign(order.Compare(1, 2))}",
            _ => IsSorted(collection) ? "sorted" : string.Empty,
        };

    private void CountReferences(object? value)
    {
        if (value is not null && HasIdentity(value) && (_references[value] = _references.GetValueOrDefault(value) + 1) > 1)
        {
            return;
        }

        foreach (var part in PartsOf(value) ?? [])
        {
            CountReferences(part);
        }
    }

    private string Describe(object? value)
    {
        if (PartsOf(value) is not { } parts)
        {
            return value switch
            {
                null => "null",
                string text => $"\"{string.Concat(text.Select(static one => one < 127 ? $"{one}" : $"\\u{(int)one:x4}"))}\"",
                DateTime or DateTimeOffset or TimeOnly => string.Create(CultureInfo.InvariantCulture, $"{value:O}"),
                _ => string.Create(CultureInfo.InvariantCulture, $"{value.GetType().Name} {value}"),
            };
        }

        var type = value!.GetType();
        var isUnordered = type is { IsArray: false, Namespace: "System.Collections.Frozen" }
            || type.Name is "ImmutableHashSet`1" or "ImmutableDictionary`2" or "ConcurrentDictionary`2";
        var texts = parts.Select(Describe);
        var references = _references.GetValueOrDefault(value) > 1 ? $"x{_references[value]}" : null;
        return $"{(value is ITemplate ? type.Name : ProbeComparer(value))}{references}"
            + $"[{string.Join(", ", isUnordered ? texts.Order(StringComparer.Ordinal) : texts)}]";
    }
}
