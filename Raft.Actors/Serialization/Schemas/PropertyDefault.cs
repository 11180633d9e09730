using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>
/// The value that this release's code gives a property in an object that was stored without it. That is its
/// <see cref="MissingValueAttribute"/>, or else the default on which its constructors and its initializer agree. Thread-safe.
/// </summary>
internal sealed class PropertyDefault(JsonTypeInfo owner, JsonPropertyInfo property)
{
    /// <summary>Precedes the JSON of a <see cref="MissingValueAttribute"/> in a schema.</summary>
    public const char DeclaredMark = '=';

    /// <summary>Stands for a default that the constructor rejects, so that a row must have the property.</summary>
    public const string Required = "(required)";

    // Stand for the defaults that differ between objects: a new ID or the time, and a value computed from the arguments.
    private const string Varying = "(varying)";
    private const string Computed = "(computed)";

    /// <summary>The default as a schema records it; empty if the application's code rejects every attempt to get one.</summary>
    public string Text => field ??= MissingValues.Find(owner, property) is { } json ? DeclaredMark + json : Classify();

    /// <summary>Whether deserializing yields the default by itself, today and later.</summary>
    public bool IsConstant =>
        owner.CreateObject is null ? property.AssociatedParameter is not null && !IsDeclared && !IsVarying : IsImplicit(Text);

    public bool IsVarying => Text is Varying or Computed;

    private bool IsDeclared => Text.StartsWith(DeclaredMark);

    // Null if objects are read with a parameterless one.
    private ConstructorInfo? Constructor =>
        owner.CreateObject is null ? (ConstructorInfo?)owner.ConstructorAttributeProvider : null;

    /// <summary>Returns the default that the stored schemas give the rows without a property; null if none.</summary>
    /// <param name="owners">The schemas of the property's type, in the order in which their releases have led.</param>
    /// <param name="name">The property's stored name.</param>
    public static string? FindRecorded(TypeSchema[] owners, string name)
    {
        var all = Array.ConvertAll(owners, schema => schema.Find(name) is { IsStored: true } found ? found.Default : null);

        // A default concerns no row until a release has lacked the property.
        return Array.FindLast(all, static text => text is [DeclaredMark, ..])
            ?? all.SkipWhile(static text => text is not null).FirstOrDefault(static text => text is [_, ..]);
    }

    /// <summary>Returns the JSON for a row that lacks the property; null if it is unknown.</summary>
    /// <param name="recorded">The result of <see cref="FindRecorded"/>.</param>
    public string? Resolve(string? recorded) => (IsDeclared ? Text : recorded ?? Text) switch
    {
        "" or Required => null,
        Varying or Computed => TrySerialize(() => JsonDefaults.ZeroOf(property.PropertyType)),
        var text => text.TrimStart(DeclaredMark),
    };

    /// <summary>Returns whether the initializer computes from a stored object's other values.</summary>
    public bool DependsOn(JsonObject stored)
    {
        if (IsDeclared || IsVarying || IsConstant || Constructor is null)
        {
            return Text == Computed;
        }

        var before = Evaluate();
        if (TrySerialize(() => property.Get!(stored.Deserialize(owner)!)) is not { } own)
        {
            return false;
        }

        // Where no default could be stored, only a property without an initializer keeps its value.
        return before is null ? !IsImplicit(own) : own != before && Evaluate() == before;
    }

    /// <summary>Describes a default that would differ between the old rows.</summary>
    public string DescribeVarying(string path) =>
        $"the initializer of the new property {path} does not give all stored rows one value. Say what they read, as with "
        + $"{Declare(Resolve(Varying) ?? "null")} on it; or give each its own value with Migrate";

    /// <summary>Describes a constructor that gives a new property another default; null if none does.</summary>
    public string? FindDispute(string path)
    {
        using var culture = InvariantCultureScope.Enter();

        // A constructor that requires the value says nothing about a default.
        var other = StoredMembers.ConstructorsOf(owner.Type)
            .Where(candidate => !IsDeclared && !IsVarying
                && StoredMembers.FindParameter(candidate, property) is not { IsOptional: false })
            .Select(candidate => candidate == Constructor ? null : Evaluate(candidate, usesSamples: true))
            .FirstOrDefault(value => value is not null && Text is not ("" or Required) && value != Text);
        return other is null
            ? null
            : $"old values would read {Text} for the new property {path}, but a constructor gives it {other}. Say which they "
                + $"mean: add {Declare(other)} or {Declare(Text)} to it";
    }

    /// <summary>Describes a default that differs from the one with which old rows were read; null if it is the same.</summary>
    public string? FindChange(string path, string? recorded)
    {
        if (Resolve(recorded) is not { } stored || Resolve(recorded: null) is not { } own || stored == own)
        {
            return null;
        }

        // The default may be an object whose type has changed.
        var reread = TrySerialize(() => JsonSerializer.Deserialize(stored, JsonDefaults.ContractOf(property)));
        return reread is not null && stored != "null" && JsonNode.DeepEquals(JsonNode.Parse(reread), JsonNode.Parse(own))
            ? null
            : $"the rows that lack {path} were read with {stored}, but its default is {(IsVarying ? "varying" : own)} in this "
                + $"release. To keep their value, add {Declare(stored)} to it; to correct it, add {Declare(own)}";
    }

    private static bool IsImplicit(string json) => JsonDefaults.IsImplicitDefault(Encoding.UTF8.GetBytes(json));

    private static object? SampleOf(ParameterInfo parameter)
    {
        var type = Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType;
        return Type.GetTypeCode(type) switch
        {
            TypeCode.String => "Sample",
            >= TypeCode.SByte and <= TypeCode.Decimal when !type.IsEnum => Convert.ChangeType(100, type, provider: null),
            _ when type == typeof(Guid) => Guid.AllBitsSet,
            _ when ValueModel.Of(type) is { IsFramework: false, Fields: [_, ..], Type: { IsClass: true, IsAbstract: false } } =>
                RuntimeHelpers.GetUninitializedObject(type),
            _ => BlankObjects.EmptyOf(type),
        };
    }

    /// <summary>Returns the attribute that declares a value, as C#.</summary>
    private string Declare(string json)
    {
        var isLiteral = json is "true" or "false" or "null" or ['"', ..] || long.TryParse(json, out _);
        return isLiteral && JsonRules.OwnConverterOf(property) is null
            ? $"[MissingValue({json})]"
            : $"[MissingValue(Json = \"{json.Replace("\\", "\\\\").Replace("\"", "\\\"")}\")]";
    }

    private string Classify()
    {
        if (Constructor is { } constructor && StoredMembers.FindParameter(constructor, property) is { } own)
        {
            BlankObjects.Construct(constructor, SampleOf, out var acceptsSample);
            BlankObjects.Construct(
                constructor,
                parameter => parameter == own ? StoredMembers.DefaultOf(own) : SampleOf(parameter),
                out var acceptsDefault);
            if (acceptsSample && !acceptsDefault)
            {
                return Required;
            }
        }

        // The clock does not go back, so if the outer evaluations agree, only the arguments can change the middle one.
        var first = Evaluate();
        var withoutSamples = Evaluate(Constructor, usesSamples: false) ?? first;
        if (Evaluate() != first)
        {
            return Varying;
        }

        return withoutSamples == first ? first ?? string.Empty : Computed;
    }

    private string? Evaluate() => Evaluate(Constructor, usesSamples: true) ?? Evaluate(Constructor, usesSamples: false);

    /// <param name="constructor">The constructor to run; null for the parameterless one.</param>
    /// <param name="usesSamples">Whether the other arguments get values. Zeros would hide an initializer that uses them.</param>
    private string? Evaluate(ConstructorInfo? constructor, bool usesSamples) => TrySerialize(() =>
    {
        if (constructor is null)
        {
            return property.Get!(owner.CreateObject!());
        }

        var own = StoredMembers.FindParameter(constructor, property);
        var created = BlankObjects.Construct(constructor, ArgumentFor, out var isComplete);
        var value = property.Get!(created);
        if (isComplete || !RuntimeHelpers.Equals(value, JsonDefaults.ZeroOf(property.PropertyType)))
        {
            return value;
        }

        return own is null
            ? throw new InvalidOperationException("the constructor may have failed before it has assigned the property")
            : StoredMembers.DefaultOf(own) ?? value;

        object? ArgumentFor(ParameterInfo parameter) => parameter switch
        {
            _ when parameter == own => StoredMembers.DefaultOf(own),
            _ => usesSamples ? SampleOf(parameter) : BlankObjects.EmptyOf(parameter.ParameterType),
        };
    });

    private string? TrySerialize(Func<object?> read)
    {
        try
        {
            return JsonSerializer.Serialize(MissingProperties.Replace(property, read()), JsonDefaults.ContractOf(property));
        }
        catch (Exception rejected) when (rejected is not OutOfMemoryException)
        {
            // The application's constructor rejects the sample, or its converter a zeroed struct. The caller has a fallback.
            return null;
        }
    }
}
