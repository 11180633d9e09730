using System.Reflection;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Copies a state much faster than JSON serializes it, by sharing its immutable parts. It handles only types whose declaration
/// shows all that they can hold: no interfaces, no polymorphism, no recursion, and only the common collections.
/// </summary>
internal static class PlainData
{
    private const BindingFlags Fields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly Func<object, object> Share = static value => value;

    private static readonly Func<object, object> Clone =
        typeof(object).GetMethod(nameof(MemberwiseClone), Fields)!.CreateDelegate<Func<object, object>>();

    private static readonly Dictionary<Type, string> Collections = new()
    {
        [typeof(List<>)] = nameof(ForList),
        [typeof(HashSet<>)] = nameof(ForSet),
        [typeof(Dictionary<,>)] = nameof(ForDictionary),
        [typeof(SortedDictionary<,>)] = nameof(ForSortedDictionary),
    };

    /// <summary>Returns a copy that later changes of the value do not affect, or null if its type is not plain data.</summary>
    public static object? Copy<T>(T value) => value is null ? null : OfType<T>.Copier?.Invoke(value);

    private static Func<object, object>? CopierOf(Type type, ImmutableList<Type> enclosing)
    {
        if (type.IsEnum || JsonContract.SimpleTypes.Contains(type))
        {
            return Share;
        }

        if (type.IsAbstract || type.IsPointer || enclosing.Contains(type) || JsonContract.DerivedTypes(type).Any())
        {
            return null;
        }

        return type.IsArray || JsonContract.IsFrameworkType(type)
            ? CopierOfCollection(type, enclosing.Add(type))
            : CopierOfFields(type, enclosing.Add(type));
    }

    private static Func<object, object>? CopierOfCollection(Type type, ImmutableList<Type> enclosing)
    {
        var parts = type.IsSZArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        var copiers = Array.ConvertAll(parts, part => CopierOf(part, enclosing));
        if (copiers is not [.. var keys, { } element] || keys.Any(static key => key != Share))
        {
            return null;
        }

        var isImmutable = !type.IsArray && !type.IsNested && type.Namespace == typeof(ImmutableArray).Namespace;
        if (isImmutable || Nullable.GetUnderlyingType(type) is not null)
        {
            return element == Share ? Share : null;
        }

        var factory = type.IsArray ? nameof(ForArray) : Collections.GetValueOrDefault(type.GetGenericTypeDefinition());
        if (factory is null)
        {
            return null;
        }

        var method = typeof(PlainData).GetMethod(factory, BindingFlags.Static | BindingFlags.NonPublic)!;
        return (Func<object, object>?)method.MakeGenericMethod(parts).Invoke(null, [element]);
    }

    private static Func<object, object>? CopierOfFields(Type type, ImmutableList<Type> enclosing)
    {
        var fields = new List<FieldInfo>();
        for (var level = type; level is not null; level = level.BaseType)
        {
            fields.AddRange(level.GetFields(Fields));
        }

        var mutable = fields.ConvertAll(field => (Field: field, Copier: CopierOf(field.FieldType, enclosing)));
        mutable.RemoveAll(static one => one.Copier == Share);
        if (mutable.Exists(static one => one.Copier is null))
        {
            return null;
        }

        if (mutable.Count == 0 && fields.TrueForAll(static field => field.IsInitOnly))
        {
            return Share;
        }

        return value =>
        {
            var copy = Clone(value);
            foreach (var (field, copier) in mutable)
            {
                field.SetValue(copy, Apply(copier!, field.GetValue(value)));
            }

            return copy;
        };
    }

    private static T Apply<T>(Func<object, object> copier, T value) =>
        ReferenceEquals(copier, Share) || value is null ? value : (T)copier(value);

    private static Func<object, object> ForArray<T>(Func<object, object> element) =>
        element == Share ? Clone : value => Array.ConvertAll((T[])value, item => Apply(element, item));

    private static Func<object, object> ForList<T>(Func<object, object> element) =>
        value => ((List<T>)value).ConvertAll(item => Apply(element, item));

    private static Func<object, object>? ForSet<T>(Func<object, object> element) =>
        element == Share ? static value => new HashSet<T>((HashSet<T>)value, ((HashSet<T>)value).Comparer) : null;

    private static Func<object, object> ForDictionary<TKey, TValue>(Func<object, object> element)
        where TKey : notnull => value =>
        {
            var source = (Dictionary<TKey, TValue>)value;
            return CopyValues(source, new Dictionary<TKey, TValue>(source, source.Comparer), element);
        };

    private static Func<object, object> ForSortedDictionary<TKey, TValue>(Func<object, object> element)
        where TKey : notnull => value =>
        {
            var source = (SortedDictionary<TKey, TValue>)value;
            return CopyValues(source, new SortedDictionary<TKey, TValue>(source, source.Comparer), element);
        };

    private static IDictionary<TKey, TValue> CopyValues<TKey, TValue>(
        IDictionary<TKey, TValue> source, IDictionary<TKey, TValue> copy, Func<object, object> element)
    {
        if (element != Share)
        {
            foreach (var (key, value) in source)
            {
                copy[key] = Apply(element, value);
            }
        }

        return copy;
    }

    private static class OfType<T>
    {
        public static readonly Func<object, object>? Copier = CopierOf(typeof(T), []);
    }
}
