namespace Raft.Tests.Tables.Schemas.Generated;

/// <summary>The C# of a random table's key and row. A seed always yields the same.</summary>
internal sealed class ReleaseSource
{
    /// <summary>Precedes each property that has a default. A later release replaces it by an attribute.</summary>
    public const string MissingValueMark = "/* missing value */";

    public static readonly string[] Scalars =
        ["int", "int", "long", "string", "string", "decimal", "double", "float", "bool", "Guid", "DateTime", "DateTimeOffset"];

    public static readonly string[] Sequences =
        ["List<{0}>", "{0}[]", "IReadOnlyList<{0}>", "Queue<{0}>", "Stack<{0}>", "HashSet<{0}>"];

    private readonly Random _random;
    private readonly TypeUse _key;
    private readonly TypeUse _row;
    private int _lastNumber;

    public ReleaseSource(int seed)
    {
        _random = new Random(seed);
        Namespace = $"Pair{seed}";
        _key = CreateKey(depth: 0);
        _row = Use(_random.Next(5) == 0 ? CreateHierarchy() : CreateObject(depth: 0));
    }

    public string Namespace { get; }

    public List<Declaration> Declarations { get; } = [];

    public List<TypeUse> Uses { get; } = [];

    /// <summary>Returns a random item; null if there is none.</summary>
    public T? Pick<T>(params IEnumerable<T> items) => items.ToList() is [_, ..] all ? all[_random.Next(all.Count)] : default;

    public string CreateName(char letter) => $"{letter}{++_lastNumber}";

    public TypeUse Use(string template, bool isInKey, params TypeUse[] arguments)
    {
        Uses.Add(new TypeUse { Template = template, Arguments = arguments, IsInKey = isInKey });
        return Uses[^1];
    }

    public TypeUse Use(Declaration declared)
    {
        var use = Use(string.Empty, declared.IsInKey);
        use.Declared = declared;
        return use;
    }

    public Declaration Declare(DeclarationKind kind, bool isInKey, params Member[] members)
    {
        var declared = new Declaration(kind, CreateName('T'), isInKey);
        declared.Members.AddRange(members);
        Declarations.Add(declared);
        return declared;
    }

    public Declaration DeclareId(string scalar, bool isInKey) =>
        Declare(DeclarationKind.Id, isInKey, new Member("Value", Use(scalar, isInKey)));

    public Declaration DeclareDerived(Declaration parent)
    {
        var derived = Declare(DeclarationKind.Record, isInKey: false, CreateProperties(() => CreateLeaf(isInKey: false)));
        derived.Base = parent;
        return derived;
    }

    public TypeUse CreateValue(int depth) => _random.Next(depth < 3 ? 14 : 6) switch
    {
        < 5 => CreateLeaf(isInKey: false),
        5 => Use(Pick("int?", "string?")!, isInKey: false),
        6 or 7 => Use(Pick(Sequences[..^1])!, isInKey: false, CreateValue(depth + 1)),
        8 => Use(Pick(Sequences)!, isInKey: false, CreateLeaf(isInKey: false)),
        9 => Use("Dictionary<{0}, {1}>", isInKey: false, CreateLeaf(isInKey: false), CreateValue(depth + 1)),
        10 => Use(CreateHierarchy()),
        11 => Use("({0}, {1})", isInKey: false, CreateLeaf(isInKey: false), CreateValue(depth + 1)),
        _ => Use(CreateObject(depth + 1)),
    };

    public override string ToString() => $$"""
        namespace {{Namespace}} {
        public sealed record Entry({{_key}} Key, {{_row}} Row);
        {{string.Join('\n', Declarations)}}
        {{string.Join('\n', ListParts())}}
        }

        """;

    /// <summary>Declares a smaller record for each property of the row, and one with all of them in reverse.</summary>
    private IEnumerable<string> ListParts()
    {
        var parameters = _row.Declared!.Members.ConvertAll(static member => $"{member.Type} {member.Name}");
        return parameters.Append(string.Join(", ", Enumerable.Reverse(parameters)))
            .Where(static list => list.Length > 0)
            .Select(static (list, number) => $"public sealed record Part{number}({list});");
    }

    private Member[] CreateProperties(Func<TypeUse> createType) =>
        [.. Enumerable.Range(0, _random.Next(2, 4)).Select(_ => new Member(CreateName('P'), createType()))];

    private TypeUse CreateKey(int depth) => _random.Next(depth < 2 ? 5 : 1) switch
    {
        1 => Use("({0}, {1})", isInKey: true, CreateKey(depth + 1), CreateKey(depth + 1)),
        2 => Use(Declare(DeclarationKind.Record, isInKey: true, CreateProperties(() => CreateKey(depth + 1)))),
        _ => CreateLeaf(isInKey: true),
    };

    private TypeUse CreateLeaf(bool isInKey) => _random.Next(6) switch
    {
        0 => Use(DeclareId(Pick("int", "Guid", "string")!, isInKey)),
        1 or 2 => Use(Declare(
            Pick(DeclarationKind.Enum, DeclarationKind.Enum, DeclarationKind.Flags),
            isInKey,
            [.. Enumerable.Range(0, 3).Select(_ => new Member(CreateName('M'), type: null))])),
        _ => Use(Pick(Scalars)!, isInKey),
    };

    private Declaration CreateObject(int depth)
    {
        var kind = Pick(DeclarationKind.Record, DeclarationKind.Struct, DeclarationKind.Class, DeclarationKind.Entity);
        var declared = Declare(kind, isInKey: false, CreateProperties(() => CreateValue(depth)));
        if (_random.Next(6) == 0)
        {
            declared.Members.Add(new Member(CreateName('P'), Use("List<{0}>", isInKey: false, Use(declared))));
        }

        if (kind == DeclarationKind.Class && _random.Next(3) == 0)
        {
            const string Omitted = "JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)";
            declared.Members.Add(new Member(CreateName('P'), Use("int", isInKey: false)) { Attribute = Omitted });
        }

        if (kind == DeclarationKind.Class && _random.Next(3) == 0)
        {
            declared.Members.Insert(0, new Member(CreateName('P'), new TypeUse { Template = "Guid", IsInKey = false })
            {
                Initializer = "Guid.NewGuid()",
            });
        }

        return declared;
    }

    private Declaration CreateHierarchy()
    {
        var parent = Declare(DeclarationKind.Abstract, isInKey: false);
        DeclareDerived(parent);
        DeclareDerived(parent);
        return parent;
    }
}
