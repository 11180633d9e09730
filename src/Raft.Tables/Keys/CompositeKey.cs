using System.CodeDom.Compiler;
using System.Reflection;
using System.Runtime.CompilerServices;
using Raft.Actors.Common.Logging;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Keys;

/// <summary>
/// The codec of tuples, records and typed IDs: types with a constructor whose parameters are their public members. They sort by
/// those parameters, in order. A typed ID has the bytes of its value, so a release may introduce one.
/// </summary>
internal sealed class CompositeKey : KeyCodec
{
    private const BindingFlags PublicMember = BindingFlags.Instance | BindingFlags.Public | BindingFlags.IgnoreCase;
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
    private const int MaxSamplesPerPart = 24;

    // The eighth part of a tuple is another tuple, which ITuple hides.
    private const int MaxFlatTupleParts = 7;

    private readonly ConstructorInvoker _constructor;
    private readonly Part[] _parts;

    private CompositeKey(Type type, ConstructorInfo constructor, Part[] parts)
        : base(type, FormatOf(type, parts))
    {
        _constructor = ConstructorInvoker.Create(constructor);
        _parts = parts;
        IsTuple = IsTupleType(type);
        HasEnum = Array.Exists(parts, static part => part.Codec.HasEnum);
    }

    public bool IsTuple { get; }

    public override bool HasEnum { get; }

    public KeyCodec[] Parts => field ??= Array.ConvertAll(_parts, static part => part.Codec);

    /// <summary>Whether this is a source generator's typed ID, whose other fields only record that it was validated.</summary>
    public bool IsGeneratedId => _parts.Length == 1 && Type.GetConstructors(Instance).Append<MemberInfo>(Type)
        .Any(static member => member.IsDefined(typeof(GeneratedCodeAttribute)));

    /// <summary>Returns the codec of a type; null if it has no such constructor, or no equality of its own.</summary>
    /// <exception cref="NotSupportedException">The type's equality or order may differ from that of its parts.</exception>
    public static CompositeKey? Find(Type type, Func<Type, KeyCodec> codecOf)
    {
        var constructor = type.GetConstructors(Instance)
            .Where(candidate => candidate.GetParameters() is [_, ..] parts
                && Array.TrueForAll(parts, part => FindMember(type, part) is not null))
            .MaxBy(static candidate => candidate.GetParameters().Length);
        if (constructor is null || type.IsAbstract || !KeySemantics.HasValueEquality(type))
        {
            return null;
        }

        var parts = Array.ConvertAll(
            constructor.GetParameters(), part => new Part(FindMember(type, part)!, codecOf(part.ParameterType)));
        var codec = new CompositeKey(type, constructor, parts);
        var problem = codec.IsTuple ? null : codec.FindOtherData() ?? KeySemantics.FindProblem(codec);
        return problem is null ? codec : throw new NotSupportedException(
            $"{type} cannot be a key or a part of one, because {problem}; use a simple sealed record, or {ConverterAdvice}");
    }

    public override TypeSchema CreateSchema()
    {
        if (_parts is [var only] && !IsTuple && ScalarSchemas.TupleNamesOf(only.Member).IsEmpty)
        {
            var wrapper = new TypeSchema(SchemaKind.KeyWrapper, ScalarSchemas.NameOf(Type));
            return wrapper.AddPart(string.Empty, only.Codec.CreateSchema());
        }

        // The names show when a release swaps two parts of the same type.
        var schema = new TypeSchema(SchemaKind.Exact, $"({string.Join(", ", _parts.Select(static part => part.Name))})");
        foreach (var part in _parts)
        {
            var member = new SchemaMember(MemberRole.Part, $".{part.Name}", part.Codec.CreateSchema());
            schema.Add(member with { TupleNames = ScalarSchemas.TupleNamesOf(part.Member) });
        }

        return schema;
    }

    /// <summary>Varies each part of a valid key, and each pair of parts, which shows the one that sorts first.</summary>
    public override IEnumerable<object?> CreateSamples()
    {
        var samples = Array.ConvertAll(_parts, static part => part.Codec.CreateSamples().Take(MaxSamplesPerPart).ToList());
        if (Array.Exists(samples, static values => values.Count == 0))
        {
            return [];
        }

        var firsts = Array.ConvertAll(samples, static values => values[0]);
        var keys = VaryEachPart(firsts, samples);
        if (_parts.Length == 1 || keys.Count == 0)
        {
            return keys;
        }

        // If the constructor rejects the first sample of one part, then no other part has been varied yet.
        var origin = Array.ConvertAll(_parts, part => part.Get(keys[0]));
        if (!Enumerable.SequenceEqual(origin, firsts))
        {
            keys.AddRange(VaryEachPart(origin, samples));
        }

        return keys.Concat(VaryEachPair(origin, keys));
    }

    /// <summary>Returns whether the constructor accepts enough samples to show how each part is compared.</summary>
    public bool HasEnoughSamples()
    {
        var keys = CreateSamples().OfType<object>().ToList();
        return keys.Count > 1 && (_parts.Length == 1
            || Array.TrueForAll(_parts, part => Varies(keys.Select(part.Get)) || !Varies(part.Codec.CreateSamples())));

        static bool Varies(IEnumerable<object?> values) => values.Distinct().Count() > 1;
    }

    public override void Write(List<byte> bytes, object? key)
    {
        RequireNotNull(key);
        if (IsTuple && _parts.Length <= MaxFlatTupleParts)
        {
            var tuple = (ITuple)key;
            for (var i = 0; i < _parts.Length; i++)
            {
                _parts[i].Codec.Write(bytes, tuple[i]);
            }

            return;
        }

        using var culture = IsTuple ? default : InvariantCultureScope.Enter();
        var values = Array.ConvertAll(_parts, part => part.Get(key));
        for (var i = 0; i < _parts.Length; i++)
        {
            _parts[i].Codec.Write(bytes, values[i]);
        }

        // Such a key would be listed as another, which does not find its row.
        if (!IsTuple && (key.GetType() != Type || !key.Equals(_constructor.Invoke(values.AsSpan()))))
        {
            throw new ArgumentException(
                $"a key differs from the {Type.Name} that its constructor creates from "
                + $"{string.Join(", ", _parts.Select(static part => part.Name))}; let the constructor keep these values")
                .WithKey(key);
        }
    }

    public override object? Read(ref ReadOnlySpan<byte> bytes)
    {
        using var culture = IsTuple ? default : InvariantCultureScope.Enter();
        var values = new object?[_parts.Length];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = _parts[i].Codec.Read(ref bytes);
        }

        return _constructor.Invoke(values.AsSpan());
    }

    private static bool IsTupleType(Type type) => type.IsAssignableTo(typeof(ITuple)) && JsonContract.IsFrameworkType(type);

    private static KeyFormat FormatOf(Type type, Part[] parts) => parts is [var only]
        ? only.Codec.Format
        : new(KeyFormat.Composite, [.. parts.Select(part => (IsTupleType(type) ? string.Empty : part.Name, part.Codec.Format))]);

    private static MemberInfo? FindMember(Type type, ParameterInfo part) => Array.Find(
        type.GetMember(part.Name ?? string.Empty, PublicMember),
        member => ((member as PropertyInfo)?.GetMethod?.ReturnType ?? (member as FieldInfo)?.FieldType) == part.ParameterType);

    private static object?[] Replace(object?[] values, int position, object? value) =>
        [.. values[..position], value, .. values[(position + 1)..]];

    private List<object> CreateValid(IEnumerable<object?[]> combinations) =>
        KeySemantics.CreateValid(combinations, values => _constructor.Invoke(values.AsSpan()));

    private List<object> VaryEachPart(object?[] origin, List<object?>[] samples) =>
        CreateValid(samples.SelectMany((values, position) => values.Select(value => Replace(origin, position, value))));

    private List<object> VaryEachPair(object?[] origin, List<object> keys)
    {
        var changes = _parts.SelectMany((part, position) => keys.Select(part.Get)
            .Where(value => !Equals(value, origin[position]))
            .Take(1)
            .Select(value => (Position: position, Value: value))).ToList();
        return CreateValid(
            from first in changes
            from second in changes
            where first.Position < second.Position
            select Replace(Replace(origin, first.Position, first.Value), second.Position, second.Value));
    }

    /// <summary>Describes data that the parts lack, so that two keys could share a row; null if there is none.</summary>
    private string? FindOtherData()
    {
        var fields = ValueModel.LevelsOf(Type).SelectMany(static level => level.GetFields(Instance | BindingFlags.DeclaredOnly));
        var names = fields.Select(ValueModel.NameOf).ToList();
        if (names.Count > _parts.Length && !IsGeneratedId)
        {
            var others = names.Except(_parts.Select(static part => part.Member.Name)).DefaultIfEmpty(names[^1]);
            return $"its member '{others.First()}' is not a parameter of its constructor";
        }

        var candidates = Type.IsSealed ? [] : ValueModel.LoadableTypesOf(Type.Assembly);
        return candidates.FirstOrDefault(candidate => candidate.IsSubclassOf(Type)) is { } derived
            ? $"a {derived.Name} would be listed as a {Type.Name}"
            : null;
    }

    private sealed record Part(MemberInfo Member, KeyCodec Codec)
    {
        public string Name { get; } =
            StoredMembers.FindAttribute<PayloadNameAttribute>(Member, Member.ReflectedType!)?.Name ?? Member.Name;

        public Func<object, object?> Get { get; } =
            Member is PropertyInfo property ? MethodInvoker.Create(property.GetMethod!).Invoke : ((FieldInfo)Member).GetValue;
    }
}
