using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>Describes and names the types that keys and JSON values have in common.</summary>
internal static class ScalarSchemas
{
    private static readonly Dictionary<Type, string> Integers = new()
    {
        [typeof(sbyte)] = "sbyte",
        [typeof(byte)] = "byte",
        [typeof(short)] = "short",
        [typeof(ushort)] = "ushort",
        [typeof(int)] = "int",
        [typeof(uint)] = "uint",
        [typeof(long)] = "long",
        [typeof(ulong)] = "ulong",
        [typeof(Int128)] = nameof(Int128),
        [typeof(UInt128)] = nameof(UInt128),
    };

    private static readonly Dictionary<Type, string> Keywords = new(Integers)
    {
        [typeof(string)] = "string",
        [typeof(char)] = "char",
        [typeof(bool)] = "bool",
        [typeof(decimal)] = "decimal",
        [typeof(double)] = "double",
        [typeof(float)] = "float",
    };

    public static bool IsInteger(Type type) => Integers.ContainsKey(type);

    /// <summary>Returns whether a type is an enum whose members a release may change.</summary>
    public static bool HasOwnMembers(Type type) =>
        type.IsEnum && !JsonContract.IsFrameworkType(type) && type.GetEnumNames().Length > 0;

    public static TypeSchema Of(Type type) => HasOwnMembers(type)
        ? OfEnum(type)
        : new TypeSchema(IsInteger(type) ? SchemaKind.Integer : SchemaKind.Exact, NameOf(type));

    /// <summary>Returns a type's stored name without its namespace, so that it can move, and without type arguments.</summary>
    public static string BareNameOf(Type type)
    {
        var name = type.GetCustomAttribute<PayloadNameAttribute>(inherit: false)?.Name ?? type.Name;
        return Keywords.GetValueOrDefault(type) ?? name[(name.AsSpan().LastIndexOfAny('.', '+') + 1)..].Split('`')[0];
    }

    /// <summary>Returns a name that tells <c>Id&lt;Order&gt;</c> from <c>Id&lt;Customer&gt;</c>.</summary>
    public static string NameOf(Type type)
    {
        var markers = type.GenericTypeArguments.Where(static argument => !JsonContract.IsFrameworkType(argument)).ToList();
        return markers.Count == 0 ? BareNameOf(type) : $"{BareNameOf(type)}<{string.Join(", ", markers.Select(NameOf))}>";
    }

    /// <summary>Names a type together with its converter.</summary>
    public static string NameOf(Type type, Type converter)
    {
        // A generator names a nested converter after its type, so only the type can declare a rename.
        var isNamedAfterType = converter.DeclaringType == type && !converter.IsDefined(typeof(PayloadNameAttribute));
        var name = isNamedAfterType
            ? BareNameOf(converter).Replace(type.Name, BareNameOf(type), StringComparison.Ordinal)
            : BareNameOf(converter);
        return $"{NameOf(type)} with the converter {name}";
    }

    public static ImmutableArray<string> TupleNamesOf(MemberInfo? member) =>
        [.. member?.GetCustomAttribute<TupleElementNamesAttribute>()?.TransformNames.Select(static name => name ?? "") ?? []];

    private static TypeSchema OfEnum(Type type)
    {
        var members = type.GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(static field => (
                Name: field.GetCustomAttribute<PayloadNameAttribute>()?.Name ?? field.Name,
                Number: (Int128)Convert.ToDecimal(field.GetRawConstantValue(), CultureInfo.InvariantCulture)))
            .OrderBy(static member => member.Name, StringComparer.Ordinal);
        var schema = new TypeSchema(SchemaKind.Enum, string.Empty);
        foreach (var (name, number) in members)
        {
            var value = number.ToString(CultureInfo.InvariantCulture);
            schema.Add(new SchemaMember(MemberRole.EnumMember, name, TypeSchema.None) { Value = value });
        }

        return schema;
    }
}
