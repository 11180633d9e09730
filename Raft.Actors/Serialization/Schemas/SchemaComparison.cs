using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>The way in which a release uses the values of another.</summary>
internal enum SchemaUse
{
    /// <summary>It stores them again. Whatever is accepted, the other release must accept in turn after a rollback.</summary>
    Store,

    /// <summary>It reads each once, as a stored result or a watched row.</summary>
    Read,

    /// <summary>It reads each once, as a request or its result. The caller may be from before any migration.</summary>
    Exchange,

    /// <summary>It reads them once, and a property that they lack may have been migrated away.</summary>
    ReadAllProperties,
}

/// <summary>The objections to a release's schema, each with its remedy.</summary>
/// <param name="Conflict">The changes after which the release would misread values; null if there are none.</param>
/// <param name="Doubt">
/// The likely mistakes, such as an undeclared rename; null if there are none. A rollback looks the same, so they stop
/// only a build that has not served.
/// </param>
internal readonly record struct SchemaVerdict(string? Conflict, string? Doubt = null)
{
    public string? For(bool hasServed) => hasServed ? Conflict : Conflict ?? Doubt;

    /// <summary>Returns the first conflict and the first doubt.</summary>
    public static SchemaVerdict Combine(SchemaVerdict first, SchemaVerdict second) =>
        new(first.Conflict ?? second.Conflict, first.Doubt ?? second.Doubt);
}

/// <summary>
/// Decides whether a release reads the values of others as they meant them. It accepts only the changes that
/// docs/guide/releases.md lists. Some of these suit only the values that fit, such as a narrower integer or fewer enum members;
/// decoding any other value fails.
/// </summary>
internal sealed class SchemaComparison
{
    private readonly SchemaUse _use;
    private readonly string _remedy;
    private readonly Queue<(string Path, TypeSchema Declared, TypeSchema[] Stored)> _pending = [];
    private readonly Dictionary<(TypeSchema Declared, TypeSchema FirstStored), List<TypeSchema[]>> _visited = [];
    private readonly List<string?> _conflicts = [];
    private readonly List<string?> _doubts = [];

    // A property that only this release has, and one that it lacks. Together they may be one that was renamed or moved.
    private string? _addedPath;
    private (string Path, string Name)? _lacked;

    private SchemaComparison(SchemaUse use, string remedy)
    {
        _use = use;
        _remedy = remedy;
    }

    /// <summary>Describes the conflicts, or else the doubts; null if there are none.</summary>
    /// <inheritdoc cref="Compare" path="/param"/>
    public static string? FindConflict(TypeSchema declared, IEnumerable<TypeSchema> stored, SchemaUse use, string remedy) =>
        Compare(declared, stored, use, remedy).For(hasServed: false);

    /// <summary>Compares a release's schema with the stored ones.</summary>
    /// <param name="declared">The reader's schema.</param>
    /// <param name="stored">The schemas of the releases that have used the values, in the order in which they have led.</param>
    /// <param name="use">What the reader does with them.</param>
    /// <param name="remedy">How to change a type in this place.</param>
    public static SchemaVerdict Compare(TypeSchema declared, IEnumerable<TypeSchema> stored, SchemaUse use, string remedy)
    {
        var comparison = new SchemaComparison(use, remedy);
        comparison.Enqueue(string.Empty, declared, stored);
        while (comparison._pending.TryDequeue(out var next))
        {
            comparison._conflicts.Add(comparison.CompareTypes(next.Path, next.Declared, next.Stored));
        }

        var doubts = comparison._doubts.Prepend(comparison.FindRename());
        return new SchemaVerdict(PlainData.JoinProblems(comparison._conflicts), PlainData.JoinProblems(doubts));
    }

    private static string Quote(string path) => path.Length == 0 ? "the whole value" : $"'{path.TrimStart('.')}'";

    private static string PathOf(string parent, SchemaMember member) =>
        member.Role is MemberRole.Part or MemberRole.DerivedType ? parent + member.Name : $"{parent}.{member.Name}";

    private static string? FindFirst<T>(IEnumerable<T> items, Func<T, string?> find) =>
        items.Select(find).FirstOrDefault(static conflict => conflict is not null);

    private static bool IsSameType(TypeSchema declared, TypeSchema stored) => declared.Kind == stored.Kind && declared.Kind switch
    {
        SchemaKind.Integer => true,
        SchemaKind.Object when declared.Name.Length == 0 || stored.Name.Length == 0 => true,
        _ => declared.Name == stored.Name,
    };

    /// <summary>Returns the names of the typed IDs around a key's part, and that part.</summary>
    private static (HashSet<string> Names, TypeSchema Part) Unwrap(TypeSchema type)
    {
        var wrappers = new HashSet<TypeSchema>();
        while (type is { Kind: SchemaKind.KeyWrapper, Members: [var part] } && wrappers.Add(type))
        {
            type = part.Type;
        }

        return ([.. wrappers.Select(static wrapper => wrapper.Name)], type);
    }

    private static string? CompareEnums(string path, TypeSchema declared, TypeSchema stored) =>
        FindFirst(declared.Members, member => CompareEnumNumber(path, member, stored))
        ?? FindFirst(declared.Members, member => CompareEnumName(path, member, declared, stored));

    private static string? CompareEnumNumber(string path, SchemaMember member, TypeSchema stored) =>
        stored.Find(member.Name) is { } old && old.Value != member.Value
            ? $"{Quote(PathOf(path, member))} is stored as {old.Value}, but is {member.Value} in this release; give the enum's "
                + "members their old numbers. If old values must not match this one, give it a new stored name with [PayloadName]"
            : null;

    private static string? CompareEnumName(string path, SchemaMember member, TypeSchema declared, TypeSchema stored)
    {
        // A number may have several names, and one is enough to recognize it.
        var names = stored.Members.Where(other => other.Value == member.Value).Select(static other => other.Name).ToList();
        if (names.Count == 0 || names.Exists(name => declared.Find(name) is not null))
        {
            return null;
        }

        return $"the number {member.Value} of {Quote(path)} is stored for {names[0]}, but means {member.Name} in this release. "
            + $"If the member was renamed, add [PayloadName(\"{names[0]}\")] to it; if not, give it an unused number";
    }

    /// <summary>A class may be renamed, but must not leave its discriminator, and so its values, to another.</summary>
    private static string? CompareDiscriminators(string path, TypeSchema declared, TypeSchema stored)
    {
        var moved = from own in FindUnmatched(declared, stored)
                    join old in FindUnmatched(stored, declared) on own.Value equals old.Value
                    select $"{own.Value} in {Quote(path)} is stored as {old.Name}, but is {own.Name} in this release; give it "
                        + "its old discriminator with [JsonDerivedType] or [PayloadName]";
        return moved.FirstOrDefault();

        static IEnumerable<SchemaMember> FindUnmatched(TypeSchema first, TypeSchema second) =>
            first.Members.Where(
                member => member.Role == MemberRole.DerivedType && second.Find(member.Name)?.Value != member.Value);
    }

    private static bool HasMovedTupleElement(SchemaMember declared, SchemaMember stored) =>
        declared.TupleNames.Zip(stored.TupleNames).Any(pair => pair.First != pair.Second
            && (IsIn(stored, pair.First) || IsIn(declared, pair.Second)));

    private static bool IsIn(SchemaMember member, string element) => element.Length > 0 && member.TupleNames.Contains(element);

    /// <summary>Returns whether a release has dropped a property. A rollback to one from before it has not.</summary>
    private static bool IsRetired(string property, TypeSchema[] owners)
    {
        var first = Array.FindIndex(owners, HasProperty);
        var last = Array.FindLastIndex(owners, HasProperty);
        return first >= 0 && owners[(last + 1)..].ExceptBy(owners[..first].Select(IdOf), IdOf).Any();

        static ulong IdOf(TypeSchema owner) => owner.Id;

        bool HasProperty(TypeSchema owner) => owner.Find(property)?.IsStored == true;
    }

    private void Enqueue(string path, TypeSchema declared, IEnumerable<TypeSchema> stored)
    {
        TypeSchema[] history = [.. stored];
        if (history.Length == 0)
        {
            return;
        }

        _visited.TryAdd((declared, history[0]), []);
        var visited = _visited[(declared, history[0])];

        // Comparing a scalar leads to nothing else, so it cannot form a cycle, and each of its uses is reported.
        var isLeaf = declared.Members.Count == 0
            && history.Append(declared).All(static schema => schema.Kind != SchemaKind.KeyWrapper);
        if (isLeaf || !visited.Exists(earlier => earlier.SequenceEqual(history)))
        {
            visited.Add(history);
            _pending.Enqueue((path, declared, history));
        }
    }

    private string? CompareTypes(string path, TypeSchema declared, TypeSchema[] stored)
    {
        if (stored.Append(declared).Any(static type => type.Kind == SchemaKind.KeyWrapper))
        {
            return FindFirst(stored, old => CompareKeyWrappers(path, declared, old));
        }

        if (Array.Find(stored, old => !IsSameType(declared, old) || MayHaveOtherUnit(declared, old)) is { } other)
        {
            return DescribeOtherType(path, declared, other);
        }

        if (declared.Kind == SchemaKind.Enum)
        {
            return FindFirst(stored, old => CompareEnums(path, declared, old));
        }

        // What the latest release has lacked too is not being renamed now.
        var members = _use == SchemaUse.Store ? stored[^1].Members : stored.SelectMany(static old => old.Members);
        if (members.FirstOrDefault(old => old.IsStored && declared.Find(old.Name) is null) is { } lacked)
        {
            _lacked ??= (PathOf(path, lacked), lacked.Name);
        }

        var dropped = members.Where(old => _use == SchemaUse.Store && declared.Find(old.Name)?.IsStored != true);
        _doubts.AddRange(dropped.Where(static old => old.Default == PropertyDefault.Required).Select(old =>
            $"the running release's constructor rejects a row without {Quote(PathOf(path, old))}, so a rollback could not read "
            + "the new rows. First deploy a release that gives the property a [MissingValue], and then remove it"));
        _conflicts.AddRange(declared.Members.Select(member => CompareMember(PathOf(path, member), member, stored)));
        return FindFirst(stored, old => CompareDiscriminators(path, declared, old));
    }

    /// <summary>
    /// A stored integer may be widened to a decimal. But a migration between the two usually changes the unit, as from euros to
    /// cents, so they differ wherever one may lie between the reader and the writer.
    /// </summary>
    private bool MayHaveOtherUnit(TypeSchema declared, TypeSchema stored) =>
        _use is SchemaUse.Exchange or SchemaUse.ReadAllProperties && declared.Kind == SchemaKind.Integer
        && (declared.Name == JsonSchemas.DecimalName) != (stored.Name == JsonSchemas.DecimalName);

    /// <summary>A typed ID may be introduced or dropped, but not exchanged for another.</summary>
    private string? CompareKeyWrappers(string path, TypeSchema declared, TypeSchema stored)
    {
        var own = Unwrap(declared);
        var old = Unwrap(stored);
        Enqueue(path, own.Part, [old.Part]);
        return own.Names.IsSubsetOf(old.Names) || own.Names.IsSupersetOf(old.Names)
            ? null
            : DescribeOtherType(path, declared, stored);
    }

    private string? CompareMember(string path, SchemaMember member, TypeSchema[] owners)
    {
        var mentions = owners.Select(owner => owner.Find(member.Name)).OfType<SchemaMember>().ToList();
        var stored = mentions.FindAll(static old => old.Role is not (MemberRole.RemovedProperty or MemberRole.ComputedProperty));
        if (member.Role is MemberRole.RemovedProperty or MemberRole.ComputedProperty)
        {
            return member.Role == MemberRole.ComputedProperty && stored.Count > 0
                ? $"{Quote(path)} is stored, but is computed or [NotStored] in this release. If a field holds it now, add "
                    + $"[JsonInclude, PayloadName(\"{member.Name}\")] to that field; otherwise keep it stored, or discard its "
                    + $"values with [RemovedProperty(\"{member.Name}\")] on its type"
                : null;
        }

        if (mentions.Exists(static old => old.Role == MemberRole.ComputedProperty))
        {
            return $"{Quote(path)} was computed or [NotStored], so old values lack it. If its default suits them, give it a new "
                + $"stored name with [PayloadName]; otherwise {_remedy}";
        }

        Enqueue(path, member.Type, stored.Select(static old => old.Type));
        if (member.Role == MemberRole.DerivedType)
        {
            return null;
        }

        // The removal of a property can be rolled back, also where no value ever had it.
        if (member.IsStored && (_use == SchemaUse.Store ? mentions : stored).Count == 0)
        {
            return CheckAddedProperty(path, member);
        }

        if (_use == SchemaUse.Store && !member.IsNameDeclared && IsRetired(member.Name, owners))
        {
            _doubts.Add($"{Quote(path)} has the name of a removed property, so old rows would show the values that are left. "
                + $"Take them back with [PayloadName(\"{member.Name}\")], or give it another stored name with [PayloadName]");
        }

        if (_use == SchemaUse.Store && Array.Exists(owners, owner => owner.Find(member.Name)?.IsStored != true))
        {
            _doubts.Add(member.Initializer?.FindChange(Quote(path), PropertyDefault.FindRecorded(owners, member.Name)));
        }

        // Compare formats only where the type is the same. A changed type also changes the format, and is reported separately.
        return FindFirst(stored.Where(old => IsSameType(member.Type, old.Type)), old => CompareFormats(path, member, old));
    }

    private string? CheckAddedProperty(string path, SchemaMember property)
    {
        _addedPath ??= path;
        return _use switch
        {
            SchemaUse.ReadAllProperties => $"{Quote(path)} is not stored, but is {property.Type} in this release; {_remedy}",

            // Only rows have recorded defaults. A timer or a message is read for one use, so its default may vary.
            SchemaUse.Store when property is { Default: not "", Initializer: { IsVarying: true } initializer } =>
                initializer.DescribeVarying(Quote(path)),
            SchemaUse.Store when property.Default == PropertyDefault.Required =>
                $"a constructor rejects the default of the new property {Quote(path)}; give it a [MissingValue]",
            SchemaUse.Store when property.Default != string.Empty => property.Initializer?.FindDispute(Quote(path)),
            _ => null,
        };
    }

    private string? CompareFormats(string path, SchemaMember declared, SchemaMember stored)
    {
        if (HasMovedTupleElement(declared, stored))
        {
            return DescribeChange(
                path, $"({string.Join(", ", declared.TupleNames)})", $"({string.Join(", ", stored.TupleNames)})");
        }

        if (declared.IsStored && declared.Value != stored.Value && declared.Value.Length > 0 && stored.Value.Length > 0)
        {
            return $"{Quote(path)} has the position {stored.Value} for its converter, but {declared.Value} in this release; keep "
                + "the members in their order, and add new ones last";
        }

        return declared.Format == stored.Format
            ? null
            : DescribeChange(path, $"{declared.Type}{declared.Format}", $"{stored.Type}{stored.Format}");
    }

    private string? FindRename() => _addedPath is not null && _lacked is var (path, name)
        ? $"{Quote(_addedPath)} is new, and this release lacks the stored property {Quote(path)}. If it was renamed, add "
            + $"[PayloadName(\"{name}\")] to it; if it was removed, add [RemovedProperty(\"{name}\")] to its type; otherwise "
            + _remedy
        : null;

    private string DescribeChange(string path, string declared, string stored) =>
        $"{Quote(path)} is stored as {stored}, but is {declared} in this release; {_remedy}";

    /// <summary>One attribute is the cheapest remedy, so it comes first wherever only a name may have changed.</summary>
    private string DescribeOtherType(string path, TypeSchema declared, TypeSchema stored)
    {
        var renamed = declared.Kind switch
        {
            _ when declared.Kind != stored.Kind => null,
            SchemaKind.Object or SchemaKind.KeyWrapper => "it",
            SchemaKind.Converted => "the type or the converter",
            _ when declared.Name.StartsWith('(') && declared.Members.Count == stored.Members.Count => "a part",
            _ => null,
        };
        return renamed is null
            ? DescribeChange(path, $"{declared}", $"{stored}")
            : $"{Quote(path)} is stored as {stored}, but is {declared} in this release. If {renamed} was only renamed, add "
                + $"[PayloadName] with its old name; otherwise {_remedy}";
    }
}
