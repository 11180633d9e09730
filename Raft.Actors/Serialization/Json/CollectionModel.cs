using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Runtime.InteropServices;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Describes a collection type by its behavior: its items in order, and its comparer. Serializing and comparing both
/// use this description, never the private fields of .NET's collections. A dictionary's items are its pairs. Thread-safe.
/// </summary>
internal abstract class CollectionModel
{
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConcurrentDictionary<Type, CollectionModel?> Models = [];

    // The read-only views, with the protected property that holds the underlying collection.
    private static readonly Dictionary<Type, string> Views = new()
    {
        [typeof(ReadOnlyCollection<>)] = "Items",
        [typeof(ReadOnlySet<>)] = "Set",
        [typeof(ReadOnlyDictionary<,>)] = "Dictionary",
    };

    // The collections that an interface is read as, in order of preference.
    private static readonly Type[] Implementations =
    [
        typeof(List<>), typeof(HashSet<>), typeof(SortedSet<>), typeof(ImmutableList<>), typeof(ImmutableQueue<>),
        typeof(ImmutableStack<>), typeof(ImmutableHashSet<>), typeof(ImmutableSortedSet<>), typeof(Dictionary<,>),
        typeof(SortedDictionary<,>), typeof(ImmutableDictionary<,>), typeof(ImmutableSortedDictionary<,>),
    ];

    // The enumeration order of these depends on hash codes, capacity or threads, so an equal collection may have another.
    private static readonly HashSet<Type> Unordered =
    [
        typeof(ImmutableHashSet<>), typeof(ImmutableDictionary<,>), typeof(FrozenSet<>), typeof(FrozenDictionary<,>),
        typeof(ConcurrentDictionary<,>), typeof(ConcurrentBag<>),
    ];

    private readonly MethodInvoker? _builder;
    private readonly PropertyInfo? _comparer;
    private readonly PropertyInfo? _valueComparer;
    private readonly PropertyInfo? _underlying;
    private readonly FieldInfo? _source;
    private readonly object? _defaultComparer;
    private readonly CollectionModel[] _implementations = [];

    protected CollectionModel(Type type, Type itemType, bool isDictionary)
    {
        ItemType = itemType;
        IsDictionary = isDictionary;
        var known = KnownBaseOf(type);

        // A frozen collection is an instance of one of many internal subclasses.
        Type = known is { IsAbstract: true } ? known : type;
        Definition = known is { IsGenericType: true } ? known.GetGenericTypeDefinition() : null;
        if (Definition is not null && Views.TryGetValue(Definition, out var underlying))
        {
            _underlying = known!.GetProperty(underlying, Members);
            ImpliedComparer = Of(_underlying!.PropertyType)!.ImpliedComparer;
        }
        else if (known is not null)
        {
            _builder = MethodInvoker.Create(BuilderOf(known));
            _comparer = known.GetProperty("KeyComparer") ?? known.GetProperty("Comparer");
            _valueComparer = known.GetProperty("ValueComparer");
        }
        else if (type.IsInterface && type.IsGenericType && JsonContract.IsFrameworkType(type))
        {
            _implementations = ImplementationsOf(type);
            ImpliedComparer = _implementations.FirstOrDefault()?.ImpliedComparer;
        }
        else if (JsonContract.IsFrameworkType(type) && (type.IsNested || !type.IsPublic))
        {
            _source = Array.Find(type.GetFields(Members), static field => field.Name is "_source" or "_dictionary");
        }

        if (_comparer?.PropertyType is { GenericTypeArguments: [var key] } comparerType)
        {
            var isSorted = comparerType.GetGenericTypeDefinition() == typeof(IComparer<>);
            _defaultComparer = DefaultComparerOf(isSorted ? typeof(Comparer<>) : typeof(EqualityComparer<>), key);

            // The default order of strings depends on each server's culture, so it is used only where it is declared.
            var isOrdinal = key == typeof(string) && known!.Name.StartsWith("Sorted", StringComparison.Ordinal);
            ImpliedComparer = new KeyComparer(isSorted, isOrdinal ? StringComparer.Ordinal : null);
        }

        CanBuild = Type == known || _implementations.Length > 0;
    }

    /// <summary>The generic definitions of the concrete collections that can be built.</summary>
    public static IEnumerable<Type> Definitions => CollectionBuilders.ByDefinition.Keys.Concat(Views.Keys);

    public Type Type { get; }

    /// <summary>The entry of <see cref="Definitions"/> that the type is or derives from, or null.</summary>
    public Type? Definition { get; }

    public Type ItemType { get; }

    public bool IsDictionary { get; }

    /// <summary>Whether <see cref="Build"/> supports the type. It supports no subclass of the application.</summary>
    public bool CanBuild { get; }

    /// <summary>The comparer of a collection whose property declares none; null if such a collection has no comparer.</summary>
    public KeyComparer? ImpliedComparer { get; }

    /// <summary>The concrete type that a collection without a declared comparer is read as.</summary>
    public Type ImpliedType => _implementations.FirstOrDefault()?.Type ?? Type;

    /// <summary>Whether an instance, or an implementation of the interface, may have a comparer.</summary>
    public bool MayHaveComparer =>
        ImpliedComparer is not null || Array.Exists(_implementations, static model => model.ImpliedComparer is not null);

    public bool IsView => _underlying is not null;

    public bool IsImmutable => Type is { IsNested: false, IsInterface: false, IsArray: false }
        && Type.Namespace is "System.Collections.Immutable" or "System.Collections.Frozen" or "Microsoft.FSharp.Collections";

    /// <summary>Returns the model of a type, or null if the type is not a collection.</summary>
    public static CollectionModel? Of(Type type) => Models.GetOrAdd(type, Create);

    /// <summary>Returns the collection that a read-only view shows, or else the collection itself.</summary>
    public object Unwrap(object collection) => _underlying?.GetValue(collection) ?? collection;

    /// <summary>
    /// Returns the mutable collection whose changes an instance shows, or null. Views, slices of an array, a dictionary's keys
    /// and LINQ queries have one.
    /// </summary>
    public object? FindMutableSource(object collection)
    {
        var source = IsView ? Unwrap(collection) : _source?.GetValue(collection) ?? ArrayBehind(collection);
        if (source is null || Of(source.GetType()) is not { } model)
        {
            return null;
        }

        return model.IsMutable(source) ? source : model.FindMutableSource(source);
    }

    /// <summary>Returns the array of which an instance is a slice, or null.</summary>
    public abstract Array? ArrayBehind(object collection);

    /// <summary>Returns whether an instance is an immutable dictionary with a comparer for its values.</summary>
    public bool HasValueComparer(object collection) => _valueComparer?.GetValue(collection) is { } comparer
        && comparer != DefaultComparerOf(typeof(EqualityComparer<>), ItemType.GenericTypeArguments[1]);

    /// <summary>Returns whether an instance enumerates in an order that an equal one would share.</summary>
    public bool HasStableOrder(object collection) => IsView
        ? Of(Unwrap(collection).GetType())!.HasStableOrder(Unwrap(collection))
        : !Unordered.Contains(Definition!) && collection is not Hashtable;

    /// <summary>Returns an instance's comparer, or null if none affects its behavior as this type.</summary>
    public KeyComparer? ComparerOf(object collection)
    {
        if (_underlying is not null)
        {
            return Of(_underlying.PropertyType)!.ComparerOf(Unwrap(collection));
        }

        if (_comparer?.GetValue(collection) is { } comparer)
        {
            var isSorted = ImpliedComparer!.Value.IsSorted;
            var isDefault = comparer == _defaultComparer || (!isSorted && StringComparer.Ordinal.Equals(comparer));
            return new KeyComparer(isSorted, isDefault ? null : comparer);
        }

        return MayHaveComparer ? ComparerOfImplementation(collection) : null;
    }

    /// <summary>Creates a collection. The items must be an <c>IEnumerable</c> of <see cref="ItemType"/>.</summary>
    /// <exception cref="ArgumentException">The comparer does not fit the type, or finds two keys equal.</exception>
    public object Build(IEnumerable items, KeyComparer? comparer)
    {
        if (_underlying is not null)
        {
            return Activator.CreateInstance(Type, Of(_underlying.PropertyType)!.Build(items, comparer))!;
        }

        if (_builder is null || comparer?.IsSorted != ImpliedComparer?.IsSorted)
        {
            var implementation = Array.Find(_implementations, model => model.ImpliedComparer?.IsSorted == comparer?.IsSorted);
            return implementation?.Build(items, comparer)
                ?? throw new ArgumentException($"a '{Type}' cannot have the comparer '{comparer?.Instance}'");
        }

        if (comparer is not { } keys)
        {
            return _builder.Invoke(null, items)!;
        }

        var built = _builder.Invoke(null, items, keys.Instance)!;
        var count = CountOf(ItemsOf(built));
        return count == CountOf(items) ? built : throw new ArgumentException(
            $"it has {CountOf(items)} items, but their comparer or Equals would merge them into {count}");
    }

    /// <summary>Returns a comparer under which items are sorted as they are: the preferred one, if that is so.</summary>
    public abstract KeyComparer KeepOrder(IEnumerable items, KeyComparer preferred);

    /// <summary>Returns an instance's items, as an <c>IEnumerable</c> of <see cref="ItemType"/> if the type is generic.</summary>
    public abstract IEnumerable ItemsOf(object collection);

    /// <summary>Returns whether items can be added to an instance, or replaced in it.</summary>
    public abstract bool IsMutable(object collection);

    /// <summary>Compares two instances without boxing. Returns false if they differ, or if the items need more care.</summary>
    public abstract bool HaveEqualPrimitives(object left, object right);

    protected abstract int CountOf(IEnumerable items);

    private static KeyComparer OrderOf<T>(IEnumerable<T> keys, KeyComparer preferred)
    {
        var type = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);
        var isComparable = type.IsAssignableTo(typeof(IComparable)) || type.IsAssignableTo(typeof(IComparable<T>));
        var comparer = (IComparer<T>?)preferred.Instance ?? Comparer<T>.Default;
        var isSorted = isComparable && keys.Zip(keys.Skip(1), comparer.Compare).All(static order => order < 0);
        return isSorted ? preferred : new KeyComparer(IsSorted: true, new WrittenOrder<T>(keys));
    }

    private static CollectionModel? Create(Type type)
    {
        var known = KnownBaseOf(type);
        if (type == typeof(string) || (known is null && !type.IsAssignableTo(typeof(IEnumerable))))
        {
            return null;
        }

        var keyAndValue = ArgumentsOf(typeof(IReadOnlyDictionary<,>)) ?? ArgumentsOf(typeof(IDictionary<,>));
        var item = ArgumentsOf(typeof(IEnumerable<>)) ?? known?.GenericTypeArguments ?? [typeof(object)];
        var model = known switch
        {
            _ when keyAndValue is not null => typeof(DictionaryModel<,>).MakeGenericType(keyAndValue),
            { GenericTypeArguments: [_, _] } => typeof(PriorityQueueModel<,>).MakeGenericType(known.GenericTypeArguments),
            _ => typeof(SequenceModel<>).MakeGenericType(item),
        };
        return (CollectionModel)Activator.CreateInstance(model, type)!;

        Type[]? ArgumentsOf(Type definition) => type.GetInterfaces().Prepend(type)
            .FirstOrDefault(candidate => candidate.IsGenericType && candidate.GetGenericTypeDefinition() == definition)
            ?.GenericTypeArguments;
    }

    private static object DefaultComparerOf(Type definition, Type key) =>
        definition.MakeGenericType(key).GetProperty(nameof(Comparer<>.Default))!.GetValue(null)!;

    private static Type? KnownBaseOf(Type? type) =>
        type is null || type.IsSZArray || (type.IsGenericType && Definitions.Contains(type.GetGenericTypeDefinition()))
            ? type
            : KnownBaseOf(type.BaseType);

    private static MethodInfo BuilderOf(Type known) => known.IsArray
        ? typeof(CollectionBuilders).GetMethod(nameof(CollectionBuilders.Array))!.MakeGenericMethod(known.GetElementType()!)
        : CollectionBuilders.ByDefinition[known.GetGenericTypeDefinition()].MakeGenericMethod(known.GenericTypeArguments);

    private static CollectionModel[] ImplementationsOf(Type declared)
    {
        var definition = declared.GetGenericTypeDefinition();
        var fitting = Implementations.Where(candidate => Array.Exists(
            candidate.GetInterfaces(), contract => contract.IsGenericType && contract.GetGenericTypeDefinition() == definition));

        // One collection of each kind is enough: without a comparer, hashed and sorted. A list is never read as a set.
        var isList = definition == typeof(IList<>) || definition == typeof(IReadOnlyList<>);
        return
        [
            .. fitting.Where(candidate => candidate.GetGenericArguments().Length == declared.GenericTypeArguments.Length)
                .Take(isList ? 1 : 3)
                .Select(candidate => Of(candidate.MakeGenericType(declared.GenericTypeArguments))!),
        ];
    }

    private KeyComparer? ComparerOfImplementation(object collection)
    {
        var actual = Of(collection.GetType())!;
        if (actual.IsDictionary != IsDictionary || actual.ComparerOf(collection) is not { } comparer)
        {
            return ImpliedComparer;
        }

        // A read-only sequence shows its order when it is enumerated. Only Contains shows that it treats some keys as equal.
        var isReadOnlySequence = ImpliedComparer is null && Type.GetGenericTypeDefinition() != typeof(ICollection<>);
        var addsEqualKeys = comparer.IsSorted
            ? comparer.Instance is StringComparer strings && !strings.Equals(StringComparer.Ordinal)
            : comparer.Instance is not null;
        return isReadOnlySequence && !addsEqualKeys ? null : comparer;
    }

    private class SequenceModel<T> : CollectionModel
    {
        public SequenceModel(Type type)
            : this(type, isDictionary: false)
        {
        }

        protected SequenceModel(Type type, bool isDictionary)
            : base(type, typeof(T), isDictionary)
        {
        }

        public override IEnumerable ItemsOf(object collection) => collection switch
        {
            Memory<T> memory => MemoryMarshal.ToEnumerable<T>(memory),
            ReadOnlyMemory<T> memory => MemoryMarshal.ToEnumerable(memory),
            _ => (IEnumerable)collection,
        };

        public override Array? ArrayBehind(object collection) => collection switch
        {
            ArraySegment<T> segment => segment.Array,
            Memory<T> memory when MemoryMarshal.TryGetArray<T>(memory, out var segment) => segment.Array,
            ReadOnlyMemory<T> memory when MemoryMarshal.TryGetArray(memory, out var segment) => segment.Array,
            _ => null,
        };

        public override bool IsMutable(object collection) => collection switch
        {
            Array array => array.Length > 0,
            ValueType => false,
            _ => Definition is null ? collection is ICollection<T> { IsReadOnly: false } : !IsImmutable && !IsView,
        };

        public override bool HaveEqualPrimitives(object left, object right) =>
            (typeof(T).IsPrimitive || typeof(T) == typeof(string)) && (left, right) switch
            {
                (ReadOnlyMemory<T> first, ReadOnlyMemory<T> second) => first.Span.SequenceEqual(second.Span),
                (IEnumerable<T> first, IEnumerable<T> second) => first.SequenceEqual(second),
                _ => false,
            };

        public override KeyComparer KeepOrder(IEnumerable items, KeyComparer preferred) =>
            OrderOf((IEnumerable<T>)items, preferred);

        protected override int CountOf(IEnumerable items) => ((IEnumerable<T>)items).Count();
    }

    private sealed class DictionaryModel<TKey, TValue>(Type type)
        : SequenceModel<KeyValuePair<TKey, TValue>>(type, isDictionary: true)
    {
        public override KeyComparer KeepOrder(IEnumerable items, KeyComparer preferred) =>
            OrderOf(((IEnumerable<KeyValuePair<TKey, TValue>>)items).Select(static item => item.Key), preferred);
    }

    private sealed class PriorityQueueModel<T, TPriority>(Type type) : SequenceModel<(T, TPriority)>(type)
    {
        public override IEnumerable ItemsOf(object collection) => ((PriorityQueue<T, TPriority>)collection).UnorderedItems;

        public override KeyComparer KeepOrder(IEnumerable items, KeyComparer preferred) => preferred;
    }
}
