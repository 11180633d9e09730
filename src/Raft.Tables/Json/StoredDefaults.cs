using System.Text.Json.Nodes;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Json;

/// <summary>
/// Gives a row that was stored before a property was added that property's first default, as PostgreSQL does after
/// <c>ADD COLUMN</c>. Its value thus stays the same if a later release changes the initializer, or that reads the clock.
/// </summary>
internal sealed class StoredDefaults
{
    private readonly TypeSchema _declared;
    private readonly TypeSchema[] _stored;

    private StoredDefaults(TypeSchema declared, TypeSchema[] stored, string overrides)
    {
        _declared = declared;
        _stored = stored;
        Overrides = overrides;
    }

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
        var hasUnknown = visited.Any(static pair => pair.Stored.Members.Any(old => IsUnknown(old, pair.Declared)));
        return areConstant && overrides.Length == 0 && !hasUnknown ? null : new StoredDefaults(declared, stored, overrides);
    }

    /// <summary>Returns a row with the properties that it lacks, and with the first defaults of its unknown ones.</summary>
    public ReadOnlyMemory<byte> Complete(ReadOnlyMemory<byte> json)
    {
        var row = JsonNode.Parse(json.Span);
        var isComplete = true;
        foreach (var (owner, property) in FindMissing(row))
        {
            if ((FindFirst(owner, property.Name) ?? property).Default is not (PropertyDefault.Varying or "") and var value)
            {
                owner.Json[property.Name] = JsonNode.Parse(value);
                isComplete = false;
            }
        }

        // A writer states its own defaults. But a property that is dropped would return with its first, which may differ.
        foreach (var owner in SchemaObject.FindAll(row, _declared, _stored))
        {
            foreach (var first in owner.Json.Select(member => FindFirst(owner, member.Key)).OfType<SchemaMember>().ToList())
            {
                if (IsUnknown(first, owner.Declared) && first.Default is not (PropertyDefault.Varying or ""))
                {
                    isComplete &= !CarryOver.TryCorrectDefault(owner.Json, first.Name, JsonNode.Parse(first.Default));
                }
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
            if (property.Initializer?.DependsOn(owner.Json) == true)
            {
                throw new NotSupportedException(SchemaComparison.DescribeVarying($"'{property.Name}'"));
            }
        }
    }

    private static bool IsUnknown(SchemaMember stored, TypeSchema declared) =>
        stored.IsStored && declared.Find(stored.Name) is null;

    private static SchemaMember? FindFirst(SchemaObject owner, string property) =>
        owner.Stored.Select(old => old.Find(property)).FirstOrDefault(static old => old?.IsStored == true);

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
        from owner in SchemaObject.FindAll(row, _declared, _stored)
        from property in owner.Declared.Members
        where property.IsStored && !owner.Json.ContainsKey(property.Name)
        where !CarryOver.NullsOf(owner.Json).Contains(property.Name)
        select (owner, property);
}
