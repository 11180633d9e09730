using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Net;
using System.Reflection;

namespace Raft.Tests.Actors.Serialization.Json.Generated;

/// <summary>A type, and a function that creates random values of it.</summary>
internal sealed record Generator(Type Type, Func<ValueSource, object?> Create)
{
    public static Generator Of<T>(Func<ValueSource, T> create) => new(typeof(T), source => create(source));

    /// <summary>Returns a new value, or one that is already part of the value under construction.</summary>
    public object? Next(ValueSource source)
    {
        if (!Type.IsValueType && source.Earlier.TryGetValue(Type, out var earlier) && source.Rarely(true, false))
        {
            return earlier;
        }

        return source.Earlier[Type] = Create(source);
    }

    public T[] Some<T>(ValueSource source) => [.. Enumerable.Range(0, source.Random.Next(4)).Select(_ => (T)Next(source)!)];
}

/// <summary>The random numbers for one value, and what is known about that value.</summary>
internal sealed class ValueSource(Random random)
{
    public Random Random => random;

    public Dictionary<Type, object?> Earlier { get; } = [];

    /// <summary>Whether the value has a part that docs/guide/serialization.md says is refused.</summary>
    public bool IsSpoiled { get; set; }

    public bool HasNullInNonNullable { get; set; }

    public bool OneIn(int cases) => random.Next(cases) == 0;

    public T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>Returns the sound value, or now and then the spoiled one.</summary>
    public T Rarely<T>(T spoiled, T sound)
    {
        var spoils = OneIn(8);
        IsSpoiled |= spoils;
        return spoils ? spoiled : sound;
    }
}

/// <summary>Creates random types by closing the templates and .NET's collections over one another.</summary>
internal static class TypeGenerator
{
    private static readonly Generator Text = Generator.Of(static source =>
        source.Pick(string.Empty, "a", "A", "b", "aa", "\"ä\n\U0001F600", "$type", "@defaults"));

    private static readonly Generator Number = Generator.Of(static source => source.Random.Next(-3, 9));

    private static readonly Generator[] SortedKeys =
    [
        Text, Text, Number, Generator.Of(static source => (Rights)source.Random.Next(4)),
        Generator.Of(static source => (source.Random.Next(3), (long)source.Random.Next(3))),
        Generator.Of(static source => source.Pick(0.1, -2, 1e300, double.NaN, double.NegativeInfinity)),
    ];

    private static readonly Generator[] Keys =
    [
        .. SortedKeys, Generator.Of(static source => new Named(source.Pick("a", "b", "c"))),
        Generator.Of(static source => new Guid(source.Random.Next(4), 0, 0, new byte[8])),
        Generator.Of(static source => new Cell { Value = source.Random.Next() }),
    ];

    private static readonly Generator[] Leaves =
    [
        .. Keys,
        Generator.Of(static source => source.Rarely("cut \uD83D", source.Pick("text", null))),
        Generator.Of(static source => source.Pick(0m, 1.50m, decimal.MinValue)),
        Generator.Of(static source => source.Pick<long?>(null, 0, long.MaxValue)),
        Generator.Of(static source => source.OneIn(2)),
        Generator.Of(static source => new DateTime(
            source.Random.NextInt64(1L << 59, 1L << 60),
            source.Rarely(DateTimeKind.Local, source.Pick(DateTimeKind.Utc, default)))),
        Generator.Of(static source => DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(source.Random.Next(-9, 9)))),
        Generator.Of(static source => new TimeOnly(source.Random.Next())),
        Generator.Of(static source => new byte[source.Random.Next(3)]),
        Generator.Of(static source => new ReadOnlyMemory<byte>([1, 2, 3])[source.Random.Next(4)..]),
        Generator.Of(static source => new Omitting { Retries = source.Pick(0, 3, 4) }),
        Generator.Of(static source => new Clamping(1) with { Count = source.Rarely(-1, 2) }),
        Generator.Of(static source => source.Rarely(new Dog(4, "rex"), new Animal(2))),
        Generator.Of(static source => new Converted(IPAddress.Loopback, source.Rarely(1.5m, 2m), Rights.Write, long.MinValue)),
        Generator.Of(static source =>
        {
            var isNull = source.OneIn(4);
            source.HasNullInNonNullable |= isNull;
            return new Positional<Named, int>(new Named(isNull ? null! : "a"), 0);
        }),
    ];

    private static readonly Type[] Templates =
    [
        typeof(Positional<,>), typeof(PositionalStruct<,>), typeof(Settable<,>), typeof(Encapsulated<,>), typeof(GetOnly<,>),
        typeof(WithFields<,>), typeof(ValueTuple<,>), typeof(Tuple<,>), typeof(KeyValuePair<,>),
    ];

    public static Generator NextRoot(Random random) => NextObject(random, depth: random.Next(1, 4));

    private static Generator Next(Random random, int depth) => (depth == 0 ? 0 : random.Next(8)) switch
    {
        0 => Pick(random, Leaves),
        1 => NextObject(random, depth - 1),
        2 or 3 => Close(Sequences<int>, random, Next(random, depth - 1)),
        4 => Close(Sets<int>, random, Pick(random, Keys)),
        5 or 6 => Close(Dictionaries<int, int>, random, Pick(random, Keys), Next(random, depth - 1)),
        _ => Close(Others<int, int>, random, Next(random, depth - 1), Pick(random, SortedKeys)),
    };

    private static Generator NextObject(Random random, int depth)
    {
        // Two members of one type can share objects.
        var first = Next(random, depth);
        var second = random.Next(3) == 0 ? first : Next(random, depth);
        var type = Pick(random, Templates).MakeGenericType(first.Type, second.Type);
        var constructor = type.GetConstructors().Single(static one => one.GetParameters().Length == 2);
        return new Generator(type, source => constructor.Invoke([first.Next(source), second.Next(source)]));
    }

    private static T Pick<T>(Random random, T[] choices) => choices[random.Next(choices.Length)];

    private static Generator Close(Func<Generator[], Generator[]> family, Random random, params Generator[] parts)
    {
        var method = family.Method.GetGenericMethodDefinition().MakeGenericMethod([.. parts.Select(static part => part.Type)]);
        return Pick(random, (Generator[])method.Invoke(null, BindingFlags.DoNotWrapExceptions, null, [parts], null)!);
    }

    private static Generator[] Sequences<T>(Generator[] parts)
    {
        return
        [
            Of(static items => items), Of(static items => items.ToList()), Of(static items => new Queue<T>(items)),
            Of(static items => new Stack<T>(items)), Of(static items => new LinkedList<T>(items)),
            Of(static items => new ConcurrentQueue<T>(items)), Of(static items => new ConcurrentStack<T>(items)),
            Of(static items => items.ToImmutableArray()), Of(static items => items.ToImmutableList()),
            Of(static items => ImmutableQueue.Create(items)), Of(static items => ImmutableStack.Create(items)),
            Of(static items => new ReadOnlyCollection<T>(items)), Of<IList<T>>(static items => items.ToList()),
            Of<IReadOnlyList<T>>(static items => [.. items]), Of<IReadOnlyCollection<T>>(static items => items),
            Of(static items => items.Where(static _ => true)), Of<ICollection<T>>(static items => items.ToList()),
            Of<IImmutableList<T>>(static items => items.ToImmutableList()),
            Of<IImmutableStack<T>>(static items => ImmutableStack.Create(items)),
        ];

        Generator Of<TCollection>(Func<T[], TCollection> create) => Generator.Of(source => create(parts[0].Some<T>(source)));
    }

    private static Generator[] Sets<T>(Generator[] parts)
    {
        Generator[] hashed =
        [
            Hashed(static (items, comparer) => new HashSet<T>(items, comparer)),
            Hashed(static (items, comparer) => items.ToImmutableHashSet(comparer)),
            Hashed(static (items, comparer) => items.ToFrozenSet(comparer)),
            Hashed<ISet<T>>(static (items, comparer) => new HashSet<T>(items, comparer)),
            Hashed<IReadOnlySet<T>>(static (items, comparer) => new HashSet<T>(items, comparer)),
            Generator.Of(source => source.Rarely<ICollection<T>>(parts[0].Some<T>(source).ToHashSet(), [])),
        ];
        Generator[] sorted =
        [
            Sorted(static (items, comparer) => new SortedSet<T>(items, comparer)),
            Sorted(static (items, comparer) => items.ToImmutableSortedSet(comparer)),
            Sorted<ISet<T>>(static (items, comparer) => new SortedSet<T>(items, comparer)),
            Sorted<IImmutableSet<T>>(static (items, comparer) => items.ToImmutableSortedSet(comparer)),
        ];
        return SortedKeys.Contains(parts[0]) ? [.. hashed, .. sorted] : hashed;

        Generator Hashed<TSet>(Func<T[], IEqualityComparer<T>?, TSet> create) =>
            Generator.Of(source => create(parts[0].Some<T>(source), EqualityOf<T>(source)));

        Generator Sorted<TSet>(Func<T[], IComparer<T>?, TSet> create) =>
            Generator.Of(source => create(parts[0].Some<T>(source), OrderOf<T, TSet>(source)));
    }

    private static Generator[] Dictionaries<TKey, TValue>(Generator[] parts)
        where TKey : notnull
    {
        Generator[] hashed =
        [
            Hashed(static items => items), Hashed(static items => items),
            Hashed(static items => new OrderedDictionary<TKey, TValue>(items, items.Comparer)),
            Hashed(static items => new ConcurrentDictionary<TKey, TValue>(items, items.Comparer)),
            Hashed(static items => items.ToImmutableDictionary(items.Comparer)),
            Hashed(static items => items.ToFrozenDictionary(items.Comparer)),
            Hashed<IDictionary<TKey, TValue>>(static items => items),
            Hashed<IReadOnlyDictionary<TKey, TValue>>(static items => items),
        ];
        Generator[] sorted =
        [
            Sorted(static items => items), Sorted(static items => new SortedList<TKey, TValue>(items, items.Comparer)),
            Sorted(static items => items.ToImmutableSortedDictionary(items.Comparer)),
            Sorted<IDictionary<TKey, TValue>>(static items => items),
        ];
        return SortedKeys.Contains(parts[0]) ? [.. hashed, .. sorted] : hashed;

        Generator Hashed<TMap>(Func<Dictionary<TKey, TValue>, TMap> create) =>
            Generator.Of(source => create(Fill(new Dictionary<TKey, TValue>(EqualityOf<TKey>(source)), source)));

        Generator Sorted<TMap>(Func<SortedDictionary<TKey, TValue>, TMap> create) =>
            Generator.Of(source => create(Fill(new SortedDictionary<TKey, TValue>(OrderOf<TKey, TMap>(source)), source)));

        TMap Fill<TMap>(TMap map, ValueSource source)
            where TMap : IDictionary<TKey, TValue>
        {
            foreach (var key in parts[0].Some<TKey>(source).Where(key => key is not null && !map.ContainsKey(key)))
            {
                map.Add(key, (TValue)parts[1].Next(source)!);
            }

            return map;
        }
    }

    private static Generator[] Others<T, TKey>(Generator[] parts)
    {
        var isPlainStruct = typeof(T).IsValueType && Nullable.GetUnderlyingType(typeof(T)) is null;
        return
        [
            Generator.Of(source => new PriorityQueue<T, TKey>(
                parts[0].Some<T>(source).Select(item => (item, (TKey)parts[1].Create(source)!)),
                OrderOf<TKey, PriorityQueue<T, TKey>>(source))),
            Generator.Of<Either<T, TKey>>(source => source.OneIn(2)
                ? new Left<T, TKey>((T)parts[0].Next(source)!)
                : new Right<T, TKey>((TKey)parts[1].Next(source)!)),
            new(
                isPlainStruct ? typeof(Nullable<>).MakeGenericType(typeof(T)) : typeof(T),
                source => isPlainStruct && source.OneIn(3) ? null : parts[0].Next(source)),
        ];
    }

    private static IEqualityComparer<T>? EqualityOf<T>(ValueSource source) => typeof(T) == typeof(string)
        ? (IEqualityComparer<T>?)source.Rarely<object?>(
            StringComparer.OrdinalIgnoreCase, source.Pick(null, StringComparer.Ordinal))
        : null;

    /// <summary>No initializer declares these collections, so only the order that their type implies is sound.</summary>
    private static IComparer<T>? OrderOf<T, TCollection>(ValueSource source)
    {
        source.IsSpoiled |= typeof(TCollection).IsInterface;
        var isOrdinal = typeof(TCollection).Name.StartsWith("Sorted", StringComparison.Ordinal);
        var descending = Comparer<T>.Create(static (x, y) => Comparer<T>.Default.Compare(y, x));
        return source.Rarely(descending, isOrdinal ? StringComparer.Ordinal as IComparer<T> : null);
    }
}
