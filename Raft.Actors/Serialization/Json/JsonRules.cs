using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>Contract modifiers that make System.Text.Json read back what it would otherwise drop or alter.</summary>
internal static class JsonRules
{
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
            property.Name = StoredMembers.FindAttribute<PayloadNameAttribute>(info, property)?.Name ?? property.Name;
        }
    }

    /// <summary>Requires both parts of a pair. Otherwise a stored list would be read as a dictionary with empty keys.</summary>
    public static void RequireKeyAndValue(JsonTypeInfo info)
    {
        if (!info.Type.IsGenericType || info.Type.GetGenericTypeDefinition() != typeof(KeyValuePair<,>))
        {
            return;
        }

        foreach (var property in info.Properties)
        {
            // The serializer demands a setter of a required property, but passes the value to the constructor.
            property.Set = static (_, _) => throw new UnreachableException();
            property.IsRequired = true;
        }
    }

    /// <summary>Returns the converter that the application gave a property, or null.</summary>
    public static JsonConverter? OwnConverterOf(JsonPropertyInfo property) =>
        property.CustomConverter is ICollectionConverter ? null : property.CustomConverter;

    /// <summary>
    /// Ignores a property's request for enum names, which would otherwise override <see cref="EnumerationConverters"/>, and for
    /// quoted numbers in a collection, which only the built-in converters support.
    /// </summary>
    public static void IgnoreNumberFormats(JsonTypeInfo info)
    {
        foreach (var property in info.Properties)
        {
            var type = StoredMembers.FindAttribute<JsonConverterAttribute>(info, property)?.ConverterType;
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
}
