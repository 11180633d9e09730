using System.Globalization;

namespace Raft.Tests.Tables.Schemas.Generated;

internal enum DeclarationKind
{
    Record,
    Struct,
    Class,

    /// <summary>A class with private setters, a public constructor, and a private one for loading.</summary>
    Entity,
    Abstract,
    Id,
    Enum,
    Flags,
}

/// <summary>A mention of a type: a declared one, or a template such as <c>List&lt;{0}&gt;</c> with its arguments.</summary>
internal sealed class TypeUse
{
    public required string Template { get; set; }

    public TypeUse[] Arguments { get; set; } = [];

    public Declaration? Declared { get; set; }

    public required bool IsInKey { get; init; }

    public override string ToString() => Declared?.Name ?? string.Format(CultureInfo.InvariantCulture, Template, [.. Arguments]);
}

/// <summary>A property, or an enum member. The number in a name is its identity, which a rename keeps.</summary>
internal sealed class Member(string name, TypeUse? type)
{
    public string Name { get; set; } = name;

    public TypeUse? Type => type;

    public string? Attribute { get; set; }

    public string? Initializer { get; set; }

    /// <summary>Whether it has the default that the test corrects after a rollback.</summary>
    public bool HasDefault { get; init; }

    /// <summary>Whether only the body of an entity's public constructor gives it that default.</summary>
    public bool IsAssignedInBody { get; init; }

    /// <summary>Whether a private field holds it.</summary>
    public bool IsEncapsulated { get; set; }

    public string ToParameter() =>
        HasDefault ? $"[Optional, DefaultParameterValue(Defaults.Value)] {type} {Name}" : $"{type} {Name}";

    public string ToProperty(string setter)
    {
        var declaration = ToSource(string.Empty, "public ");
        var initializer = Initializer is null ? null : $" = {Initializer}";
        return IsEncapsulated
            ? $"[JsonInclude] private {type} _{Name}{initializer}; "
                + $"{declaration} {{ get => _{Name}; {setter} => _{Name} = value; }} "
            : $"{declaration} {{ get; {setter}; }}{initializer}{(initializer is null ? " " : "; ")}";
    }

    public string ToSource(string attributeTarget, string modifier) =>
        (HasDefault ? $"{ReleaseSource.MissingValueMark} " : null)
        + (Attribute is null ? null : $"[{attributeTarget}{Attribute}] ")
        + (attributeTarget.Length > 0 ? ToParameter() : $"{modifier}{type} {Name}");
}

internal sealed class Declaration(DeclarationKind kind, string name, bool isInKey)
{
    public DeclarationKind Kind => kind;

    public bool IsInKey => isInKey;

    public bool IsEnum => kind is DeclarationKind.Enum or DeclarationKind.Flags;

    public bool HasProperties => kind is >= DeclarationKind.Record and <= DeclarationKind.Entity;

    public string Name { get; set; } = name;

    public string Attributes { get; set; } = string.Empty;

    public Declaration? Base { get; set; }

    public List<Member> Members { get; } = [];

    public override string ToString()
    {
        var parameters = string.Join(", ", Members.Select(static member => member.ToSource("property: ", string.Empty)));
        var values = Members.Select((member, index) =>
            $"{member.ToSource(string.Empty, string.Empty)} = {(kind == DeclarationKind.Flags ? 1 << index : index)},");
        return Attributes + kind switch
        {
            DeclarationKind.Record => $"public sealed record {Name}({parameters}){(Base is null ? null : " : ")}{Base?.Name};",
            DeclarationKind.Class => $"public sealed class {Name} {{ {ListProperties("set")}}}",
            DeclarationKind.Entity => $"public sealed class {Name} {{ {ListConstructors()} {ListProperties("private set")}}}",
            DeclarationKind.Abstract => $"public abstract record {Name} {{ {ListProperties("init")}}}",
            DeclarationKind.Id or DeclarationKind.Struct => $"public readonly record struct {Name}({parameters});",
            DeclarationKind.Flags => $"[Flags] public enum {Name} {{{string.Concat(values)} }}",
            _ => $"public enum {Name} {{{string.Concat(values)} }}",
        };
    }

    private string ListProperties(string setter) => string.Concat(Members.Select(member => member.ToProperty(setter)));

    private string ListConstructors()
    {
        var parameters = Members.Where(static member => !member.IsAssignedInBody).Select(static member => member.ToParameter());
        var steps = Members.Select(static one => $"this.{one.Name} = {(one.IsAssignedInBody ? "Defaults.Value" : one.Name)}; ");

        // The unused parameter keeps the constructors apart when the last property has been dropped.
        var list = string.Join(", ", parameters.DefaultIfEmpty("int unused"));
        return $"private {Name}() {{ }} public {Name}({list}) {{ {string.Concat(steps)}}}";
    }
}
