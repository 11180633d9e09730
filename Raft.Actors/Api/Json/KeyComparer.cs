using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;

namespace Raft.Actors.Api.Json;

/// <summary>The comparer of a set, a dictionary or a priority queue, and the name under which it is stored.</summary>
/// <param name="IsSorted">Whether the comparer orders the keys, rather than hashes them.</param>
/// <param name="Name">The name of a well-known comparer, or <see cref="Custom"/>.</param>
/// <param name="Instance">The comparer; null for the key type's default, and for a custom one that was only named.</param>
internal readonly record struct KeyComparer(bool IsSorted, string Name, object? Instance)
{
    public const string Default = "Default";
    public const string Ordinal = "Ordinal";

    /// <summary>An application's comparer. It is never created from its name, so the reader has to supply it.</summary>
    public const string Custom = "Custom";

    private const string OrdinalIgnoreCase = "OrdinalIgnoreCase";
    private const string Reference = "Reference";
    private const string Culture = "Culture";
    private const string SortedPrefix = "Sorted/";

    public string StoredName => IsSorted ? SortedPrefix + Name : Name;

    /// <summary>Names a comparer other than the key type's default.</summary>
    public static KeyComparer Of(object comparer, bool isSorted)
    {
        var name = comparer switch
        {
            StringComparer strings when StringComparer.IsWellKnownOrdinalComparer(strings, out var ignoresCase) =>
                ignoresCase ? OrdinalIgnoreCase : isSorted ? Ordinal : Default,
            StringComparer strings when StringComparer.IsWellKnownCultureAwareComparer(strings, out var info, out var options) =>
                $"{Culture}/{info.Name}/{options}",
            ReferenceEqualityComparer => Reference,
            _ => Custom,
        };
        return new KeyComparer(isSorted, name, comparer);
    }

    /// <exception cref="JsonException">The name is unknown.</exception>
    public static KeyComparer Parse(string storedName)
    {
        var isSorted = storedName.StartsWith(SortedPrefix, StringComparison.Ordinal);
        var name = isSorted ? storedName[SortedPrefix.Length..] : storedName;
        object? instance = name.Split('/') switch
        {
            [Default or Custom] => null,
            [Ordinal] => StringComparer.Ordinal,
            [OrdinalIgnoreCase] => StringComparer.OrdinalIgnoreCase,
            [Reference] => ReferenceEqualityComparer.Instance,
            [Culture, var culture, var options] =>
                CompareInfo.GetCompareInfo(culture).GetStringComparer(Enum.Parse<CompareOptions>(options)),
            _ => throw new JsonException($"the comparer '{storedName}' is unknown"),
        };
        return new KeyComparer(isSorted, name, instance);
    }

    public bool HasNameOf(KeyComparer? other) => IsSorted == other?.IsSorted && Name == other?.Name;
}

/// <summary>
/// Takes the place of a <see cref="KeyComparer.Custom"/> comparer in a collection that was read. It keeps every key, in the
/// order in which the keys were written.
/// </summary>
internal abstract class SubstituteComparer;

/// <inheritdoc />
internal sealed class SubstituteComparer<T> : SubstituteComparer, IComparer<T>, IEqualityComparer<T>
{
    // The tuple admits a null key.
    private readonly ConcurrentDictionary<ValueTuple<T?>, int> _positions = [];
    private readonly bool _hasEqualKeys;
    private int _nextPosition;

    public SubstituteComparer(IEnumerable<T> keys)
    {
        foreach (var key in keys)
        {
            _hasEqualKeys |= !_positions.TryAdd(new(key), _nextPosition++);
        }
    }

    public int Compare(T? x, T? y) => PositionOf(x).CompareTo(PositionOf(y));

    public bool Equals(T? x, T? y) => _hasEqualKeys ? ReferenceEquals(x, y) : EqualityComparer<T>.Default.Equals(x, y);

    public int GetHashCode(T obj) => obj?.GetHashCode() ?? 0;

    private int PositionOf(T? key) => _positions.GetOrAdd(new(key), _ => Interlocked.Increment(ref _nextPosition));
}
