using System.Collections.Concurrent;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Raft.Actors.Serialization.Json;

/// <summary>A field of an application's type, with what its attributes and those of its property declare.</summary>
/// <param name="Info">The field.</param>
/// <param name="Name">The name of the property that the field backs, or else of the field.</param>
/// <param name="IsIgnored">Whether the application has declared that the field need not be stored.</param>
/// <param name="HasConverter">Whether the member has its own converter.</param>
/// <param name="IsHidden">Whether the field is private and hand-written, so that it may be a cache.</param>
/// <param name="IsMutable">Whether the field can change after its object has been constructed.</param>
internal sealed record FieldModel(FieldInfo Info, string Name, bool IsIgnored, bool HasConverter, bool IsHidden, bool IsMutable)
{
    public bool IsTable { get; } = TableMembers.IsTable(Info.FieldType);

    /// <summary>The name that the source gives the field, or else its property or its parameter.</summary>
    public string SourceName => Info.Name.StartsWith('<') ? Name : Info.Name;

    /// <summary>Whether an attribute excludes the member from other serializers, such as those of Akka.</summary>
    public bool IsIgnoredElsewhere { get; init; }
}

/// <summary>
/// Describes what an instance of a type consists of, independently of any serializer: it is a scalar, or has fields, items or
/// both. Thread-safe.
/// </summary>
internal sealed class ValueModel
{
    public const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, ValueModel> Models = [];
    private static readonly ConditionalWeakTable<Assembly, AssemblyName[]> References = [];

    private static readonly Type[] ScalarBases =
    [
        typeof(Enum), typeof(JsonElement), typeof(JsonDocument), typeof(JsonNode), typeof(MemberInfo),
        typeof(Akka.Util.ISurrogated),
    ];

    private readonly Lazy<bool> _isImmutable;
    private readonly bool _hasFinalizer;

    private ValueModel(Type type)
    {
        Type = type;
        IsFramework = type.IsArray || JsonContract.IsFrameworkType(type);
        var equals = type.GetMethod(nameof(Equals), BindingFlags.Instance | BindingFlags.Public, [typeof(object)]);
        var overridesEquals = equals?.DeclaringType is { } owner && owner != typeof(object) && owner != typeof(ValueType);
        var isDelegate = type.IsAssignableTo(typeof(Delegate));
        HasOwnEquals = overridesEquals && !equals!.IsDefined(typeof(CompilerGeneratedAttribute));
        IsScalar = Array.Exists(ScalarBases, type.IsAssignableTo)
            || (IsFramework && overridesEquals && !type.IsGenericType && !isDelegate);
        Collection = IsScalar ? null : CollectionModel.Of(type);

        // The items stand for the fields that a collection inherits from .NET.
        Fields = IsScalar || isDelegate
            ? []
            : [.. LevelsOf(type).Where(level => Collection is null || !JsonContract.IsFrameworkType(level)).SelectMany(FieldsOf)];
        var hasMutableField = Array.Exists(Fields, static field => field.IsMutable);

        // F#'s lists and maps have fields that only their construction assigns. Its ref cell has a setter.
        var onlySeemsMutable = JsonContract.IsFSharpType(type) && type.GetProperties().All(static p => p.GetSetMethod() is null);
        IsMutable = hasMutableField && !type.IsValueType && !onlySeemsMutable;
        HasIdentity = IsMutable || !(type.IsValueType || IsFramework || overridesEquals || Collection is not null);
        HasConverter = PayloadConverters.Exists(type);
        IsPrimitiveValue = IsPrimitive(type);
        _hasFinalizer = LevelsOf(type)
            .Any(static level => level != typeof(object) && level.GetMember("Finalize", Declared) is not []);
        _isImmutable = new(() => HoldsOnlyImmutable(type, []), LazyThreadSafetyMode.PublicationOnly);
    }

    public Type Type { get; }

    public bool IsFramework { get; }

    /// <summary>Whether instances are compared as a whole, because their fields are the private matter of a library.</summary>
    public bool IsScalar { get; }

    /// <summary>Whether the type is a number, a string, a time or an enum.</summary>
    public bool IsPrimitiveValue { get; }

    public CollectionModel? Collection { get; }

    public FieldModel[] Fields { get; }

    /// <summary>The fields that <see cref="HaveEqualPrimitives"/> does not compare.</summary>
    public FieldModel[] ComplexFields => field ??= Array.FindAll(Fields, static member => !IsPrimitive(member.Info.FieldType));

    /// <summary>Compares the numbers, strings, times and enums in two instances' fields at once, and without boxing.</summary>
    public Func<object, object, bool> HaveEqualPrimitives => field ??= CompilePrimitiveComparison(Fields);

    /// <summary>Whether one of the instance's own fields can change.</summary>
    public bool IsMutable { get; }

    /// <summary>Whether a program can tell one instance from two equal ones, by changing it or through <c>Equals</c>.</summary>
    public bool HasIdentity { get; }

    /// <summary>Whether the type has a hand-written <c>Equals</c>.</summary>
    public bool HasOwnEquals { get; }

    public bool HasConverter { get; }

    public bool HasTables => Array.Exists(Fields, static member => member.IsTable);

    /// <summary>Whether nothing but tables can change in any value that can be stored as this type, at any depth.</summary>
    public bool IsImmutable => _isImmutable.Value;

    // A hidden field may be a cache, which changes when its object is only read.
    private Func<object, object, bool> HaveEqualVisiblePrimitives =>
        field ??= CompilePrimitiveComparison(Fields.Where(static member => !member.IsHidden));

    public static void ClearCache() => Models.Clear();

    public static ValueModel Of(Type type) => Models.GetOrAdd(type, static type => new ValueModel(type));

    /// <summary>Returns the name of the property that a field backs, or else a member's name in the source.</summary>
    public static string NameOf(MemberInfo member) => member is FieldInfo field
        ? PropertyOf(field)?.Name ?? (field.Name.StartsWith('<') ? BareNameOf(field) : field.Name)
        : member.Name;

    /// <summary>Returns the stored name of a field, or of the property that it backs.</summary>
    public static string StoredNameOf(FieldInfo field) => FindDeclaredName(field) ?? NameOf(field);

    /// <summary>Returns the name that <see cref="PayloadNameAttribute"/> gives a field or its property, or null.</summary>
    public static string? FindDeclaredName(FieldInfo field) => field.GetCustomAttribute<PayloadNameAttribute>()?.Name
        ?? StoredMembers.FindAttribute<PayloadNameAttribute>((MemberInfo?)PropertyOf(field) ?? field, field.ReflectedType!)?.Name;

    /// <summary>Returns the property that a non-public field backs, or null.</summary>
    public static PropertyInfo? PropertyOf(FieldInfo field)
    {
        var name = BareNameOf(field);
        var properties = field.IsPublic ? [] : field.DeclaringType!.GetProperties(Declared);
        return Array.Find(properties, property => property.Name == name)
            ?? Array.Find(properties, property => property.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Returns the field of an automatic property, also in F# or Visual Basic; otherwise null.</summary>
    public static FieldInfo? BackingFieldOf(PropertyInfo property)
    {
        var isAutomatic = property.GetAccessors(nonPublic: true)
            .All(static accessor => accessor.IsDefined(typeof(CompilerGeneratedAttribute)));
        return Array.Find(
            property.DeclaringType!.GetFields(Declared),
            field => BareNameOf(field) == property.Name
                && (field.Name.EndsWith('@') || (isAutomatic && field.IsDefined(typeof(CompilerGeneratedAttribute)))));
    }

    /// <summary>Returns whether the application has declared that a member, or the property it backs, may be lost.</summary>
    public static bool IsNotStored(MemberInfo member) =>
        member.IsDefined(typeof(NotStoredAttribute)) || member.IsDefined(typeof(NonSerializedAttribute))
        || (member is FieldInfo field && !field.IsDefined(typeof(JsonIncludeAttribute))
            && (PropertyOf(field)?.IsDefined(typeof(NotStoredAttribute)) == true || IsExcluded(field)));

    /// <summary>Returns an assembly, and the loaded ones that refer to it.</summary>
    public static IEnumerable<Assembly> AssembliesUsing(Assembly used)
    {
        var name = used.GetName().Name;
        return AppDomain.CurrentDomain.GetAssemblies().Where(assembly => assembly == used || (!assembly.IsDynamic
            && References.GetValue(assembly, static key => key.GetReferencedAssemblies())
                .Any(reference => reference.Name == name)));
    }

    /// <summary>Returns whether an application's type has hand-written methods or accessors.</summary>
    public static bool HasMethods(Type type) => LevelsOf(type)
        .Where(static level => !level.IsArray && !JsonContract.IsFrameworkType(level))
        .SelectMany(static level => level.GetMethods(Declared))
        .Any(static method => !method.IsDefined(typeof(CompilerGeneratedAttribute)));

    /// <summary>Returns a type and its base types.</summary>
    public static IEnumerable<Type> LevelsOf(Type type)
    {
        for (var level = type; level is not null; level = level.BaseType)
        {
            yield return level;
        }
    }

    /// <summary>Returns an assembly's types, except those that need an optional assembly which is not deployed.</summary>
    public static IEnumerable<Type> LoadableTypesOf(Assembly assembly)
    {
        try
        {
            return assembly.GetTypes();
        }
        catch (ReflectionTypeLoadException partial)
        {
            return partial.Types.OfType<Type>();
        }
    }

    /// <summary>Returns whether two instances differ in a number, string, time or enum of their own that is no cache.</summary>
    public bool HasChangedPrimitive(object instance, object original) =>
        IsPrimitiveValue ? !instance.Equals(original) : !HaveEqualVisiblePrimitives(instance, original);

    /// <summary>Copies an instance's fields; null if it has none, or a finalizer, which would then run twice.</summary>
    public object? CopyShallow(object instance) => _hasFinalizer || Fields is [] ? null : CloneMembers(instance);

    /// <summary>Returns a shallow copy that was used as a reader would, so that it has filled its lazy fields.</summary>
    public object CopyWithCaches(object original)
    {
        var instance = CopyShallow(original) ?? original;

        // A record's generated methods cache nothing, and would follow a cycle without end.
        var readers = Type.GetProperties(BindingFlags.Instance | BindingFlags.Public)
            .Select(static property => property.GetMethod)
            .Concat([Type.GetMethod(nameof(GetHashCode), []), Type.GetMethod(nameof(ToString), [])])
            .Where(static method => method?.GetParameters() is [] && !method.IsDefined(typeof(CompilerGeneratedAttribute)));
        foreach (var reader in readers)
        {
            try
            {
                reader!.Invoke(instance, parameters: null);
            }
            catch (Exception cause) when (cause is TargetInvocationException or NotSupportedException)
            {
                // The getter is invalid in this state, or returns a span. The caller reports any field that still differs.
            }
        }

        return instance;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = nameof(MemberwiseClone))]
    private static extern object CloneMembers(object instance);

    private static bool IsExcluded(FieldInfo field) => !JsonContract.IsFrameworkType(field.DeclaringType!)
        && AssembliesUsing(typeof(ValueModel).Assembly)
            .SelectMany(static assembly => assembly.GetCustomAttributes<NotStoredMemberAttribute>())
            .Where(excluded => excluded.Type.HasSameMetadataDefinitionAs(field.DeclaringType!))
            .Any(excluded => excluded.Name == field.Name || excluded.Name == NameOf(field));

    private static bool IsIgnoredElsewhere(MemberInfo? member) => member?.GetCustomAttributes().Any(static attribute =>
        attribute is JsonIgnoreAttribute { Condition: JsonIgnoreCondition.Always }
            or Newtonsoft.Json.JsonIgnoreAttribute or System.Runtime.Serialization.IgnoreDataMemberAttribute) == true;

    private static bool HoldsOnlyImmutable(Type declared, HashSet<Type> visited)
    {
        Type[] derived = [.. JsonContract.DerivedTypes(declared)];

        // Only a converter can store an instance of an undeclared derived type.
        var isOpen = declared == typeof(object) || declared.IsPointer || (declared.IsAbstract && derived is [])
            || (!declared.IsSealed && Of(declared).HasConverter);

        // Behind an interface, a struct is changed in its box.
        var hasMutableBox = derived.Any(static type => type.IsValueType && Of(type).Fields.Any(static field => field.IsMutable));
        return !isOpen && !hasMutableBox && derived.Prepend(declared).All(type => Of(type).IsDeeplyImmutable(visited));
    }

    private static bool IsPrimitive(Type type) =>
        (type.IsPrimitive && type != typeof(nint) && type != typeof(nuint)) || type.IsEnum
        || type == typeof(string) || type == typeof(decimal) || type == typeof(Guid) || type == typeof(DateTime)
        || type == typeof(DateTimeOffset) || type == typeof(TimeSpan) || type == typeof(DateOnly) || type == typeof(TimeOnly);

    private static IEnumerable<FieldModel> FieldsOf(Type level) => level.GetFields(Declared).Select(static field =>
    {
        var property = PropertyOf(field);
        var isGenerated = field.IsDefined(typeof(CompilerGeneratedAttribute)) || field.Name.EndsWith('@');
        var isIncluded = field.IsDefined(typeof(JsonIncludeAttribute));
        return new FieldModel(
            field,
            NameOf(field),
            IsIgnored: IsNotStored(field),
            HasConverter: field.IsDefined(typeof(JsonConverterAttribute))
                || property?.IsDefined(typeof(JsonConverterAttribute)) == true,
            IsHidden: !field.IsPublic && !isGenerated && !isIncluded,

            // F# does not mark the fields of its immutable records as read-only.
            IsMutable: !field.IsInitOnly && !(field.Name.EndsWith('@') && property is { CanWrite: false }))
        {
            IsIgnoredElsewhere = IsIgnoredElsewhere(field) || IsIgnoredElsewhere(property),
        };
    });

    /// <summary>C# writes <c>&lt;Name&gt;k__BackingField</c>, F# <c>Name@</c>, and Visual Basic <c>_Name</c>.</summary>
    private static string BareNameOf(FieldInfo field) => field.Name.StartsWith('<')
        ? field.Name[1..field.Name.LastIndexOf('>')]
        : field.Name.TrimStart('_').TrimEnd('@');

    /// <summary>The operators of times ignore the kind and the offset, and for those of floats NaN differs from itself.</summary>
    private static Expression AreEqual(Expression left, Expression right)
    {
        if (left.Type == typeof(double) || left.Type == typeof(float))
        {
            return Expression.Call(left, left.Type.GetMethod(nameof(Equals), [left.Type])!, right);
        }

        var equal = Expression.Equal(left, right);
        if (left.Type != typeof(DateTime) && left.Type != typeof(DateTimeOffset))
        {
            return equal;
        }

        var zone = left.Type == typeof(DateTime) ? nameof(DateTime.Kind) : nameof(DateTimeOffset.Offset);
        return Expression.AndAlso(equal, Expression.Equal(Expression.Property(left, zone), Expression.Property(right, zone)));
    }

    private Func<object, object, bool> CompilePrimitiveComparison(IEnumerable<FieldModel> fields)
    {
        var left = Expression.Parameter(typeof(object));
        var right = Expression.Parameter(typeof(object));
        var body = fields.Where(static field => !field.IsIgnored && IsPrimitive(field.Info.FieldType))
            .Select(field => AreEqual(Read(left, field.Info), Read(right, field.Info)))
            .Aggregate<Expression, Expression>(Expression.Constant(true), Expression.AndAlso);
        return Expression.Lambda<Func<object, object, bool>>(body, left, right).Compile();

        Expression Read(Expression instance, FieldInfo info) => Expression.Field(Expression.Convert(instance, Type), info);
    }

    /// <param name="visited">The types that are being examined. A recursive type is immutable if all else in it is.</param>
    private bool IsDeeplyImmutable(HashSet<Type> visited)
    {
        if (IsScalar)
        {
            return Type.IsValueType || Type == typeof(string) || Type == typeof(Uri) || Type == typeof(Version);
        }

        if (!visited.Add(Type))
        {
            return true;
        }

        if (Collection is not null && (IsFramework || Type.BaseType != typeof(object)))
        {
            return Collection.IsImmutable && HoldsOnlyImmutable(Collection.ItemType, visited);
        }

        return !IsMutable && !Type.IsAssignableTo(typeof(Delegate))
            && Array.TrueForAll(Fields, field => field.IsTable || HoldsOnlyImmutable(field.Info.FieldType, visited))
            && !Array.Exists(Fields, static field => field.HasConverter && !field.Info.FieldType.IsSealed);
    }
}
