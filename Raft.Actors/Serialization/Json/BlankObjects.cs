using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>Creates objects without data, to see what a type's initializers and constructors declare.</summary>
internal static class BlankObjects
{
    /// <summary>Creates an object as a reader would, from empty arguments.</summary>
    public static object Construct(JsonTypeInfo info) =>
        info.CreateObject is null && info.ConstructorAttributeProvider is ConstructorInfo constructor
            ? Construct(constructor, static parameter => EmptyOf(parameter.ParameterType), out _)
            : info.CreateObject?.Invoke() ?? RuntimeHelpers.GetUninitializedObject(info.Type);

    /// <summary>Runs a constructor. If it rejects the arguments, the object still has the values of its initializers.</summary>
    public static object Construct(ConstructorInfo constructor, Func<ParameterInfo, object?> argumentFor, out bool isComplete)
    {
        var blank = RuntimeHelpers.GetUninitializedObject(constructor.DeclaringType!);
        try
        {
            constructor.Invoke(blank, [.. constructor.GetParameters().Select(argumentFor)]);
            isComplete = true;
        }
        catch (TargetInvocationException)
        {
            isComplete = false;
        }

        return blank;
    }

    public static object? EmptyOf(Type type) => CollectionModel.Of(type) switch
    {
        { CanBuild: true } model => model.Build(Array.CreateInstance(model.ItemType, 0), model.ImpliedComparer),
        _ => type == typeof(string) ? string.Empty : null,
    };

    /// <summary>
    /// Returns a field that a constructor has made a view of a stored collection, and the field of that collection. Reading then
    /// replaces the collection, and the view would show the discarded one.
    /// </summary>
    public static IEnumerable<(FieldModel View, FieldModel Stored)> FindViews(JsonTypeInfo info)
    {
        var fields = ValueModel.Of(info.Type).Fields.Where(static field => !field.IsTable).ToList();
        if (!fields.Exists(static field => field.IsIgnored))
        {
            return [];
        }

        var passed = info.Properties.Select(static property => property.AssociatedParameter?.Name);
        var blank = Construct(info);
        return from view in fields
               from stored in fields
               where view.IsIgnored && !stored.IsIgnored && !passed.Contains(stored.Name, StringComparer.OrdinalIgnoreCase)
               where CollectionsIn(view).Intersect(CollectionsIn(stored), ReferenceEqualityComparer.Instance).Any()
               select (view, stored);

        IEnumerable<object> CollectionsIn(FieldModel field) => FindCollections(field.Info.GetValue(blank), blank, depth: 4);
    }

    /// <summary>Returns the mutable collections that a value holds, other than through its owner.</summary>
    private static IEnumerable<object> FindCollections(object? value, object owner, int depth)
    {
        if (value is null || value == owner || depth == 0
            || ValueModel.Of(value.GetType()) is { IsScalar: true } or { Collection.IsImmutable: true })
        {
            return [];
        }

        if (CollectionModel.Of(value.GetType())?.IsMutable(value) == true)
        {
            return [value];
        }

        return ValueModel.LevelsOf(value.GetType()).SelectMany(static level => level.GetFields(ValueModel.Declared))
            .SelectMany(field => FindCollections(field.GetValue(value), owner, depth - 1));
    }
}
