using System.Buffers;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Writes and reads the application's objects as JSON, by one rule: what is read back must behave as what was written
/// (docs/guide/serialization.md). Releases can read each other's objects, because missing properties get their default values,
/// and <see cref="JsonUsage"/> finds the unknown ones that hold data. Thread-safe.
/// </summary>
/// <remarks>
/// The metadata comes from reflection, not from a source generator. With generated metadata, a missing <c>init</c> property
/// loses its initializer's value, so two builds would read the same log differently.
/// </remarks>
internal sealed class JsonContract
{
    /// <summary>The name of the type discriminator property.</summary>
    public const string Discriminator = "$type";

    private const int MaxNameLength = 256;

    // The limit is not configurable, because all replicas must reject the same objects.
    private const int MaxDepth = 64;

    // The public key tokens with which .NET's own libraries are signed.
    private static readonly string[] FrameworkKeys =
        ["7CEC85D7BEA7798E", "B03F5F7F11D50A3A", "CC7B13FFCD2DDD51", "B77A5C561934E089", "31BF3856AD364E35"];

    private static readonly ConcurrentDictionary<Type, Type[]> Implementations = [];
    private static readonly ConcurrentDictionary<Assembly, bool> FrameworkAssemblies = [];
    private static readonly ConcurrentBag<JsonContract> Contracts = [];

    private readonly ConcurrentDictionary<Type, JsonShape> _shapes = [];
    private readonly ConcurrentDictionary<Type, DirectCodec?> _directCodecs = [];
    private readonly JsonSerializerOptions _options;
    private readonly Type? _root;

    private JsonContract(bool isState, Type? root = null)
    {
        IsForState = isState;
        _root = root;
        _options = CreateOptions();
        Contracts.Add(this);
    }

    /// <summary>
    /// The contract of commands, queries and results. It never yields null in a non-nullable string or collection, because that
    /// would make a low-level state machine throw on every server.
    /// </summary>
    public static JsonContract Payloads { get; } = new(isState: false);

    /// <summary>The contract of rows and dictionary values.</summary>
    public static JsonContract States { get; } = new(isState: true);

    /// <summary>The types that are allowed without being listed in <c>raft.types</c>.</summary>
    public static ImmutableArray<Type> SimpleTypes { get; } =
    [
        typeof(string), typeof(bool), typeof(char), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int),
        typeof(uint), typeof(long), typeof(ulong), typeof(float), typeof(double), typeof(decimal), typeof(Guid), typeof(DateTime),
        typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan),
    ];

    /// <summary>Whether this is a contract of rows, rather than of messages.</summary>
    public bool IsForState { get; }

    public static void ClearCache()
    {
        Implementations.Clear();
        foreach (var contract in Contracts)
        {
            contract._shapes.Clear();
            contract._directCodecs.Clear();
        }
    }

    /// <summary>Creates a contract like <see cref="States"/> that omits the tables of one type.</summary>
    public static JsonContract ForRoot(Type root) => new(isState: true, root);

    /// <summary>
    /// Returns the derived types that a type declares with <c>JsonDerivedType</c>. An application's abstract class or interface
    /// that declares none stands for the concrete types of its assembly that derive from it.
    /// </summary>
    public static IEnumerable<Type> DerivedTypes(Type type)
    {
        var declared = type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false)
            .Select(static attribute => attribute.DerivedType);
        return declared.Any() || !type.IsAbstract || IsFrameworkType(type) || type.ContainsGenericParameters
            ? declared
            : Implementations.GetOrAdd(type, FindImplementations);
    }

    /// <summary>Returns a type's stored name. It omits the assembly, so that the type can move to another one.</summary>
    /// <exception cref="NotSupportedException">The name is invalid.</exception>
    public static string NameOf(Type type)
    {
        if (type.IsSZArray)
        {
            return NameOf(type.GetElementType()!) + "[]";
        }

        if (type.IsConstructedGenericType)
        {
            return $"{NameOf(type.GetGenericTypeDefinition())}<{string.Join(',', type.GenericTypeArguments.Select(NameOf))}>";
        }

        var name = type.GetCustomAttribute<PayloadNameAttribute>(inherit: false)?.Name ?? type.FullName!;
        return name.Length is > 0 and <= MaxNameLength && !name.Any(char.IsWhiteSpace)
            ? name
            : throw new NotSupportedException(
                $"'{name}' is not a valid payload name for the type '{type}'; use [PayloadName] to give it a name without "
                + $"spaces and of at most {MaxNameLength} characters");
    }

    /// <summary>Returns the message of a System.Text.Json exception without its path and position.</summary>
    /// <remarks>No property has that part alone. If the wording changes, our message merely repeats the path.</remarks>
    public static string ReasonOf(Exception cause) => cause.Message.Split(" Path: ")[0];

    /// <summary>Returns the member at which reading a type failed, such as <c>Order.Lines[2]</c>, and the reason.</summary>
    public static (string Member, string Reason) Locate(Exception cause, Type type) =>
        cause is JsonException { Path: ['$', .. var path] } ? (type.Name + path, ReasonOf(cause)) : (type.Name, cause.Message);

    /// <summary>Returns whether a type belongs to .NET or F#, so that no release of the application can change it.</summary>
    public static bool IsFrameworkType(Type type) =>
        FrameworkAssemblies.GetOrAdd(type.Assembly, IsFrameworkAssembly) || IsFSharpType(type);

    public static bool IsFSharpType(Type type) =>
        type.Namespace?.StartsWith("Microsoft.FSharp.", StringComparison.Ordinal) == true;

    /// <summary>Returns whether a type is an F# option, which is written as its value.</summary>
    public static bool IsFSharpOption(Type type) => IsFSharpType(type) && type.Name is "FSharpOption`1" or "FSharpValueOption`1";

    public static bool IsImmutableArray(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>);

    public static bool IsDefaultImmutableArray(object? value) => value is ValueType and System.Collections.IList
        && IsImmutableArray(value.GetType()) && value.Equals(RuntimeHelpers.GetUninitializedObject(value.GetType()));

    /// <summary>Returns whether UTF-8 can hold a string, which it can unless half of a surrogate pair is missing.</summary>
    public static bool IsWellFormed(string text) =>
        !text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF') || Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text)) == text;

    /// <summary>Returns the serialization metadata of a type.</summary>
    public JsonTypeInfo GetTypeInfo(Type type) => _options.GetTypeInfo(type);

    /// <summary>Returns the structure of a type's JSON.</summary>
    public JsonShape ShapeOf(Type type) =>
        _shapes.GetOrAdd(type, static (type, contract) => JsonShape.Build(contract.GetTypeInfo(type), []), this);

    /// <summary>Returns the fast path for a type; null if it has none.</summary>
    public DirectCodec? FindDirectCodec(Type type) =>
        _directCodecs.GetOrAdd(type, static (type, contract) => DirectTypes.CreateCodec(contract.GetTypeInfo(type)), this);

    /// <summary>Returns whether a copy behaves as a value does.</summary>
    public bool IsKeptIn(object value, object copy, Type type) =>
        new ValueComparer { Root = _root }.Compare(value, copy, type) is null;

    /// <summary>Verifies that a type is <see cref="PlainData"/>, and returns its serialization metadata.</summary>
    /// <exception cref="NotSupportedException">It is not. The message names each member, and its replacement.</exception>
    public JsonTypeInfo Require(Type type) => new PlainData(this, _root).FindProblems(type) is { } reason
        ? throw new NotSupportedException($"'{type}' cannot be serialized: {reason}")
        : GetTypeInfo(type);

    /// <summary>Serializes a value as the given type, without reading it back. Shared objects are duplicated.</summary>
    /// <exception cref="RoundTripException">The value cannot be serialized.</exception>
    public byte[] Write(object value, Type type) => Write(value, GetTypeInfo(type));

    /// <summary>Serializes a value as the given type, and verifies that it is read back as it was written.</summary>
    /// <inheritdoc cref="Verify" path="/exception"/>
    public byte[] WriteVerified(object value, Type type)
    {
        var json = Write(value, type);
        Verify(value, type, json);
        return json;
    }

    /// <summary>Reads a value's JSON back, and returns that copy.</summary>
    /// <param name="value">The value, which must not change during the call.</param>
    /// <param name="type">The type that it was serialized as.</param>
    /// <param name="json">The JSON.</param>
    /// <param name="comparesOnlyData">Whether comparers and the sharing of objects may be lost, as in a result.</param>
    /// <exception cref="RoundTripException">The copy differs. The message names the member, and the remedy.</exception>
    public object Verify(object value, Type type, byte[] json, bool comparesOnlyData = false)
    {
        var comparer = new ValueComparer { Root = _root, ComparesOnlyData = comparesOnlyData, IgnoresSharing = comparesOnlyData };
        object copy;
        ValueDifference? difference;
        try
        {
            copy = Read(json, type);
            difference = comparer.Compare(value, copy, type);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            var (member, reason) = Locate(cause, type);
            throw new RoundTripException($"'{member}' cannot be read back: {reason}{PayloadConverters.AdviceFor(type)}", cause);
        }

        if (difference is null)
        {
            return copy;
        }

        var advice = difference.Owner is { } owner ? PayloadConverters.AdviceFor(owner) : null;
        throw new RoundTripException($"'{type.Name}{difference.Path}' {difference.Change}; {difference.Remedy}{advice}");
    }

    /// <summary>Deserializes a value. The application's constructors and converters may throw any exception.</summary>
    /// <exception cref="JsonException">The JSON is null or malformed, or does not match the type.</exception>
    public object Read(ReadOnlySpan<byte> json, Type type)
    {
        if (ShapeOf(type) is { HasMissingValues: true } shape && JsonNode.Parse(json) is { } node)
        {
            MissingValues.Fill(node, shape);
            json = Write(node, typeof(JsonNode));
        }

        try
        {
            return JsonSerializer.Deserialize(json, GetTypeInfo(type)) ?? throw new JsonException("the value is null");
        }
        catch (JsonException failure) when (JsonPaths.WithoutKeys(failure, type) is var cut && cut != failure)
        {
            throw cut;
        }
    }

    // Other Microsoft packages have the same keys, and anyone can choose the name.
    private static bool IsFrameworkAssembly(Assembly assembly)
    {
        var name = assembly.GetName();
        var key = Convert.ToHexString(name.GetPublicKeyToken() ?? []);
        return FrameworkKeys.Contains(key) && name.FullName.StartsWith("System.", StringComparison.Ordinal);
    }

    private JsonSerializerOptions CreateOptions()
    {
        var resolver = new DefaultJsonTypeInfoResolver
        {
            Modifiers =
            {
                JsonRules.NameDerivedTypes, JsonRules.RejectUndeclaredDerivedTypes, StoredMembers.Bind,
                IsForState ? info => TableMembers.Omit(info, _root) : StoredMembers.AddFieldsOfStruct,
                JsonRules.UseStoredNames, JsonRules.IgnoreNumberFormats,
                info => MissingProperties.Allow(info, keepsNulls: IsForState), JsonRules.RequireKeyAndValue,
                DeclaredComparers.Apply,
            },
        };
        var options = new JsonSerializerOptions
        {
            TypeInfoResolver = resolver,
            Converters =
            {
                new PayloadConverters(), new UniversalTimeConverter(), new OffsetTimeConverter(), new EnumerationConverters(),
                new TableMembers(), new CollectionConverters(keepsOrder: !IsForState),
            },
            IncludeFields = true,
            NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.AllowNamedFloatingPointLiterals,
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            MaxDepth = MaxDepth,
        };
        options.MakeReadOnly();
        return options;
    }

    private static Type[] FindImplementations(Type type) =>
    [
        .. ValueModel.LoadableTypesOf(type.Assembly)
            .Where(static candidate => !candidate.IsAbstract && !candidate.IsByRefLike && !candidate.Name.StartsWith('<'))
            .Select(candidate => candidate.IsGenericTypeDefinition ? CloseLike(candidate, type) : candidate)
            .OfType<Type>()
            .Where(candidate => candidate.IsAssignableTo(type))
            .OrderBy(static candidate => candidate.FullName, StringComparer.Ordinal),
    ];

    /// <summary>Closes a generic type with a base type's arguments, or returns null if it then does not derive from it.</summary>
    private static Type? CloseLike(Type definition, Type closedBase)
    {
        var bases = definition.GetInterfaces().ToList();
        for (var level = definition.BaseType; level is not null; level = level.BaseType)
        {
            bases.Add(level);
        }

        var passesItsParameters = closedBase.IsGenericType && bases.Exists(baseType => baseType.IsGenericType
            && baseType.GetGenericTypeDefinition() == closedBase.GetGenericTypeDefinition()
            && baseType.GetGenericArguments().SequenceEqual(definition.GetGenericArguments()));
        try
        {
            return passesItsParameters ? definition.MakeGenericType(closedBase.GenericTypeArguments) : null;
        }
        catch (ArgumentException)
        {
            // The derived type has a constraint that these arguments do not meet, so it has no instances.
            return null;
        }
    }

    private static byte[] Write(object value, JsonTypeInfo info)
    {
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(value, info);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // The serializer's own advice for a cycle names an option that applications cannot set here.
            var (whole, depth) = LocateFailure(value, info);
            var path = JsonPaths.WithoutKeys(whole, info.Type);
            var reason = depth >= MaxDepth
                ? $"it has a cycle or more than 64 levels at {path}; keep a key instead of a reference, or add [NotStored]"
                : $"{ReasonOf(cause)} (at {path})";
            var advice = PayloadConverters.AdviceFor(info.Type);
            throw new RoundTripException($"failed to serialize an object of type '{info.Type}': {reason}{advice}", cause);
        }
    }

    /// <summary>Repeats a failed write to see how far it gets, because a converter's exception names no member.</summary>
    private static (string Path, int Depth) LocateFailure(object value, JsonTypeInfo info)
    {
        var written = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(written);
        try
        {
            JsonSerializer.Serialize(writer, value, info);
        }
        catch (Exception repeated) when (repeated is not OutOfMemoryException)
        {
            writer.Flush();
        }

        // The space ends a number, which the reader would otherwise take for incomplete.
        written.Write(" "u8);
        var open = new List<(int Depth, string Name)>();
        var reader = new Utf8JsonReader(written.WrittenSpan, isFinalBlock: false, new(new() { MaxDepth = int.MaxValue }));
        while (reader.Read())
        {
            var depth = reader.CurrentDepth;
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                open.Add((depth, $".{reader.GetString()}"));
            }
            else if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            {
                open.RemoveAll(property => property.Depth == depth);
            }
        }

        return ("$" + string.Concat(open.Select(static property => property.Name)), writer.CurrentDepth);
    }
}
