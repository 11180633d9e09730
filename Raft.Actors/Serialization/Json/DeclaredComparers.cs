using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>Reads each collection with the comparer that its property has in a newly constructed object.</summary>
internal static class DeclaredComparers
{
    /// <summary>Returns the comparer with which a property is read; null if it has none.</summary>
    public static KeyComparer? Of(JsonPropertyInfo property) =>
        (property.CustomConverter as ICollectionConverter)?.Comparer
        ?? CollectionModel.Of(property.PropertyType)?.ImpliedComparer;

    /// <summary>A contract modifier that applies the declared comparers.</summary>
    public static void Apply(JsonTypeInfo info)
    {
        if (info.Type.IsAbstract || JsonContract.IsFrameworkType(info.Type))
        {
            return;
        }

        var blank = new Lazy<object>(() => BlankObjects.Construct(info));
        foreach (var property in info.Properties)
        {
            if (property is { Get: not null, CustomConverter: null, IsExtensionData: false, AttributeProvider: not null }
                && CollectionModel.Of(property.PropertyType) is { CanBuild: true, MayHaveComparer: true } model
                && !PayloadConverters.Exists(property.PropertyType)
                && FindInitial(property, blank) is { } initial
                && model.ComparerOf(initial) is { } comparer && comparer != model.ImpliedComparer)
            {
                property.CustomConverter = CollectionConverters.Create(model, info.Options, comparer, keepsOrder: false);
            }
        }
    }

    private static object? FindInitial(JsonPropertyInfo property, Lazy<object> blank)
    {
        try
        {
            // A getter may create its collection on first use.
            return property.Get!(blank.Value) ?? (property.AttributeProvider as PropertyInfo)?.GetValue(blank.Value);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // The property declares no comparer. A value that has one is refused when it is written.
            return null;
        }
    }
}
