using System.Collections;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Reflection;
using Hyperion;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Hyperion;

/// <summary>
/// The layout that Hyperion 0.12.2 writes after a type name: either the type's fields in order, or a count followed by that
/// many values.
/// </summary>
/// <param name="Type">The type.</param>
/// <param name="Name">The type's name as Hyperion writes it.</param>
/// <param name="Fields">
/// The fields in Hyperion's order. An element is the primitive that is written without a manifest, or null for a value that
/// has a manifest. The array is default for a collection.
/// </param>
internal sealed record PayloadShape(Type Type, string Name, ImmutableArray<PayloadPrimitive?> Fields)
    : CarriedType(Name, HashOf(Type, Name))
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public;

    /// <summary>Whether the type is written as a count followed by that many values.</summary>
    public bool IsCounted => Fields.IsDefault;

    /// <summary>The fields that must survive a round trip: all that are not explicitly ignored.</summary>
    public ImmutableArray<FieldInfo> Members { get; } = [.. DeclaredFields(Type)];

    /// <summary>Computes the serialized layout of a type that is neither a primitive nor an array of primitives.</summary>
    /// <exception cref="NotSupportedException">The type cannot be serialized; the message gives the reason.</exception>
    public static PayloadShape Of(Type type)
    {
        ThrowIfUnsupported(type);
        var fields = IsCollection(type)
            ? default
            : FieldsOf(type).Select(static field => PayloadPrimitive.Of(field.FieldType)).ToImmutableArray();
        return new PayloadShape(type, NameOf(type), fields);
    }

    /// <summary>Returns the name that Hyperion writes for a type, without assembly versions.</summary>
    public static string NameOf(Type type) => TypeFilterBuilder.Create().Include(type).Build().FilteredTypes.Single();

    /// <summary>
    /// Returns the fields that Hyperion writes: those of the type and its base types, sorted by name. As in Hyperion, an
    /// inherited non-private field appears once for each level of the hierarchy.
    /// </summary>
    public static IEnumerable<FieldInfo> FieldsOf(Type type)
    {
        var fields = new List<FieldInfo>();
        for (var level = type; level is not null; level = level.BaseType)
        {
            fields.AddRange(level.GetFields(Instance).Where(static field =>
                !field.IsDefined(typeof(IgnoreAttribute))
                && field.FieldType != typeof(nint)
                && field.FieldType != typeof(nuint)
                && field.Name != "_syncRoot"));
        }

        return fields.OrderBy(static field => field.Name, StringComparer.Ordinal);
    }

    /// <summary>
    /// Hashes a type's name and fields, so that builds in which the type has different fields reject each other's objects.
    /// </summary>
    private static ulong HashOf(Type type, string name) => CarriedType.HashOf(
        $"{name}({string.Join(',', FieldsOf(type).Select(static field => $"{field.Name} {NameOf(field.FieldType)}"))})");

    private static IEnumerable<FieldInfo> DeclaredFields(Type? type) => type is null
        ? []
        : type.GetFields(Instance | BindingFlags.DeclaredOnly)
            .Where(static field => !field.IsDefined(typeof(IgnoreAttribute)) && field.Name != "_syncRoot")
            .Concat(DeclaredFields(type.BaseType));

    private static bool IsReadInReverse(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ConcurrentStack<>);

    /// <summary>Returns whether a collection has a field besides the one, or the base class, that holds its elements.</summary>
    private static bool AddsFieldsToCollection(Type type)
    {
        var fields = DeclaredFields(type).ToLookup(
            static field => $"{field.DeclaringType!.Namespace}.".StartsWith("System.", StringComparison.Ordinal));
        var inheritsStorage = fields[true].Any();
        return fields[false].Count() > (inheritsStorage ? 0 : 1);
    }

    private static void ThrowIfUnsupported(Type type)
    {
        var reason = type switch
        {
            { ContainsGenericParameters: true } => "it is an open generic type",
            { IsPointer: true } or { IsByRef: true } or { IsByRefLike: true } or { IsFunctionPointer: true } =>
                "it is a reference or a pointer",
            { IsInterface: true } or { IsAbstract: true } => "it is abstract or an interface; list the types that implement it",
            _ when typeof(Delegate).IsAssignableFrom(type) => "it is a delegate",
            _ when typeof(MemberInfo).IsAssignableFrom(type) => "it is a reflection type",
            _ when typeof(Exception).IsAssignableFrom(type) => "it is an exception; send its message instead",
            _ when type == typeof(System.Dynamic.ExpandoObject) => "it is dynamic",
            _ when type.FullName!.StartsWith("Microsoft.FSharp.Collections.", StringComparison.Ordinal) =>
                "it is an F# collection; use an array",
            _ when type.IsArray && !type.IsSZArray => "it is a multidimensional array",
            _ when IsCollection(type) && IsReadInReverse(type) => "it would be deserialized in reverse order; use a list",
            _ when IsCollection(type) && AddsFieldsToCollection(type) =>
                "only the elements of a collection are serialized, but it has additional fields; use an object that holds the "
                + "collection in a property",
            _ => null,
        };
        if (reason is not null)
        {
            throw new NotSupportedException($"{type} cannot be serialized: {reason}");
        }
    }

    /// <summary>
    /// Whether Hyperion writes the type as a sequence of elements. The checks mirror Hyperion's own, in the same order.
    /// </summary>
    private static bool IsCollection(Type type)
    {
        if (type.IsSZArray)
        {
            return true;
        }

        if (!typeof(IEnumerable).IsAssignableFrom(type))
        {
            return false;
        }

        var generic = type.GetInterfaces().Where(static candidate => candidate.IsGenericType).ToArray();
        var enumerable = Array.Find(generic, static candidate => candidate.GetGenericTypeDefinition() == typeof(IEnumerable<>));
        if ((type.Namespace == "System.Collections.Immutable" && enumerable is not null)
            || Array.Exists(generic, static candidate => candidate.GetGenericTypeDefinition() == typeof(IDictionary<,>)))
        {
            return true;
        }

        if ((type.IsGenericType && type.GetGenericTypeDefinition() == typeof(Stack<>))
            || type.GetProperty("Count")?.PropertyType != typeof(int))
        {
            return false;
        }

        var source = enumerable ?? typeof(IEnumerable<object>);
        var constructors = type.GetConstructors(Instance).Select(static constructor => constructor.GetParameters()).ToArray();
        return Array.Exists(constructors, parameters => parameters.Length == 1 && parameters[0].ParameterType == source)
            || (Array.Exists(constructors, static parameters => parameters.Length == 0)
                && Array.Exists(type.GetMethods(Instance), static method =>
                    method.Name == "Add"
                    && (method.ReturnType == typeof(void) || method.ReturnType == typeof(bool))
                    && method.GetParameters().Length == 1));
    }
}

/// <summary>A primitive type, which Hyperion writes without a type name.</summary>
/// <param name="Type">The .NET type.</param>
/// <param name="Manifest">The byte that precedes a value whose type is not known from the context.</param>
/// <param name="Size">The size in bytes; 0 for a string, which is length-prefixed.</param>
internal sealed record PayloadPrimitive(Type Type, byte Manifest, int Size)
{
    /// <summary>All primitives of Hyperion's format.</summary>
    public static readonly ImmutableArray<PayloadPrimitive> All =
    [
        new(typeof(long), 2, 8),
        new(typeof(short), 3, 2),
        new(typeof(byte), 4, 1),
        new(typeof(DateTime), 5, 9),
        new(typeof(bool), 6, 1),
        new(typeof(string), 7, 0),
        new(typeof(int), 8, 4),
        new(typeof(DateTimeOffset), 10, 16),
        new(typeof(Guid), 11, 16),
        new(typeof(float), 12, 4),
        new(typeof(double), 13, 8),
        new(typeof(decimal), 14, 16),
        new(typeof(char), 15, 2),
        new(typeof(ushort), 17, 2),
        new(typeof(uint), 18, 4),
        new(typeof(ulong), 19, 8),
        new(typeof(sbyte), 20, 1),
    ];

    /// <summary>Returns the primitive for a type, or null if the type is not a primitive.</summary>
    public static PayloadPrimitive? Of(Type type) => All.FirstOrDefault(primitive => primitive.Type == type);

    /// <summary>Returns the primitive for a manifest byte, or null if there is none.</summary>
    public static PayloadPrimitive? Of(byte manifest) => All.FirstOrDefault(primitive => primitive.Manifest == manifest);
}
