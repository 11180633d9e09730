using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Runs a hand-written getter that cannot be bypassed on a shallow copy of its object. If it changes that copy, the property has
/// not been computed yet, and is omitted, so that it is read back in the same state.
/// </summary>
internal sealed class IsolatedGetter(string name, Func<object, object?> get, ValueModel owner, FieldInfo? backingField)
{
    public static void Apply(JsonPropertyInfo property, ValueModel owner, FieldInfo? backingField)
    {
        var getter = new IsolatedGetter(property.Name, property.Get!, owner, backingField);
        property.Get = getter.Get;
        if (property.Set is not null)
        {
            MissingProperties.OmitIf(property, getter.IsUnset);
        }
    }

    /// <summary>Returns the values in an object at any depth, except private caches that belong to no property.</summary>
    private static IEnumerable<object?> ContentOf(object? value, HashSet<object> visited)
    {
        if (value is null || ValueModel.Of(value.GetType()) is not { IsImmutable: false } model
            || JsonContract.IsDefaultImmutableArray(value) || !visited.Add(value))
        {
            return [];
        }

        var parts = model.Collection?.ItemsOf(value).Cast<object?>() ?? model.Fields
            .Where(one => !one.IsIgnored && !one.IsTable && (model.IsFramework || !IsPrivateCache(one)))
            .Select(one => one.Info.GetValue(value));
        return parts.SelectMany(part => ContentOf(part, visited).Prepend(part));

        static bool IsPrivateCache(FieldModel one) =>
            one is { IsHidden: true, Info.FieldType.IsValueType: true } && one.Name == one.Info.Name;
    }

    private object? Get(object instance)
    {
        // The copy shares its parts with the original, and a getter that computes its value may fill one of them.
        var mayCompute = owner.ComplexFields is not [] && backingField?.GetValue(instance) is null;
        var before = mayCompute ? ContentOf(instance, new(ReferenceEqualityComparer.Instance)).ToList() : null;
        var value = get(owner.CopyShallow(instance) ?? instance);
        var isUnchanged = before?.Zip(ContentOf(instance, new(ReferenceEqualityComparer.Instance)), RuntimeHelpers.Equals);
        return isUnchanged?.Contains(false) != true ? value : throw new InvalidOperationException(
            $"the getter of '{owner.Type.Name}.{name}' changes its object, so storing that would too; remove its setter, or add "
            + "[NotStored]");
    }

    private bool IsUnset(object instance, object? value)
    {
        var copy = owner.CopyShallow(instance) ?? instance;
        get(copy);
        var isFallback = value is not null && backingField is not null && backingField.GetValue(instance) is null;
        return isFallback || owner.Fields.Any(
            one => !one.IsIgnored && !RuntimeHelpers.Equals(one.Info.GetValue(instance), one.Info.GetValue(copy)));
    }
}
