using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Reflection;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Creates each supported collection from its items in enumeration order. A collection is supported by adding a method here:
/// <see cref="CollectionModel"/> finds it by its return type, and reads the item and comparer types from its parameters.
/// </summary>
internal static class CollectionBuilders
{
    /// <summary>The generic methods of this class, by the generic definition of the collection that they create.</summary>
    public static FrozenDictionary<Type, MethodInfo> ByDefinition { get; } = typeof(CollectionBuilders).GetMethods()
        .Where(static method => method.IsGenericMethod && method.ReturnType.IsGenericType)
        .ToFrozenDictionary(static method => method.ReturnType.GetGenericTypeDefinition());

    public static T[] Array<T>(IEnumerable<T> items) => [.. items];

    public static List<T> List<T>(IEnumerable<T> items) => [.. items];

    public static Memory<T> Memory<T>(IEnumerable<T> items) => items.ToArray();

    public static ReadOnlyMemory<T> ReadOnlyMemory<T>(IEnumerable<T> items) => items.ToArray();

    public static LinkedList<T> LinkedList<T>(IEnumerable<T> items) => new(items);

    public static Queue<T> Queue<T>(IEnumerable<T> items) => new(items);

    public static Stack<T> Stack<T>(IEnumerable<T> items) => new(items.Reverse());

    public static ConcurrentQueue<T> ConcurrentQueue<T>(IEnumerable<T> items) => new(items);

    public static ConcurrentStack<T> ConcurrentStack<T>(IEnumerable<T> items) => new(items.Reverse());

    public static ConcurrentBag<T> ConcurrentBag<T>(IEnumerable<T> items) => [.. items.Reverse()];

    public static ImmutableArray<T> ImmutableArray<T>(IEnumerable<T> items) => [.. items];

    public static ImmutableList<T> ImmutableList<T>(IEnumerable<T> items) => [.. items];

    public static ImmutableQueue<T> ImmutableQueue<T>(IEnumerable<T> items) => [.. items];

    public static ImmutableStack<T> ImmutableStack<T>(IEnumerable<T> items) => [.. items.Reverse()];

    public static HashSet<T> HashSet<T>(IEnumerable<T> items, IEqualityComparer<T>? comparer) => new(items, comparer);

    public static SortedSet<T> SortedSet<T>(IEnumerable<T> items, IComparer<T>? comparer) => new(items, comparer);

    public static FrozenSet<T> FrozenSet<T>(IEnumerable<T> items, IEqualityComparer<T>? comparer) => items.ToFrozenSet(comparer);

    public static ImmutableHashSet<T> ImmutableHashSet<T>(IEnumerable<T> items, IEqualityComparer<T>? comparer) =>
        items.ToImmutableHashSet(comparer);

    public static ImmutableSortedSet<T> ImmutableSortedSet<T>(IEnumerable<T> items, IComparer<T>? comparer) =>
        items.ToImmutableSortedSet(comparer);

    /// <summary>The items are already a heap, so their positions, which break ties between priorities, are kept.</summary>
    public static PriorityQueue<T, TPriority> PriorityQueue<T, TPriority>(
        IEnumerable<(T, TPriority)> items, IComparer<TPriority>? comparer) => new(items, comparer);

    public static Dictionary<TKey, TValue> Dictionary<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IEqualityComparer<TKey>? comparer)
        where TKey : notnull => new(items, comparer);

    public static OrderedDictionary<TKey, TValue> OrderedDictionary<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IEqualityComparer<TKey>? comparer)
        where TKey : notnull => new(items, comparer);

    public static ConcurrentDictionary<TKey, TValue> ConcurrentDictionary<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IEqualityComparer<TKey>? comparer)
        where TKey : notnull => new(items, comparer);

    public static FrozenDictionary<TKey, TValue> FrozenDictionary<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IEqualityComparer<TKey>? comparer)
        where TKey : notnull => Dictionary(items, comparer).ToFrozenDictionary(comparer);

    public static ImmutableDictionary<TKey, TValue> ImmutableDictionary<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IEqualityComparer<TKey>? comparer)
        where TKey : notnull => items.ToImmutableDictionary(comparer);

    public static ImmutableSortedDictionary<TKey, TValue> ImmutableSortedDictionary<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IComparer<TKey>? comparer)
        where TKey : notnull => items.ToImmutableSortedDictionary(comparer);

    public static SortedDictionary<TKey, TValue> SortedDictionary<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IComparer<TKey>? comparer)
        where TKey : notnull => Fill(new SortedDictionary<TKey, TValue>(comparer), items);

    public static SortedList<TKey, TValue> SortedList<TKey, TValue>(
        IEnumerable<KeyValuePair<TKey, TValue>> items, IComparer<TKey>? comparer)
        where TKey : notnull => Fill(new SortedList<TKey, TValue>(comparer), items);

    private static TCollection Fill<TCollection, T>(TCollection collection, IEnumerable<T> items)
        where TCollection : ICollection<T>
    {
        foreach (var item in items)
        {
            collection.Add(item);
        }

        return collection;
    }
}
