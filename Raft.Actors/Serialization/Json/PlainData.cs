using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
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
    // A member that holds a service may lead to hundreds of types.
    private const int MaxProblems = 40;

    private const string NoJsonForm = "that type has no JSON form; store its text or its parts";

    // System.Text.Json has converters for more types, but those only throw.
    private static readonly Type[] Scalars =
    [
        .. JsonContract.SimpleTypes, typeof(Enum), typeof(Half), typeof(Int128), typeof(UInt128), typeof(Uri), typeof(Version),
        typeof(byte[]), typeof(Memory<byte>), typeof(ReadOnlyMemory<byte>), typeof(JsonElement), typeof(JsonDocument),
        typeof(JsonNode),
    ];

    private readonly Queue<(Type Type, string? Member)> _pending = [];

    // The types, and the fields, which several types may inherit.
    private readonly HashSet<MemberInfo> _visited = [];

    // The assembly of the outermost type that has members.
    private Assembly? _ownAssembly;

    /// <summary>Names every member that is not plain data, each with its replacement; null if there is none.</summary>
    public string? FindProblems(Type root)
    {
        // The root is not marked as visited, because a state that contains itself would have nested tables.
        _pending.Enqueue((Nullable.GetUnderlyingType(root) ?? root, null));
        var problems = new List<string>();
        while (problems.Count < MaxProblems && _pending.TryDequeue(out var next))
        {
            var held = PayloadConverters.SourceNameOf(next.Type);
            var subject = next.Member is null ? null : $"'{next.Member}' has the type {held}: ";
            problems.AddRange(Judge(next.Type, next.Member).Select(problem => subject + problem));
        }

        return JoinProblems(problems);
    }

    /// <summary>Returns one message for some problems; null if there are none.</summary>
    public static string? JoinProblems(IEnumerable<string?> problems) => problems.OfType<string>().ToList() switch
    {
        [] => null,
        [var only] => only,
        var all => $"{all.Count} problems:{string.Concat(all.Take(MaxProblems).Select(static problem => $"\n- {problem}"))}",
    };

    /// <summary>Returns the problem of a type for which no converter is the remedy; null if it has none.</summary>
    private string? JudgeKind(Type type, string? member) => type switch
    {
        { ContainsGenericParameters: true } or { IsPointer: true } or { IsByRef: true } or { IsByRefLike: true } =>
            "it is an open generic, pointer or by-ref type",
        _ when TableMembers.IsTable(type) => TableMembers.Misplaced,

        // The errors of result libraries have such members, which are nearly always null. A message's values are still compared.
        _ when type == typeof(object) && (contract.IsForState || member is null) =>
            "the reader cannot tell which type to deserialize it as; declare its type, an abstract one, or JsonElement",
        _ when PayloadConverters.Exists(type) => null,
        { IsArray: true, IsSZArray: false } => "JSON has only one-dimensional arrays; use an array of arrays",
        _ when type.IsAssignableTo(typeof(ICanTell)) || type.IsAssignableTo(typeof(ActorPath)) =>
            "an actor ends with its process; store its path as a string, from Path.ToStringWithAddress(), and reach it with "
            + "ActorSelection. Or store the ID of its entity. To respond to a sender, return a result",
        _ when type.IsAssignableTo(typeof(MemberInfo)) || type.IsAssignableTo(typeof(Delegate)) || type == typeof(nint)
            || type == typeof(nuint) => "that means nothing in another process; store a name or an enum, or add [NotStored]",
        _ => null,
    };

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

        var bound = info.Properties.Select(static property => property.AssociatedParameter?.Name);
        var unmatched = string.Join("', '", constructor.GetParameters().Select(static parameter => parameter.Name).Except(bound));
        return unmatched.Length == 0
            ? null
            : $"no property matches the name and type of its constructor parameter '{unmatched}'; add a parameterless one";
    }

    private static string? JudgeField(FieldModel model, Type type)
    {
        var field = model.Info;
        var property = ValueModel.PropertyOf(field);
        var isAutomatic = property is not null && ValueModel.BackingFieldOf(property) == field;
        if (field.IsPublic || field.IsDefined(typeof(JsonIncludeAttribute))
            || (isAutomatic && (property!.GetAccessors() is not [] || property.IsDefined(typeof(JsonIncludeAttribute)))))
        {
            return null;
        }

        var owner = field.DeclaringType!;
        var name = model.SourceName;
        var subject = $"'{PayloadConverters.SourceNameOf(owner)}.{name}'";
        if (owner.Assembly != type.Assembly)
        {
            var open = owner.IsGenericType ? $"<{new string(',', owner.GenericTypeArguments.Length - 1)}>" : null;
            return $"{subject} is not public, and belongs to {owner.Assembly.GetName().Name}; to store it, add [JsonInclude] "
                + "there, or supply a converter. If it is a cache or otherwise not needed, add "
                + $"[assembly: NotStoredMember(typeof({owner.Name.Split('`')[0]}{open}), \"{name}\")]";
        }

        var problem = field.Name switch
        {
            _ when isAutomatic => "is not public; add [JsonInclude]",
            ['<', .., 'd'] => "has hand-written accessors; add [field: JsonInclude]",
            ['<', ..] => "is a constructor parameter that a method uses; use an automatic property",
            _ => "is a private field; add [JsonInclude]",
        };
        return $"{subject} {problem} to store it, or [NotStored] if it is a cache";
    }

    /// <summary>
    /// Such an attribute may hide data from HTTP, or mark a cache or a secret, so it is unsafe to store it or to drop it.
    /// Another package's member cannot be given the attribute that decides, and is stored.
    /// </summary>
    private string? JudgeIgnoredField(FieldModel model)
    {
        var owner = model.Info.DeclaringType!;
        var isIncluded = model.Info.IsDefined(typeof(JsonIncludeAttribute))
            || ValueModel.PropertyOf(model.Info)?.IsDefined(typeof(JsonIncludeAttribute)) == true;
        return !isIncluded && ValueModel.AssembliesUsing(typeof(PlainData).Assembly).Append(_ownAssembly).Contains(owner.Assembly)
            ? $"'{PayloadConverters.SourceNameOf(owner)}.{model.SourceName}' has [JsonIgnore] or [IgnoreDataMember], which does "
                + "not say whether it is stored; add [JsonInclude] to store it and still hide it from your own JSON, or "
                + "[NotStored] to leave it out"
            : null;
    }

    private void Enqueue(Type declared, string? member)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (_visited.Add(type))
        {
            _pending.Enqueue((type, member));
        }
    }

    private List<string> Judge(Type type, string? member)
    {
        var problems = new List<string>();
        try
        {
            if (JudgeKind(type, member) is { } problem)
            {
                return [problem];
            }

            var info = contract.GetTypeInfo(type);
            var isObject = info.Kind == JsonTypeInfoKind.Object && !JsonContract.IsFSharpOption(type);
            problems.AddRange((isObject ? JudgeObject(info, member) : [JudgeValue(info, member ?? type.Name)]).OfType<string>());
        }
        catch (Exception cause) when (cause is NotSupportedException or InvalidOperationException)
        {
            // System.Text.Json reports contradictory attributes and duplicate names in this way.
            problems.Add(cause.Message);
        }

        return problems is [.. var others, var last] ? [.. others, last + PayloadConverters.AdviceFor(type)] : [];
    }

    private string? JudgeValue(JsonTypeInfo info, string member)
    {
        var type = info.Type;
        if (JsonContract.IsFSharpOption(type))
        {
            Enqueue(type.GenericTypeArguments[0], member);
            return null;
        }

        if (info.Kind == JsonTypeInfoKind.None && info.Converter is not ICollectionConverter)
        {
            var isKnown = type == typeof(object) || Array.Exists(Scalars, type.IsAssignableTo) || PayloadConverters.Exists(type);
            return isKnown ? null : NoJsonForm;
        }

        var isFillable = info.CreateObject is not null && type.IsAssignableTo(typeof(IList));
        if (CollectionModel.Of(type) is not { } collection || !ValueModel.Of(type).IsFramework
            || !(collection.CanBuild || isFillable || JsonContract.IsFSharpType(type)))
        {
            return "it is no standard collection; use a List<T> or a Dictionary<TKey, TValue>, if need be within a record";
        }

        Enqueue(collection.ItemType, member);
        return !collection.CanBuild && info.KeyType is { } key && !CollectionConverters.IsSimpleKey(contract.GetTypeInfo(key))
            ? "the keys of an F# map must be strings, numbers or other scalars; use a Dictionary<TKey, TValue>"
            : null;
    }

    private IEnumerable<string?> JudgeObject(JsonTypeInfo info, string? member)
    {
        var type = info.Type;
        if (type.IsDefined(typeof(InlineArrayAttribute)) || type.IsDefined(typeof(UnsafeValueTypeAttribute)))
        {
            return ["it is an inline array, and only its first element would be stored; use an array"];
        }

        if (!contract.IsForState && StoredMembers.IsOpaqueStruct(type))
        {
            return [];
        }

        // Pairs and tuples have private fields, but their properties and constructors cover them.
        var model = ValueModel.Of(type);
        var isTuple = model.IsFramework && (type.IsAssignableTo(typeof(ITuple)) || type.Name == "KeyValuePair`2");
        var fields = ValueModel.LevelsOf(type).SelectMany(static level => level.GetFields(ValueModel.Declared));
        if (model.IsFramework && !isTuple && !type.IsAbstract && fields.Any(static field => !field.IsPublic))
        {
            return [NoJsonForm];
        }

        foreach (var property in type.IsAbstract ? [] : JsonDefaults.DeclaredProperties(info))
        {
            if (property is { Get: not null, IsExtensionData: false } && JsonRules.OwnConverterOf(property) is null)
            {
                var name = (property.AttributeProvider as MemberInfo)?.Name ?? property.Name;
                Enqueue(property.PropertyType, isTuple && member is not null ? member : $"{type.Name}.{name}");
            }
        }

        return isTuple ? [] : JudgeDerivedTypes(info, member)
            .Append(EnumerationClasses.FindProblem(type, isStored: contract.IsForState))
            .Concat(type.IsAbstract ? [] : JudgeMembers(info, mayHaveTables: member is null && type == tableOwner));
    }

    private IEnumerable<string?> JudgeDerivedTypes(JsonTypeInfo info, string? member)
    {
        if (info is { Type.IsAbstract: true, PolymorphismOptions: null })
        {
            yield return $"no type in {info.Type.Assembly.GetName().Name} derives from it; declare a concrete type, or name the "
                + "derived ones with [JsonDerivedType]";
        }

        foreach (var derived in info.PolymorphismOptions?.DerivedTypes.Select(static subtype => subtype.DerivedType) ?? [])
        {
            Enqueue(derived, member ?? info.Type.Name);

            // A message of a listed base type is written as its own type, but any other value needs a discriminator.
            if ((contract.IsForState || member is not null) && contract.GetTypeInfo(derived).Kind == JsonTypeInfoKind.None)
            {
                yield return $"its derived type {derived.Name} has a converter, which cannot write a discriminator; put the "
                    + "converter on a property of that type, or let one converter write all derived types";
            }
        }
    }

    private IEnumerable<string?> JudgeMembers(JsonTypeInfo info, bool mayHaveTables)
    {
        var type = info.Type;
        _ownAssembly ??= type.Assembly;
        foreach (var field in ValueModel.Of(type).Fields)
        {
            if (field.IsTable)
            {
                yield return mayHaveTables ? null : $"'{type.Name}.{field.Name}' is misplaced: {TableMembers.Misplaced}";
            }
            else if (!field.IsIgnored && JudgeField(field, type) is { } problem && _visited.Add(field.Info))
            {
                // The field will probably be stored, and the problems of its type should not wait for the next start.
                if (field.Info.DeclaringType!.Assembly == type.Assembly)
                {
                    Enqueue(field.Info.FieldType, $"{type.Name}.{field.Name}");
                }

                yield return problem;
            }
            else if (contract.IsForState && field is { IsIgnored: false, IsIgnoredElsewhere: true } && _visited.Add(field.Info))
            {
                yield return JudgeIgnoredField(field);
            }
        }

        yield return JudgeConstructor(info);
        foreach (var (view, stored) in BlankObjects.FindViews(info))
        {
            yield return $"'{type.Name}.{view.Name}' is a view of the collection in '{stored.SourceName}', which reading "
                + "replaces; compute the view with '=>' instead of keeping it";
        }

        foreach (var property in info.Properties)
        {
            _ = MissingValues.Find(info, property);
        }
    }
}
