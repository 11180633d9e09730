using System.Reflection;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Contract modifiers for values that System.Text.Json would silently alter, although their declared types are valid.
/// </summary>
internal static class JsonRules
{
    private static readonly HashSet<Type> Sorted = [typeof(SortedDictionary<,>), typeof(SortedList<,>), typeof(SortedSet<>)];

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

    /// <summary>
    /// Gives sorted collections with string keys an ordinal comparer. JSON does not store the comparer, and the default one
    /// depends on each server's culture.
    /// </summary>
    public static void SortStringsByOrdinal(JsonTypeInfo info)
    {
        if (info.Type.IsGenericType && Sorted.Contains(info.Type.GetGenericTypeDefinition())
            && info.Type.GenericTypeArguments[0] == typeof(string))
        {
            var constructor = info.Type.GetConstructor([typeof(IComparer<string>)])!;
            info.CreateObject = () => constructor.Invoke([StringComparer.Ordinal]);
        }
    }

    /// <summary>
    /// Ignores a property's request for enum names, which would otherwise override <see cref="EnumerationConverters"/>.
    /// </summary>
    public static void WriteEnumsAsNumbers(JsonTypeInfo info)
    {
        foreach (var property in info.Properties)
        {
            var type = (property.AttributeProvider as MemberInfo)?.GetCustomAttribute<JsonConverterAttribute>()?.ConverterType;
            if (type?.Name.StartsWith(nameof(JsonStringEnumConverter), StringComparison.Ordinal) == true)
            {
                property.CustomConverter = null;
            }
        }
    }
}
