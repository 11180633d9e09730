namespace Raft.Tests.Tables.Schemas.Generated;

/// <summary>Edits a release as a developer would: with one to three listed changes, or with one other change.</summary>
internal sealed class ReleaseEdits
{
    private readonly ReleaseSource _source;

    public ReleaseEdits(ReleaseSource source)
    {
        _source = source;
        AreListed = source.Pick(true, false);
        for (var count = AreListed ? source.Pick(1, 2, 3) : 1; Names.Count < count;)
        {
            var (name, tryApply) = source.Pick(AreListed ? ListedEdits : OtherEdits);
            if (tryApply())
            {
                Names.Add(name);
            }
        }
    }

    /// <summary>Whether docs/guide/releases.md allows all edits.</summary>
    public bool AreListed { get; }

    public List<string> Names { get; } = [];

    /// <summary>The properties, enum members and types that were added or removed on purpose.</summary>
    public HashSet<string> Unshared { get; } = [];

    private IEnumerable<Declaration> Objects => _source.Declarations.Where(static one => one.HasProperties && !one.IsInKey);

    private IEnumerable<Declaration> Enums => _source.Declarations.Where(static one => one.IsEnum);

    private IEnumerable<Member> Properties => Objects.SelectMany(static one => one.Members).Where(WasReadDirectly);

    private IEnumerable<Member> Members =>
        _source.Declarations.Where(static one => one.Kind != DeclarationKind.Id).SelectMany(static one => one.Members);

    private IEnumerable<Member> Settable => OfKind(DeclarationKind.Class).SelectMany(static one => one.Members);

    private (string, Func<bool>)[] ListedEdits =>
    [
        Edit("add a property", Objects, one => one.Members.Insert(0, new(CreateUnshared('P'), _source.CreateValue(depth: 2)))),
        Edit("add a property with a default", Objects, one => AddDefault(one, isAssignedInBody: false)),
        Edit("add a property to a base type", OfKind(DeclarationKind.Abstract), one =>
            one.Members.Add(new(CreateUnshared('B'), _source.CreateValue(depth: 3)))),
        Edit("encapsulate a property", Settable, static one => one.IsEncapsulated = true),
        Edit("remove a property", Objects.Where(static one => one.Members is [{ Attribute: null }, _, ..]), one =>
            one.Attributes += $"[RemovedProperty(\"{RemoveFirst(one)}\")]"),
        Edit("reorder properties", Objects, static one => one.Members.Reverse()),
        Edit("append an enum member", Enums, one => one.Members.Add(new(CreateUnshared('M'), type: null))),
        Edit("add a derived type", OfKind(DeclarationKind.Abstract), one => Unshared.Add(_source.DeclareDerived(one).Name)),
        Edit("widen an integer", UsesOf("int"), static one => one.Template = "long"),
        Edit("allow null", UsesOf("int", "string").Where(IsValue), static one => one.Template += "?"),
        Edit("exchange a list for an array", UsesOf("List<{0}>"), static one => one.Template = "{0}[]"),
        Edit("wrap a key", UsesOf(ReleaseSource.Scalars).Where(static one => one.IsInKey), Wrap),
        Edit("rename a member and declare it", Members.Where(WasReadDirectly), static one =>
        {
            one.Attribute = $"PayloadName(\"{one.Name}\")";
            one.Name += "x";
        }),
        Edit("rename a type and declare it", _source.Declarations.Where(static one => !one.Name.EndsWith('x')), one =>
        {
            one.Attributes += $"[PayloadName(\"{_source.Namespace}.{one.Name}\")]";
            one.Name += "x";
        }),
    ];

    private (string, Func<bool>)[] OtherEdits =>
    [
        Edit("insert an enum member", Enums, one => one.Members.Insert(1, new(CreateUnshared('M'), type: null))),
        Edit("replace an enum member", Enums, one => one.Members[1] = new(_source.CreateName('M'), type: null)),
        Edit("remove an enum member", Enums, one => one.Members.Remove(_source.Pick(one.Members)!)),
        Edit("reorder members", _source.Declarations.Except(Objects), static one => one.Members.Reverse()),
        Edit("rename a member", Members, static one => one.Name += "x"),
        Edit("rename a type", _source.Declarations, static one => one.Name += "x"),
        Edit("exchange a typed ID", OfKind(DeclarationKind.Id), one => one.Name = _source.CreateName('T')),
        Edit("retype a scalar", UsesOf(ReleaseSource.Scalars), one => one.Template = _source.Pick(ReleaseSource.Scalars)!),
        Edit("narrow a number", UsesOf("decimal", "double", "long"), one => one.Template = _source.Pick("float", "int")!),
        Edit("retype a list", UsesOf(ReleaseSource.Sequences), one => one.Template = _source.Pick(ReleaseSource.Sequences)!),
        Edit("forbid null", UsesOf("int?", "string?"), static one => one.Template = one.Template[..^1]),
        Edit("wrap a value", UsesOf(ReleaseSource.Scalars), Wrap),
        Edit("drop a property", Objects, one => RemoveFirst(one)),
        Edit("nest a property", Objects, one => one.Members[0] =
            new(_source.CreateName('P'), _source.Use(_source.Declare(DeclarationKind.Record, isInKey: false, one.Members[0])))),
        Edit("rename and retype", Properties.Where(static one => one.Type!.Template == "int"), static one =>
        {
            one.Name += "x";
            one.Type!.Template = "string";
        }),
        Edit("add an attribute", Properties, one => one.Attribute = _source.Pick(
            "JsonIgnore, JsonInclude", "NotStored", "JsonPropertyName(\"other\")", "JsonRequired", "JsonPropertyOrder(-1)",
            "JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)")),
        Edit("format a number", Properties.Where(static one => one.Type!.Template == "int"), one => one.Attribute =
            _source.Pick("JsonConverter(typeof(Negating))", "JsonNumberHandling(JsonNumberHandling.WriteAsString)")),
        Edit("assign a default in a constructor", OfKind(DeclarationKind.Entity), one => AddDefault(one, isAssignedInBody: true)),
        Edit("change a default", Settable.Where(static one => one.Type!.Template == "int"), static one => one.Initializer = "5"),
        Edit("add a varying default", OfKind(DeclarationKind.Class), one => one.Members.Add(
            new(CreateUnshared('P'), _source.Use("Guid", isInKey: false)) { Initializer = "Guid.NewGuid()" })),
    ];

    private static bool WasReadDirectly(Member member) => member.Attribute is null;

    private bool IsValue(TypeUse use) =>
        !use.IsInKey && !UsesOf("Dictionary<{0}, {1}>").Any(dictionary => dictionary.Arguments[0] == use);

    private (string, Func<bool>) Edit<T>(string name, IEnumerable<T> targets, Action<T> apply)
        where T : class
    {
        return (name, TryApply);

        bool TryApply()
        {
            if (_source.Pick(targets) is not { } target)
            {
                return false;
            }

            apply(target);
            return true;
        }
    }

    private IEnumerable<Declaration> OfKind(DeclarationKind kind) => _source.Declarations.Where(one => one.Kind == kind);

    private IEnumerable<TypeUse> UsesOf(params string[] templates) =>
        _source.Uses.Where(use => use.Declared is null && templates.Contains(use.Template));

    private string CreateUnshared(char letter)
    {
        var name = _source.CreateName(letter);
        Unshared.Add(name);
        return name;
    }

    private void AddDefault(Declaration owner, bool isAssignedInBody) =>
        owner.Members.Add(new(CreateUnshared('D'), new TypeUse { Template = "int", IsInKey = false })
        {
            HasDefault = true,
            IsAssignedInBody = isAssignedInBody,
            Initializer = owner.Kind == DeclarationKind.Class ? "Defaults.Value" : null,
        });

    private string RemoveFirst(Declaration owner)
    {
        var name = owner.Members[0].Name;
        owner.Members.RemoveAt(0);
        Unshared.Add(name);
        return name;
    }

    private void Wrap(TypeUse use)
    {
        use.Declared = _source.DeclareId(use.Template, use.IsInKey);
        Unshared.Add(use.Declared.Name);
    }
}
