namespace Raft.Tests.Collections;

/// <summary>What a release does to one property of a <see cref="ValueRelease"/>.</summary>
internal enum PropertyEdit
{
    None,
    Add,
    Rename,
    DeclaredRename,
    Remove,
    DeclaredRemove,
}

/// <summary>The C# source of a random value type, before and after a release that edits up to three of its properties.</summary>
internal sealed class ValueRelease
{
    private const int MaxDepth = 2;

    private static readonly string[] Scalars = ["long", "string", "bool"];
    private static readonly string[] Containers = ["{0}", "List<{0}>", "Dictionary<string, {0}>"];

    private readonly List<List<Property>> _classes = [];
    private readonly Random _random;
    private int _properties;

    public ValueRelease(int seed)
    {
        Seed = seed;
        _random = new Random(seed);
        AddClass(depth: 0);

        // Each class keeps its first property, and an edit never hides another.
        var scalars = _classes.SelectMany(static members => members.Skip(1)).Where(static one => Scalars.Contains(one.Type));
        var editable = scalars.Concat(_classes.SelectMany(static members => members).Where(IsContainer)).ToArray();
        _random.Shuffle(editable);
        foreach (var property in editable.Take(_random.Next(1, 4)))
        {
            property.Edit = IsContainer(property)
                ? Pick([PropertyEdit.Rename, PropertyEdit.DeclaredRename])
                : Pick(Enum.GetValues<PropertyEdit>()[1..]);
        }
    }

    public int Seed { get; }

    public HashSet<PropertyEdit> Edits => [.. Properties.Select(static one => one.Edit)];

    /// <summary>The names of the properties that only one of the two types has.</summary>
    public HashSet<string> Unshared =>
    [
        .. Properties.Where(static one => one.Edit is PropertyEdit.Add or PropertyEdit.Remove or PropertyEdit.DeclaredRemove)
            .Select(static one => one.Name),
    ];

    private IEnumerable<Property> Properties => _classes.SelectMany(static members => members);

    public string RootOf(bool isNewer) => $"{NamespaceOf(isNewer)}.C0";

    public override string ToString() => Write(isNewer: false) + Write(isNewer: true);

    private static bool IsContainer(Property property) => !Scalars.Contains(property.Type);

    private static string? Write(Property property, bool isNewer) => (property.Edit, isNewer) switch
    {
        (PropertyEdit.Add, false) or (PropertyEdit.Remove or PropertyEdit.DeclaredRemove, true) => null,
        (PropertyEdit.Rename, true) => $"public {property.Type} {property.Name}x {{ get; set; }} ",
        (PropertyEdit.DeclaredRename, true) => $"[PayloadName(\"{property.Name}\"), ConfigurationKeyName(\"{property.Name}\")] "
            + $"public {property.Type} {property.Name}x {{ get; set; }} ",
        _ => $"public {property.Type} {property.Name} {{ get; set; }} ",
    };

    private string NamespaceOf(bool isNewer) => $"{(isNewer ? "Newer" : "Older")}{Seed}";

    private string Write(bool isNewer)
    {
        var classes = _classes.Select((members, number) =>
        {
            var removed = members.Where(one => isNewer && one.Edit == PropertyEdit.DeclaredRemove)
                .Select(static one => $"[RemovedProperty(\"{one.Name}\")]");
            var properties = string.Concat(members.Select(one => Write(one, isNewer)));
            return $"[PayloadName(\"C{number}\")]{string.Concat(removed)} public sealed class C{number} {{ {properties}}}\n";
        });
        return $"namespace {NamespaceOf(isNewer)} {{\n{string.Concat(classes)}}}\n";
    }

    private string AddClass(int depth)
    {
        var name = $"C{_classes.Count}";
        List<Property> members = [];
        _classes.Add(members);
        for (var remaining = _random.Next(2, 5); remaining > 0; remaining--)
        {
            var isNested = members.Count > 0 && depth < MaxDepth && _random.Next(3) == 0;
            var type = isNested ? Pick(Containers).Replace("{0}", AddClass(depth + 1), StringComparison.Ordinal) : Pick(Scalars);
            members.Add(new Property($"P{_properties++}", type));
        }

        return name;
    }

    private T Pick<T>(T[] choices) => choices[_random.Next(choices.Length)];

    private sealed record Property(string Name, string Type)
    {
        public PropertyEdit Edit { get; set; }
    }
}
