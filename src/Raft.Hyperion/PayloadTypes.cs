using System.Collections.Frozen;
using System.Collections.Immutable;
using Hyperion;

namespace Raft.Hyperion;

/// <summary>
/// The allowlist of types in payloads. It holds the listed types and those that they imply: arrays and lists of them, and the
/// collections, enums and simple structs used by their fields. An application's own classes and records are never implied.
/// </summary>
internal sealed class PayloadTypes : ITypeFilter
{
    private static readonly FrozenSet<Type> AlwaysAllowed = new[]
    {
        typeof(string), typeof(bool), typeof(sbyte), typeof(byte), typeof(short), typeof(ushort), typeof(int), typeof(uint),
        typeof(long), typeof(ulong), typeof(float), typeof(double), typeof(decimal),
    }.ToFrozenSet();

    private static readonly FrozenSet<Type> SimpleTypes =
        new[] { typeof(TimeSpan), typeof(DateOnly), typeof(TimeOnly) }.ToFrozenSet();

    private static readonly FrozenSet<Type> Collections = new[]
    {
        typeof(List<>), typeof(HashSet<>), typeof(SortedSet<>), typeof(Dictionary<,>), typeof(SortedDictionary<,>),
        typeof(KeyValuePair<,>), typeof(ValueTuple<,>), typeof(ValueTuple<,,>), typeof(ValueTuple<,,,>),
        typeof(ImmutableArray<>), typeof(ImmutableList<>), typeof(ImmutableHashSet<>), typeof(ImmutableSortedSet<>),
        typeof(ImmutableDictionary<,>), typeof(ImmutableSortedDictionary<,>),
    }.ToFrozenSet();

    private static readonly FrozenSet<Type> ListInterfaces = new[]
    {
        typeof(IEnumerable<>), typeof(ICollection<>), typeof(IList<>), typeof(IReadOnlyCollection<>), typeof(IReadOnlyList<>),
    }.ToFrozenSet();

    private static readonly FrozenSet<Type> DictionaryInterfaces =
        new[] { typeof(IDictionary<,>), typeof(IReadOnlyDictionary<,>) }.ToFrozenSet();

    private readonly Dictionary<string, PayloadShape> _shapes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, PayloadShape>.AlternateLookup<ReadOnlySpan<char>> _shapesBySpan;
    private readonly HashSet<Type> _allowed = [];
    private readonly Dictionary<Type, PayloadShape> _shapesByType = [];
    private readonly FrozenSet<string> _qualifiedNames;
    private readonly FrozenDictionary<ulong, PayloadShape> _withFields;

    /// <summary>Builds the allowlist from the types listed in <c>raft.types</c>.</summary>
    /// <exception cref="NotSupportedException">A listed type cannot be serialized; the message gives the reason.</exception>
    public PayloadTypes(ImmutableArray<Type> listed)
    {
        _shapesBySpan = _shapes.GetAlternateLookup<ReadOnlySpan<char>>();
        foreach (var type in AlwaysAllowed.Concat(listed))
        {
            Add(type);
            Add(typeof(List<>).MakeGenericType(type));
            Add(type.MakeArrayType());
        }

        // Hyperion passes the assembly-qualified name to the filter when it writes, and the short name when it reads.
        _allowed.UnionWith(PayloadPrimitive.All.Select(static primitive => primitive.Type.MakeArrayType()));
        _qualifiedNames = _allowed.Select(static type => type.AssemblyQualifiedName!).ToFrozenSet(StringComparer.Ordinal);
        _withFields = _shapes.Values.Where(static shape => !shape.IsCounted).ToFrozenDictionary(static shape => shape.Hash);
    }

    /// <summary>
    /// The allowed types that Hyperion writes by name, in order of discovery. Primitives and arrays of primitives are
    /// excluded.
    /// </summary>
    public IEnumerable<Type> Types => _shapes.Values.Select(static shape => shape.Type);

    /// <summary>
    /// The layouts of the allowed types that are serialized field by field. Collections are excluded, because a reader needs
    /// only the types of their elements.
    /// </summary>
    public IEnumerable<PayloadShape> WithFields => _withFields.Values;

    /// <summary>Whether the root object of a payload may have this type.</summary>
    public bool IsAllowedAsPayload(Type type) => _allowed.Contains(type);

    /// <summary>Returns the serialized layout of the type with this name, or null if the type is not allowed.</summary>
    public PayloadShape? Find(ReadOnlySpan<char> name) => _shapesBySpan.TryGetValue(name, out var shape) ? shape : null;

    /// <summary>
    /// Returns the serialized layout of the type whose name and fields have this hash, or null if no allowed type matches.
    /// </summary>
    public PayloadShape? Find(ulong hash) => _withFields.GetValueOrDefault(hash);

    /// <summary>Returns the layout of a type, or null for a primitive, an array of them, or an unlisted type.</summary>
    public PayloadShape? Find(Type type) => _shapesByType.GetValueOrDefault(type);

    /// <inheritdoc />
    public bool IsAllowed(string typeName) => _shapes.ContainsKey(typeName) || _qualifiedNames.Contains(typeName);

    private static bool IsPrimitiveArray(Type type) => type.IsSZArray && PayloadPrimitive.Of(type.GetElementType()!) is not null;

    private void Add(Type type)
    {
        // Hyperion writes primitives and arrays of them without a name.
        if (!_allowed.Add(type) || PayloadPrimitive.Of(type) is not null || IsPrimitiveArray(type))
        {
            return;
        }

        var shape = PayloadShape.Of(type);
        _shapes.Add(shape.Name, shape);
        _shapesByType.Add(type, shape);
        if (type.IsGenericType)
        {
            foreach (var argument in type.GetGenericArguments())
            {
                AddImplied(argument);
            }

            if (type.GetInterfaces().Any(static candidate =>
                candidate.IsGenericType && candidate.GetGenericTypeDefinition() == typeof(IDictionary<,>)))
            {
                Add(typeof(System.Collections.DictionaryEntry));
                Add(typeof(KeyValuePair<,>).MakeGenericType(type.GetGenericArguments()[..2]));
            }
        }

        if (type.IsSZArray)
        {
            AddImplied(type.GetElementType()!);
        }
        else if (!shape.IsCounted)
        {
            foreach (var field in PayloadShape.FieldsOf(type))
            {
                AddImplied(field.FieldType);
            }
        }
    }

    /// <summary>
    /// Adds the enums, simple structs, arrays and collections that a field or element of the declared type can hold to the
    /// allowlist.
    /// </summary>
    private void AddImplied(Type declared)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (type.IsEnum || SimpleTypes.Contains(type) || type.IsSZArray)
        {
            Add(type);
        }
        else if (type.IsGenericType)
        {
            var definition = type.GetGenericTypeDefinition();
            if (Collections.Contains(definition))
            {
                Add(type);
            }
            else if (ListInterfaces.Contains(definition))
            {
                Add(type.GetGenericArguments()[0].MakeArrayType());
                Add(typeof(List<>).MakeGenericType(type.GetGenericArguments()));
            }
            else if (DictionaryInterfaces.Contains(definition))
            {
                Add(typeof(Dictionary<,>).MakeGenericType(type.GetGenericArguments()));
            }
        }
    }
}
