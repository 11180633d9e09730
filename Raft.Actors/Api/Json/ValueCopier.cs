using System.Collections;
using System.Reflection;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Copies a state much faster than JSON serializes it, by sharing its immutable parts. The copy has the same order, comparers
/// and shared objects as the original.
/// </summary>
internal sealed class ValueCopier
{
    private static readonly Func<object, object> Clone = typeof(object)
        .GetMethod(nameof(MemberwiseClone), BindingFlags.Instance | BindingFlags.NonPublic)!
        .CreateDelegate<Func<object, object>>();

    private readonly Dictionary<object, object> _copies = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<object> _sliced = new(ReferenceEqualityComparer.Instance);
    private int _depth;
    private bool _hasFailed;

    private ValueCopier()
    {
    }

    /// <summary>
    /// Returns a copy that later changes of the value do not affect, or null if the value holds something that cannot be copied,
    /// such as a lazy sequence.
    /// </summary>
    public static object? TryCopy(object value)
    {
        var copier = new ValueCopier();
        var copy = copier.Copy(value);
        return copier._hasFailed ? null : copy;
    }

    /// <summary>Copies a part of the value.</summary>
    public T Copy<T>(T value) => OfType<T>.IsAlwaysImmutable || value is null ? value : (T)CopyObject(value);

    private object CopyObject(object value)
    {
        var model = ValueModel.Of(value.GetType());
        if (model.IsImmutable || _hasFailed)
        {
            return value;
        }

        if (_copies.TryGetValue(value, out var known))
        {
            return known;
        }

        _depth++;
        var copy = model switch
        {
            _ when _depth > ValueComparer.MaxDepth => null,

            // A key may have changed since it was added. A copy would hide that, by sorting or merging the keys anew.
            { Collection.KeyType: { } key } when !ValueModel.HoldsOnlyImmutable(key) => null,
            { Collection: { CanBuild: true } collection } => CopyCollection(value, collection),
            _ => CanCopyFields(model) ? CopyFields(value, model) : null,
        };
        _depth--;
        _hasFailed |= copy is null;
        return copy ?? value;
    }

    /// <summary>The fields of .NET's classes may be handles or caches, except in the tuples and in F#'s options.</summary>
    private static bool CanCopyFields(ValueModel model) => model switch
    {
        { Collection: not null } => !model.IsFramework && model.Type.BaseType == typeof(object),
        { IsFramework: true } => model.Type.IsValueType || (model.Fields is not [] && !model.IsMutable),
        _ => !model.Type.IsAssignableTo(typeof(Delegate)),
    };

    private object CopyCollection(object value, CollectionModel collection)
    {
        if (JsonContract.IsDefaultImmutableArray(value))
        {
            return value;
        }

        // A view must show the copy of its collection, which the state may also hold directly.
        if (collection.IsView)
        {
            return _copies[value] = Activator.CreateInstance(collection.Type, Copy(collection.Unwrap(value)))!;
        }

        // A copy of a slice would hide that the state also holds its array. Without a copy, the original is verified.
        if (collection.ArrayBehind(value) is { Length: > 0 } array)
        {
            _hasFailed |= _copies.ContainsKey(array);
            _sliced.Add(array);
        }

        _hasFailed |= _sliced.Contains(value);
        var sharesItems = ValueModel.IsAlwaysImmutable(collection.ItemType);
        if (!sharesItems && value is ICollection { Count: var count } && count > _copies.Capacity)
        {
            // Growing step by step would take longer than the copying.
            _copies.EnsureCapacity(_copies.Count + count + 1);
        }

        var items = sharesItems ? collection.ItemsOf(value) : collection.CopyItems(value, this);
        var copy = collection.Build(items, collection.ComparerOf(value));
        return value is ValueType ? copy : _copies[value] = copy;
    }

    private object CopyFields(object value, ValueModel model)
    {
        var copy = Clone(value);
        if (model.HasIdentity)
        {
            _copies[value] = copy;
        }

        foreach (var field in model.FieldsToCopy)
        {
            if (field.Info.GetValue(value) is { } part)
            {
                field.Info.SetValue(copy, CopyObject(part));
            }
        }

        return copy;
    }

    private static class OfType<T>
    {
        public static readonly bool IsAlwaysImmutable = ValueModel.IsAlwaysImmutable(typeof(T));
    }
}
