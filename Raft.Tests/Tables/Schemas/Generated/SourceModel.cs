using System.Globalization;

namespace Raft.Tests.Tables.Schemas.Generated;

internal enum DeclarationKind
{
    Record,
    Class,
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

    public string ToSource(string attributeTarget, string modifier) =>
        $"{(Attribute is null ? null : $"[{attributeTarget}{Attribute}] ")}{modifier}{type} {Name}";
}

internal sealed class Declaration(DeclarationKind kind, string name, bool isInKey)
{
    public DeclarationKind Kind => kind;

    public bool IsInKey => isInKey;

    public bool IsEnum => kind is DeclarationKind.Enum or DeclarationKind.Flags;

    public bool HasProperties => kind is DeclarationKind.Record or DeclarationKind.Class;

    public string Name { get; set; } = name;

    public string Attributes { get; set; } = string.Empty;

    public Declaration? Base { get; set; }

    public List<Member> Members { get; } = [];

    public override string ToString()
    {
        var parameters = string.Join(", ", Members.Select(static member => member.ToSource("property: ", string.Empty)));
        var properties = Members.Select(static member => $"{member.ToSource(string.Empty, "public ")} {{ get; set; }} "
            + (member.Initializer is null ? null : $"= {member.Initializer}; "));
        var values = Members.Select((member, index) =>
            $"{member.ToSource(string.Empty, string.Empty)} = {(kind == DeclarationKind.Flags ? 1 << index : index)},");
        return Attributes + kind switch
        {
            DeclarationKind.Record => $"public sealed record {Name}({parameters}){(Base is null ? null : " : ")}{Base?.Name};",
            DeclarationKind.Class => $"public sealed class {Name} {{ {string.Concat(properties)}}}",
            DeclarationKind.Abstract => $"public abstract record {Name};",
            DeclarationKind.Id => $"public readonly record struct {Name}({parameters});",
            DeclarationKind.Flags => $"[Flags] public enum {Name} {{{string.Concat(values)} }}",
            _ => $"public enum {Name} {{{string.Concat(values)} }}",
        };
    }
}
