using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Contract modifiers that store an application's fields and automatic properties. Every other property counts as computed, so
/// no hand-written accessor ever runs.
/// </summary>
internal static class StoredMembers
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Chooses the constructor and each property's accessors.</summary>
    public static void Bind(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || JsonContract.IsFrameworkType(info.Type))
        {
            return;
        }

        // Loading should run no business logic, so a parameterless constructor is preferred.
        var isChosen = info.ConstructorAttributeProvider?.IsDefined(typeof(JsonConstructorAttribute), inherit: false) == true;
        if (!isChosen && info is { CreateObject: null, Type.IsAbstract: false }
            && info.Type.GetConstructor(Instance, []) is { } constructor)
        {
            info.CreateObject = () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, binder: null, [], culture: null);
        }

        // Populating would add the stored items to those of the initializer.
        info.PreferredPropertyObjectCreationHandling = null;
        foreach (var property in info.Properties)
        {
            Bind(property);
        }
    }

    /// <summary>Returns whether a type is a struct with private read-only fields, as a union like <c>OneOf</c> is.</summary>
    public static bool IsOpaqueStruct(Type type) =>
        type.IsValueType && ValueModel.Of(type) is { IsFramework: false } model && model.Fields.Any(IsOpaque);

    /// <summary>
    /// Adds the private fields of such a struct. Rows do without this, because they would not survive the renaming of a field.
    /// </summary>
    public static void AddFieldsOfStruct(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || !IsOpaqueStruct(info.Type))
        {
            return;
        }

        info.CreateObject = () => RuntimeHelpers.GetUninitializedObject(info.Type);
        foreach (var field in ValueModel.Of(info.Type).Fields.Where(IsOpaque).Select(static field => field.Info))
        {
            var property = info.CreateJsonPropertyInfo(field.FieldType, field.Name);
            property.Get = field.GetValue;
            property.Set = field.SetValue;
            info.Properties.Add(property);
        }
    }

    private static bool IsOpaque(FieldModel field) => field is { IsHidden: true, IsMutable: false, IsIgnored: false };

    private static void Bind(JsonPropertyInfo property)
    {
        var member = property.AttributeProvider;
        var field = member is PropertyInfo declared ? ValueModel.BackingFieldOf(declared) : member as FieldInfo;
        property.ObjectCreationHandling = null;

        // F# makes the field of a mutable property public, and names it Name@.
        var isDuplicate = member is FieldInfo { Name: [.., '@'] };
        if (field is null || isDuplicate || ValueModel.IsNotStored(field))
        {
            property.Get = null;
            property.Set = null;
            return;
        }

        // JsonIgnore concerns only the application's own JSON.
        property.ShouldSerialize = null;
        property.Get ??= field.GetValue;
        property.Set ??= field.SetValue;
    }
}
