using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Json;

/// <summary>
/// Gives a row that lacks a property the recorded default. A new build whose default differs is refused, so that is usually the
/// code's own. But one that has served is never refused, and an initializer may read today's date, or a setting.
/// </summary>
internal sealed class StoredDefaults
{
    private readonly TypeSchema _declared;

    private StoredDefaults(TypeSchema declared, TypeSchema[] stored, string overrides)
    {
        _declared = declared;
        Schemas = stored;
        Overrides = overrides;
    }

    /// <summary>The schemas of the releases that have led, the earliest first.</summary>
    public TypeSchema[] Schemas { get; }

    /// <summary>Lists the stored defaults that differ from this release's own.</summary>
    public string Overrides { get; }

    /// <summary>Returns null if deserializing gives every row the right values by itself.</summary>
    /// <param name="declared">This release's schema.</param>
    /// <param name="stored">The schemas of the releases that have led, the earliest first.</param>
    public static StoredDefaults? Create(TypeSchema declared, TypeSchema[] stored)
    {
        var visited = new HashSet<(TypeSchema Declared, TypeSchema Stored)>();
        IEqualityComparer<SchemaMember> byReference = ReferenceEqualityComparer.Instance;
        var added = stored.SelectMany(old => Pair(declared, old, visited))
            .GroupBy(static pair => pair.Own, static pair => pair.Old, byReference)
            .Where(static property => property.Contains(null))
            .ToList();
        var overrides = string.Concat(added.SelectMany(static property => property.OfType<SchemaMember>()
            .Where(old => old.Default != property.Key.Default)
            .Select(static old => $"{old.Name}={old.Default} ")));
        var areConstant = added.TrueForAll(static property => property.Key.Initializer?.IsConstant != false);

        // A row that changes its derived type needs the schemas for its unknown properties.
        var hasUnknown = visited.Any(static pair => pair.Stored.Members.Any(static old => old.Role == MemberRole.DerivedType))
            && visited.Any(static pair => pair.Stored.Members.Any(old => old.IsStored && pair.Declared.Find(old.Name) is null));
        return areConstant && overrides.Length == 0 && !hasUnknown ? null : new StoredDefaults(declared, stored, overrides);
    }

    /// <summary>Returns a row with the properties that it lacks.</summary>
    public ReadOnlyMemory<byte> Complete(ReadOnlyMemory<byte> json)
    {
        var row = JsonNode.Parse(json.Span);
        var isComplete = true;
        foreach (var (owner, property) in FindMissing(row))
        {
            var isComputed = WasDropped(owner, property) && property.Initializer!.DependsOn(owner.Json);
            if (!isComputed && FindValue(owner, property) is { } value)
            {
                owner.Json[property.Name] = JsonNode.Parse(value);
                isComplete = false;
            }
        }

        return isComplete ? json : RowNode.ToBytes(row!);
    }

    /// <summary>Verifies that no initializer computes from a row's other values, as one stored default cannot.</summary>
    /// <exception cref="NotSupportedException">One does.</exception>
    public void RequireConstant(ReadOnlySpan<byte> json)
    {
        foreach (var (owner, property) in FindMissing(JsonNode.Parse(json)))
        {
            var initializer = property.Initializer!;
            var isVarying = initializer.DependsOn(owner.Json)
                ? !WasDropped(owner, property)
                : initializer.IsVarying && FindValue(owner, property) is null;
            if (isVarying)
            {
                throw new NotSupportedException(initializer.DescribeVarying($"'{property.Name}'"));
            }
        }
    }

    private static string? FindValue(SchemaObject owner, SchemaMember property) =>
        property.Initializer!.Resolve(PropertyDefault.FindRecorded(owner.Stored, property.Name));

    /// <summary>A rollback must read the rows of a release that has dropped a property, so its initializer may compute.</summary>
    private static bool WasDropped(SchemaObject owner, SchemaMember property) =>
        owner.Stored.Select(old => old.Find(property.Name)?.IsStored == true).SkipWhile(static has => !has).Contains(false);

    /// <summary>Returns each property of this release with its counterpart in a stored schema, or with null.</summary>
    private static IEnumerable<(SchemaMember Own, SchemaMember? Old)> Pair(
        TypeSchema declared, TypeSchema stored, HashSet<(TypeSchema, TypeSchema)> visited)
    {
        foreach (var member in visited.Add((declared, stored)) && declared.Kind != SchemaKind.Converted ? declared.Members : [])
        {
            var old = stored.Find(member.Name);
            if (member.IsStored)
            {
                yield return (member, old?.IsStored == true ? old : null);
            }

            foreach (var nested in old?.Role == member.Role ? Pair(member.Type, old.Type, visited) : [])
            {
                yield return nested;
            }
        }
    }

    private IEnumerable<(SchemaObject Owner, SchemaMember Property)> FindMissing(JsonNode? row) =>
        from owner in SchemaObject.FindAll(row, _declared, Schemas)
        from property in owner.Declared.Members
        where property.Initializer is not null && MissingProperties.IsAbsent(owner.Json, property.Name)
        select (owner, property);
}
