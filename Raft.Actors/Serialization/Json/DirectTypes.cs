using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Finds the types that have a <see cref="DirectCodec"/>: scalars, arrays and lists of such types, and objects whose fields all
/// belong to stored properties of such types. Anything else is left to System.Text.Json and <see cref="ValueComparer"/>.
/// </summary>
internal static class DirectTypes
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    // This also excludes recursive types, and with them cycles.
    private const int MaxDepth = 8;

    /// <summary>Returns the codec of a type; null if it has none.</summary>
    public static DirectCodec? CreateCodec(JsonTypeInfo info, int depth = 0)
    {
        var type = info.Type;
        if (depth > MaxDepth || ValueModel.Of(type).HasConverter || info.PolymorphismOptions is not null)
        {
            return null;
        }

        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            var inner = CreateCodec(info.Options.GetTypeInfo(underlying), depth);
            return inner is null ? null : Create(typeof(DirectNullable<>), [underlying], inner);
        }

        return info.Kind switch
        {
            JsonTypeInfoKind.None => CreateScalar(info),
            JsonTypeInfoKind.Enumerable => CreateSequence(info, depth),
            JsonTypeInfoKind.Object when SupportsDirectCodec(type) => CreateObject(info, depth),
            _ => null,
        };
    }

    /// <summary>Returns some of an object's properties, in the contract's order; null if one of them has no codec.</summary>
    public static List<DirectProperty>? FindProperties(JsonTypeInfo info, MemberInfo[] members)
    {
        if (info is not { Kind: JsonTypeInfoKind.Object, PolymorphismOptions: null } || !SupportsDirectCodec(info.Type))
        {
            return null;
        }

        var properties = JsonDefaults.DeclaredProperties(info)
            .Where(declared => declared.AttributeProvider is MemberInfo member && members.Any(member.HasSameMetadataDefinitionAs))
            .Select(declared => CreateProperty(info, declared, isFirst: false, depth: 0))
            .OfType<DirectProperty>()
            .ToList();
        return properties.Count == members.Length ? properties : null;
    }

    private static DirectCodec Create(Type definition, Type[] types, params object?[] arguments) =>
        (DirectCodec)Activator.CreateInstance(definition.MakeGenericType(types), arguments)!;

    private static DirectCodec? CreatePart(JsonTypeInfo owner, Type type, bool mayBeNull, int depth)
    {
        var codec = CreateCodec(owner.Options.GetTypeInfo(type), depth + 1);
        return codec is not null && mayBeNull && !type.IsValueType ? Create(typeof(DirectOptional<>), [type], codec) : codec;
    }

    private static DirectCodec? CreateScalar(JsonTypeInfo info) => Type.GetTypeCode(info.Type) switch
    {
        // A single character may be half of a surrogate pair.
        TypeCode.Char => null,
        _ when info.Type.IsEnum => Create(typeof(DirectEnum<>), [info.Type], info),
        TypeCode.Boolean => new DirectBoolean(),
        TypeCode.String => new DirectString((JsonTypeInfo<string>)info),
        TypeCode.DateTime => new DirectDateTime((JsonTypeInfo<DateTime>)info),
        _ when info.Type == typeof(Guid) => new DirectGuid((JsonTypeInfo<Guid>)info),
        TypeCode.Decimal => new DirectDecimal((JsonTypeInfo<decimal>)info),
        >= TypeCode.SByte and <= TypeCode.UInt64 => Create(typeof(DirectInteger<>), [info.Type], info),
        _ => JsonContract.SimpleTypes.Contains(info.Type) ? Create(typeof(DirectScalar<>), [info.Type], info) : null,
    };

    private static DirectCodec? CreateSequence(JsonTypeInfo info, int depth)
    {
        var isList = info.Type.IsGenericType && info.Type.GetGenericTypeDefinition() == typeof(List<>);
        return (isList || info.Type.IsSZArray) && CreatePart(info, info.ElementType!, mayBeNull: true, depth) is { } item
            ? Create(typeof(DirectSequence<,>), [info.Type, info.ElementType!], item)
            : null;
    }

    private static DirectCodec? CreateObject(JsonTypeInfo info, int depth)
    {
        var properties = new List<DirectProperty>();
        foreach (var declared in JsonDefaults.DeclaredProperties(info))
        {
            if (CreateProperty(info, declared, isFirst: properties.Count == 0, depth) is not { } property)
            {
                return null;
            }

            properties.Add(property);
        }

        var constructor = info.CreateObject is null
            ? info.ConstructorAttributeProvider as ConstructorInfo
            : info.Type.GetConstructor(Instance, []);
        var storesAllFields = properties.Count > 0 && properties.Count == info.Type.GetFields(Instance).Length;
        var passed = properties.Count(static property => property.Parameter is not null);
        return storesAllFields && (constructor is null ? info.Type.IsValueType : constructor.GetParameters().Length == passed)
            ? Create(typeof(DirectObject<>), [info.Type], info, constructor, properties.ToArray())
            : null;
    }

    private static DirectProperty? CreateProperty(JsonTypeInfo owner, JsonPropertyInfo property, bool isFirst, int depth)
    {
        var parameter = owner.CreateObject is null ? property.AssociatedParameter?.Position : null;
        if (property is not { Get: not null, CustomConverter: null, AttributeProvider: PropertyInfo member }
            || HasJsonOptions(member) || (parameter is null && !member.CanWrite)
            || property.Name.StartsWith('$') || ValueModel.BackingFieldOf(member) is null
            || CreatePart(owner, member.PropertyType, MissingProperties.MayBeNull(property), depth) is not { } codec)
        {
            return null;
        }

        var name = JsonEncodedText.Encode(property.Name, owner.Options.Encoder).EncodedUtf8Bytes;
        return new DirectProperty(member, [.. isFirst ? "{\""u8 : ",\""u8, .. name, .. "\":"u8], codec, parameter);
    }

    private static bool SupportsDirectCodec(Type type) =>
        type is { IsAbstract: false, IsExplicitLayout: false } && (type.IsValueType || type.BaseType == typeof(object))
        && ValueModel.Of(type) is { IsFramework: false, IsScalar: false }
        && !HasJsonOptions(type) && !type.IsDefined(typeof(InlineArrayAttribute))
        && !Array.Exists(type.GetInterfaces(), static contract => contract.Assembly == typeof(IJsonOnDeserialized).Assembly);

    private static bool HasJsonOptions(MemberInfo member) =>
        member.GetCustomAttributes<JsonAttribute>().Any(static attribute => attribute is not JsonPropertyNameAttribute);
}
