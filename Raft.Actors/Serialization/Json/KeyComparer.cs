using System.Collections.Concurrent;

namespace Raft.Actors.Serialization.Json;

/// <summary>The comparer of a set, a dictionary or a priority queue. It is declared, and never stored.</summary>
/// <param name="IsSorted">Whether the comparer orders the keys, rather than hashes them.</param>
/// <param name="Instance">The comparer; null for the key type's default.</param>
internal readonly record struct KeyComparer(bool IsSorted, object? Instance);

/// <summary>Keeps the order of a sorted result, whose comparer the receiver does not know. Other keys follow.</summary>
internal sealed class WrittenOrder<T>(IEnumerable<T> keys) : IComparer<T>
{
    // The tuple admits a null key.
    private readonly ConcurrentDictionary<ValueTuple<T?>, int> _positions =
        new(keys.Distinct().Select(static (key, position) => KeyValuePair.Create(new ValueTuple<T?>(key), position)));

    private int _lastPosition = int.MaxValue / 2;

    public int Compare(T? x, T? y) => PositionOf(x).CompareTo(PositionOf(y));

    private int PositionOf(T? key) => _positions.GetOrAdd(new(key), _ => Interlocked.Increment(ref _lastPosition));
}
