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

        foreach (var property in info.Properties.ToList())
        {
            MergeWithProperty(info, property);
        }

        UseInitializersOfStruct(info);
        UseParameterDefaults(info);
    }

    /// <summary>Returns an attribute of a property, of its included field, or of a constructor's parameter for it.</summary>
    public static T? FindAttribute<T>(JsonTypeInfo owner, JsonPropertyInfo property)
        where T : Attribute => property.AttributeProvider is MemberInfo member ? FindAttribute<T>(member, owner.Type) : null;

    /// <inheritdoc cref="FindAttribute{T}(JsonTypeInfo, JsonPropertyInfo)"/>
    public static T? FindAttribute<T>(MemberInfo member, Type owner)
        where T : Attribute
    {
        var shown = FindEncapsulating(member) ?? member;
        var fields = shown.DeclaringType!.GetFields(ValueModel.Declared).Where(field => FindEncapsulating(field) == shown);
        var parameters = owner.GetConstructors(Instance).Union(shown.DeclaringType.GetConstructors(Instance))
            .SelectMany(static constructor => constructor.GetParameters())
            .Where(parameter => shown.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase));
        return fields.Append(shown).SelectMany(static source => source.GetCustomAttributes<T>())
            .Concat(parameters.SelectMany(static parameter => parameter.GetCustomAttributes<T>()))
            .FirstOrDefault();
    }

    /// <summary>Returns the constructors that create a new object, rather than a copy or one to load.</summary>
    /// <remarks>Reflection cannot call one that takes a span.</remarks>
    public static IEnumerable<ConstructorInfo> ConstructorsOf(Type type) => type.GetConstructors(Instance)
        .Where(constructor => constructor.GetParameters() is [var first, ..] ? first.ParameterType != type : constructor.IsPublic)
        .Where(static constructor => constructor.GetParameters().All(static parameter => !parameter.ParameterType.IsByRefLike));

    /// <summary>Returns the parameter that has a property's name; null if a constructor has none.</summary>
    public static ParameterInfo? FindParameter(ConstructorInfo constructor, JsonPropertyInfo property)
    {
        var name = property.AttributeProvider is MemberInfo member ? ValueModel.NameOf(member).TrimStart('_') : null;
        return Array.Find(
            constructor.GetParameters(), parameter => string.Equals(parameter.Name, name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Returns a parameter's default value; null if it has none.</summary>
    public static object? DefaultOf(ParameterInfo parameter)
    {
        // Reflection returns the number for a nullable enum.
        var value = parameter.HasDefaultValue ? parameter.DefaultValue : null;
        var type = Nullable.GetUnderlyingType(parameter.ParameterType);
        return value is not null && type is { IsEnum: true } ? Enum.ToObject(type, value) : value;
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

    /// <summary>Returns the property that shows the value of a field with <c>JsonInclude</c>; null for other members.</summary>
    private static PropertyInfo? FindEncapsulating(MemberInfo member)
    {
        if (member is not FieldInfo field || !field.IsDefined(typeof(JsonIncludeAttribute))
            || ValueModel.PropertyOf(field) is not { } property)
        {
            return null;
        }

        // A property of another type converts the value, as from cents to euros, so the two do not mean the same.
        var item = CollectionModel.Of(field.FieldType)?.ItemType;
        var isSameValue = field.FieldType.IsAssignableTo(property.PropertyType)
            || (item is not null && item == CollectionModel.Of(property.PropertyType)?.ItemType);
        var hasOwnValue = ValueModel.BackingFieldOf(property) is { } own && own != field && !ValueModel.IsNotStored(own);
        return isSameValue && !hasOwnValue ? property : null;
    }

    /// <summary>Stores an included field as its property, so that encapsulating a property does not rename it.</summary>
    private static void MergeWithProperty(JsonTypeInfo info, JsonPropertyInfo stored)
    {
        if (stored.AttributeProvider is not FieldInfo field || FindEncapsulating(field) is not { } declared)
        {
            return;
        }

        stored.Name = FindAttribute<JsonPropertyNameAttribute>(info, stored)?.Name ?? declared.Name;
        var shown = info.Properties.FirstOrDefault(
            property => (property.AttributeProvider as PropertyInfo)?.Name == declared.Name);
        if (shown is null)
        {
            return;
        }

        if (shown.PropertyType == stored.PropertyType)
        {
            shown.CustomConverter = stored.CustomConverter ??= shown.CustomConverter;
        }

        // Only the property can be a constructor's argument.
        var isPassed = shown.AssociatedParameter is not null && field.FieldType.IsAssignableTo(shown.PropertyType);
        info.Properties.Remove(isPassed ? stored : shown);
        shown.Name = stored.Name;
        shown.Get = field.GetValue;
        shown.Set = field.SetValue;
    }

    /// <summary>A struct is read into zeros, so its initializers count only if its constructor runs.</summary>
    private static void UseInitializersOfStruct(JsonTypeInfo info)
    {
        if (!info.Type.IsValueType || info.CreateObject is null || ConstructorsOf(info.Type).ToList() is not [var constructor])
        {
            return;
        }

        var blank = Create();
        var others = info.Properties.Where(property => property.Get is not null && FindParameter(constructor, property) is null);
        if (others.Any(property => !RuntimeHelpers.Equals(property.Get!(blank), JsonDefaults.ZeroOf(property.PropertyType))))
        {
            info.CreateObject = Create;
        }

        object Create() => BlankObjects.Construct(constructor, DefaultOf, out _);
    }

    /// <summary>
    /// A struct, or a class with a parameterless constructor, is read without its other constructors. Their parameters' defaults
    /// still say what a missing property means, unless it has an initializer.
    /// </summary>
    private static void UseParameterDefaults(JsonTypeInfo info)
    {
        var declared = from constructor in ConstructorsOf(info.Type)
                       from property in info.Properties
                       let value = FindParameter(constructor, property) is { } parameter ? DefaultOf(parameter) : null
                       where property.Get is not null && property.PropertyType.IsInstanceOfType(value)
                       select (property, value, JsonDefaults.ZeroOf(property.PropertyType));
        if (info.CreateObject is not { } create || declared.ToList() is not [_, ..] defaults)
        {
            return;
        }

        info.CreateObject = () =>
        {
            var created = create();
            foreach (var (property, value, zero) in defaults)
            {
                if (Equals(property.Get!(created), zero))
                {
                    property.Set!(created, value);
                }
            }

            return created;
        };
    }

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
