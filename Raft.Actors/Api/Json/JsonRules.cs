using System.Globalization;
using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Api.Json;

/// <summary>Contract modifiers that make System.Text.Json read back what it would otherwise drop or alter.</summary>
internal static class JsonRules
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Gives every derived type a discriminator, whatever the attributes ask for the application's own JSON.</summary>
    public static void NameDerivedTypes(JsonTypeInfo info)
    {
        var declared = info.PolymorphismOptions?.DerivedTypes;
        if (declared is null && info.Kind == JsonTypeInfoKind.Object)
        {
            declared = [.. JsonContract.DerivedTypes(info.Type).Select(static type => new JsonDerivedType(type))];
        }

        if (declared is null or [])
        {
            return;
        }

        info.PolymorphismOptions = new JsonPolymorphismOptions { TypeDiscriminatorPropertyName = JsonContract.Discriminator };
        foreach (var derived in declared)
        {
            var type = derived.DerivedType;
            var named = derived.TypeDiscriminator is null ? new JsonDerivedType(type, JsonContract.NameOf(type)) : derived;
            info.PolymorphismOptions.DerivedTypes.Add(named);
        }
    }

    /// <summary>
    /// Rejects instances of undeclared derived types, because the serializer writes only the properties of the declared type.
    /// </summary>
    public static void RejectUndeclaredDerivedTypes(JsonTypeInfo info)
    {
        if (info is not { Kind: JsonTypeInfoKind.Object, Type.IsSealed: false })
        {
            return;
        }

        var previousCallback = info.OnSerializing;
        info.OnSerializing = value =>
        {
            if (value.GetType() != info.Type)
            {
                throw new NotSupportedException(
                    $"a '{value.GetType()}' would be deserialized as a '{info.Type}'; declare it on that type with "
                    + $"[JsonDerivedType(typeof({value.GetType().Name}), \"name\")]");
            }

            previousCallback?.Invoke(value);
        };
    }

    /// <summary>Applies <see cref="PayloadNameAttribute"/> on properties, fields and the parameters of records.</summary>
    public static void UseStoredNames(JsonTypeInfo info)
    {
        foreach (var property in info.Properties)
        {
            if (property.AttributeProvider is MemberInfo member)
            {
                property.Name = FindPayloadName(member, info.Type) ?? property.Name;
            }
        }
    }

    /// <summary>Returns the name that <see cref="PayloadNameAttribute"/> gives a member or its parameter, or null.</summary>
    public static string? FindPayloadName(MemberInfo member, Type owner)
    {
        var parameters = owner.GetConstructors(Instance).Concat(member.DeclaringType!.GetConstructors(Instance))
            .SelectMany(static constructor => constructor.GetParameters())
            .Where(parameter => member.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase));
        var attributes = member.GetCustomAttributes<PayloadNameAttribute>()
            .Concat(parameters.SelectMany(static parameter => parameter.GetCustomAttributes<PayloadNameAttribute>()));
        return attributes.FirstOrDefault()?.Name;
    }

    /// <summary>Uses private constructors, private setters, and the fields behind get-only properties.</summary>
    public static void UsePrivateMembers(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || JsonContract.IsFrameworkType(info.Type))
        {
            return;
        }

        if (info is { CreateObject: null, ConstructorAttributeProvider: null, Type.IsAbstract: false }
            && info.Type.GetConstructor(Instance, []) is { } constructor)
        {
            info.CreateObject = () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, binder: null, [], culture: null);
        }

        // Populating would add the stored items to those of the initializer.
        info.PreferredPropertyObjectCreationHandling = null;
        foreach (var property in info.Properties.Where(static property => property.Get is not null))
        {
            property.ObjectCreationHandling = null;
            property.Set ??= SetterOf(property, info);
        }
    }

    /// <summary>Gives a collection that was written with a custom comparer the comparer of its property's initializer.</summary>
    public static void KeepInitialComparers(JsonTypeInfo info)
    {
        foreach (var property in info.Properties)
        {
            if (property is { Get: { } get, Set: { } set, IsExtensionData: false }
                && CollectionModel.Of(property.PropertyType) is { CanBuild: true, MayHaveComparer: true } model)
            {
                property.Set = (owner, value) =>
                {
                    var needsComparer = value is not null && model.ComparerOf(value)?.Instance is SubstituteComparer;
                    var comparer = needsComparer && get(owner) is { } initial ? model.ComparerOf(initial) : null;
                    set(owner, comparer?.Name == KeyComparer.Custom ? model.Build(model.ItemsOf(value!), comparer) : value);
                };
            }
        }
    }

    /// <summary>
    /// Ignores a property's request for enum names, which would otherwise override <see cref="EnumerationConverters"/>, and for
    /// quoted numbers in a collection, which only the built-in converters support.
    /// </summary>
    public static void IgnoreNumberFormats(JsonTypeInfo info)
    {
        foreach (var property in info.Properties)
        {
            var type = (property.AttributeProvider as MemberInfo)?.GetCustomAttribute<JsonConverterAttribute>()?.ConverterType;
            if (type?.Name.StartsWith(nameof(JsonStringEnumConverter), StringComparison.Ordinal) == true)
            {
                property.CustomConverter = null;
            }

            if (property.NumberHandling is not null && CollectionModel.Of(property.PropertyType) is not null)
            {
                property.NumberHandling = null;
            }
        }
    }

    private static Action<object, object?>? SetterOf(JsonPropertyInfo property, JsonTypeInfo owner)
    {
        if (property.AttributeProvider is PropertyInfo { SetMethod: { } setter })
        {
            return (target, value) =>
                setter.Invoke(target, BindingFlags.DoNotWrapExceptions, binder: null, [value], CultureInfo.InvariantCulture);
        }

        if (property.AttributeProvider is not PropertyInfo getOnly)
        {
            return property.AttributeProvider is FieldInfo readOnly ? readOnly.SetValue : null;
        }

        // A property that only exposes an ignored or a stored field is computed.
        if (ValueModel.BackingFieldOf(getOnly) is not { } field || ValueModel.IsIgnored(field)
            || owner.Properties.Any(other => field.Equals(other.AttributeProvider)))
        {
            return null;
        }

        // The property may expose the field's collection through an interface, which is read as another collection.
        var model = field.FieldType == property.PropertyType ? null : CollectionModel.Of(field.FieldType);
        return (target, value) =>
        {
            if (model is { CanBuild: true } && value is not null && !field.FieldType.IsInstanceOfType(value))
            {
                var comparer = field.GetValue(target) is { } initial ? model.ComparerOf(initial) : model.ImpliedComparer;
                value = model.Build(CollectionModel.Of(value.GetType())!.ItemsOf(value), comparer);
            }

            field.SetValue(target, value);
        };
    }
}
