using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Decides at startup whether a type is plain data, at every depth: records and classes with automatic properties, the standard
/// scalars and collections, enums, derived types, and types with a converter (docs/guide/serialization.md).
/// </summary>
/// <param name="contract">The contract that would serialize it.</param>
/// <param name="tableOwner">The state's type, which alone may have tables; null if none may.</param>
internal sealed class PlainData(JsonContract contract, Type? tableOwner)
{
    private const BindingFlags Hidden = BindingFlags.Instance | BindingFlags.NonPublic;

    private readonly Queue<(Type Type, string? Member)> _pending = [];
    private readonly HashSet<Type> _visited = [];

    /// <summary>Names the first member that is not plain data, and its replacement; null if there is none.</summary>
    public string? FindProblem(Type root)
    {
        // The root is not marked as visited, because a state that contains itself would have nested tables.
        _pending.Enqueue((Nullable.GetUnderlyingType(root) ?? root, null));
        while (_pending.TryDequeue(out var next))
        {
            if (Judge(next.Type, next.Member) is { } problem)
            {
                var held = PayloadConverters.SourceNameOf(next.Type);
                var subject = next.Member is null ? null : $"'{next.Member}' has the type {held}: ";
                return subject + problem;
            }
        }

        return null;
    }

    private static string? JudgeScalar(Type type)
    {
        if (type.IsArray && !type.IsSZArray)
        {
            return "JSON has only one-dimensional arrays; use an array of arrays";
        }

        var isCode = type.IsAssignableTo(typeof(MemberInfo)) || type.IsAssignableTo(typeof(Delegate));
        return isCode || type == typeof(nint) || type == typeof(nuint)
            ? "that means nothing in another process; store a name or an enum, or add [NotStored]"
            : null;
    }

    private static string? JudgeConstructor(JsonTypeInfo info)
    {
        if (info.CreateObject is not null)
        {
            return null;
        }

        if (info.ConstructorAttributeProvider is not ConstructorInfo constructor)
        {
            return "it needs one public constructor, or one with [JsonConstructor], or a parameterless one, which may be private";
        }

        var bound = info.Properties.Select(static property => property.AssociatedParameter?.Name).ToHashSet();
        return Array.Find(constructor.GetParameters(), parameter => !bound.Contains(parameter.Name)) is { } unmatched
            ? $"no property matches the name and type of its constructor parameter '{unmatched.Name}'"
            : null;
    }

    private static string? JudgeField(FieldInfo field)
    {
        var name = field.Name.StartsWith('<') ? field.Name[1..field.Name.LastIndexOf('>')] : field.Name;
        var property = ValueModel.PropertyOf(field);
        var isAutomatic = property is not null && ValueModel.BackingFieldOf(property) == field;
        if (field.IsPublic || field.IsDefined(typeof(JsonIncludeAttribute))
            || (isAutomatic && (property!.GetAccessors() is not [] || property.IsDefined(typeof(JsonIncludeAttribute)))))
        {
            return null;
        }

        var owner = PayloadConverters.SourceNameOf(field.DeclaringType!);
        if (isAutomatic)
        {
            return $"'{owner}.{name}' is not public; add [JsonInclude] to store it, or [NotStored] if it is not needed";
        }

        var hasAccessors = field.Name.EndsWith("BackingField", StringComparison.Ordinal);
        var problem = hasAccessors ? "has hand-written accessors" : "is a private field";
        var bare = name.TrimStart('_');
        var capitalized = bare.Length == 0 ? "Value" : char.ToUpperInvariant(bare[0]) + bare[1..];
        var replacement = $"public {PayloadConverters.SourceNameOf(field.FieldType)} {capitalized} {{ get; private set; }}";
        return $"'{owner}.{name}' {problem}; write '{replacement}' and move any logic into a method, or add [JsonInclude] to "
            + "its field, or [NotStored] if it is a cache";
    }

    private void Enqueue(Type declared, string? member)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (_visited.Add(type))
        {
            _pending.Enqueue((type, member));
        }
    }

    private string? Judge(Type type, string? member)
    {
        if (type.ContainsGenericParameters || type.IsPointer || type.IsByRef || type.IsByRefLike)
        {
            return "it is an open generic, pointer or by-ref type";
        }

        if (TableMembers.IsTable(type))
        {
            return TableMembers.Misplaced;
        }

        // The errors of result libraries have such members, which are nearly always null. A message's values are still compared.
        if (type == typeof(object))
        {
            return contract.IsForState || member is null
                ? "the reader cannot tell which type to deserialize it as; declare its type, an abstract one, or JsonElement"
                : null;
        }

        try
        {
            return Judge(contract.GetTypeInfo(type), member);
        }
        catch (Exception cause) when (cause is NotSupportedException or InvalidOperationException)
        {
            // System.Text.Json reports F# unions, contradictory attributes and duplicate names in this way.
            return cause.Message + PayloadConverters.AdviceFor(type);
        }
    }

    private string? Judge(JsonTypeInfo info, string? member)
    {
        var type = info.Type;
        if (JsonContract.IsFSharpOption(type))
        {
            Enqueue(type.GenericTypeArguments[0], member ?? type.Name);
            return null;
        }

        if (info.Kind == JsonTypeInfoKind.Object)
        {
            return JudgeObject(info, member) is { } problem ? problem + PayloadConverters.AdviceFor(type) : null;
        }

        if (info.Kind == JsonTypeInfoKind.None && PayloadConverters.Exists(type))
        {
            return null;
        }

        if (info.Kind == JsonTypeInfoKind.None && info.Converter is not ICollectionConverter)
        {
            return JudgeScalar(type);
        }

        if (CollectionModel.Of(type) is not { } collection || !ValueModel.Of(type).IsFramework)
        {
            return "it is no standard collection; use a List<T> or a Dictionary<TKey, TValue>, if need be within a record"
                + PayloadConverters.AdviceFor(type);
        }

        Enqueue(collection.ItemType, member ?? type.Name);
        return null;
    }

    private string? JudgeObject(JsonTypeInfo info, string? member)
    {
        var type = info.Type;
        if (type.IsDefined(typeof(InlineArrayAttribute)) || type.IsDefined(typeof(UnsafeValueTypeAttribute)))
        {
            return "it is an inline array, and only its first element would be stored; use an array";
        }

        if (!contract.IsForState && StoredMembers.IsOpaqueStruct(type))
        {
            return null;
        }

        if (EnumerationClasses.FindConstant(type) is { } constant)
        {
            return $"a stored copy would not stay equal to the static instance '{constant}'; store an enum and look the details "
                + "up, or supply a converter that writes a code and returns the instance";
        }

        foreach (var derived in info.PolymorphismOptions?.DerivedTypes ?? [])
        {
            Enqueue(derived.DerivedType, member ?? type.Name);
        }

        if (type.IsAbstract)
        {
            return info.PolymorphismOptions is null
                ? $"no type in {type.Assembly.GetName().Name} derives from it; declare a concrete type, or name the derived ones "
                    + "with [JsonDerivedType]"
                : null;
        }

        // Pairs and tuples have private fields, but their properties and constructors cover them.
        var isTuple = JsonContract.IsFrameworkType(type)
            && (type.IsAssignableTo(typeof(ITuple)) || type.Name == "KeyValuePair`2");
        foreach (var property in JsonDefaults.DeclaredProperties(info))
        {
            if (property is { Get: not null, IsExtensionData: false } && JsonRules.OwnConverterOf(property) is null)
            {
                var name = (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;
                Enqueue(property.PropertyType, isTuple && member is not null ? member : $"{type.Name}.{name}");
            }
        }

        return isTuple ? null : JudgeFields(type, mayHaveTables: member is null && type == tableOwner) ?? JudgeConstructor(info);
    }

    private static string? JudgeFields(Type type, bool mayHaveTables)
    {
        var model = ValueModel.Of(type);
        if (model.IsFramework && ValueModel.LevelsOf(type).Any(static level => level.GetFields(Hidden) is not []))
        {
            return "that type of .NET has no JSON form; store its text or its parts";
        }

        if (!mayHaveTables && Array.Find(model.Fields, static field => field.IsTable) is { } table)
        {
            return $"'{type.Name}.{table.Name}' is misplaced: {TableMembers.Misplaced}";
        }

        return model.Fields.Where(static field => field is { IsIgnored: false, IsTable: false })
            .Select(static field => JudgeField(field.Info))
            .FirstOrDefault(static problem => problem is not null);
    }
}
