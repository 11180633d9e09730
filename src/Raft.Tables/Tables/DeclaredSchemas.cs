using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Json;
using Raft.Tables.Keys;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;

namespace Raft.Tables.Tables;

/// <summary>This release's schemas of a table or of the root row, one for each version of its rows.</summary>
/// <param name="type">The rows' type.</param>
/// <param name="keys">The codec of the table's keys; null for the root row.</param>
/// <param name="tupleNames">The names of the tuple elements in the table's declaration: the key's, and then the row's.</param>
internal sealed class DeclaredSchemas(RowType type, KeyCodec? keys, ImmutableArray<string> tupleNames)
{
    private const string KeyRemedy = "keep the old type, or add a table with another name and move the rows with commands";
    private const string RowRemedy = "keep the old type, and convert the rows with Migrate";

    public ImmutableArray<SchemaEntry> Entries
    {
        get
        {
            // The migrations are declared after the table.
            if (field.IsDefault)
            {
                field = [.. Enumerable.Range(0, type.Migrations.Count + 1).Select(CreateEntry)];
            }

            return field;
        }
    }

    /// <inheritdoc cref="RowType.GetWrittenVersion"/>
    public int GetWrittenVersion(int groupVersion) => type.GetWrittenVersion(groupVersion);

    /// <summary>Returns the schema of one version; null if this release lacks that migration.</summary>
    public TypeSchema? Find(int version)
    {
        foreach (var entry in Entries)
        {
            if (entry.Version == version)
            {
                return entry.Type;
            }
        }

        return null;
    }

    /// <summary>Compares one part of a table's schemas.</summary>
    public static SchemaVerdict ComparePart(
        string part, TypeSchema declared, IEnumerable<TypeSchema> stored, SchemaUse use, string remedy)
    {
        return SchemaComparison.Compare(Select(declared), stored.Select(Select), use, remedy);

        TypeSchema Select(TypeSchema whole)
        {
            var selected = new TypeSchema(whole.Kind, whole.Name);
            return whole.Find(part) is { } member ? selected.Add(member) : selected;
        }
    }

    /// <summary>Compares this release with these rows' schemas in a catalog.</summary>
    public SchemaVerdict Compare(SchemaCatalog catalog) => Compare(catalog.Entries
        .Where(entry => entry.Kind == Entries[0].Kind && entry.Name == Entries[0].Name)
        .Select(static entry => (entry.Version, entry.Type)));

    /// <summary>Compares this release with the schemas of those that have led, in their order.</summary>
    public SchemaVerdict Compare(IEnumerable<(int Version, TypeSchema Type)> stored)
    {
        var verdict = stored.GroupBy(static schema => schema.Version, static schema => schema.Type)
            .Select(schemas => Compare(schemas.Key, schemas))
            .Aggregate(default(SchemaVerdict), SchemaVerdict.Combine);
        return new SchemaVerdict(Explain(verdict.Conflict), Explain(verdict.Doubt));

        string? Explain(string? reason) =>
            reason is null ? null : $"this release cannot use {type.Owner}, so roll back or fix it: {reason}";
    }

    /// <summary>Returns the defaults of the rows of each version that needs any.</summary>
    /// <param name="stored">The schemas of the releases that have led, in their order.</param>
    /// <param name="findOwn">Returns the reader's schema of a version; null if it has none.</param>
    public static ImmutableDictionary<int, StoredDefaults> FindDefaults(
        IEnumerable<(int Version, TypeSchema Type)> stored, Func<int, TypeSchema?> findOwn)
    {
        var defaults = ImmutableDictionary<int, StoredDefaults>.Empty;
        foreach (var schemas in stored.GroupBy(static schema => schema.Version, static schema => schema.Type))
        {
            if (findOwn(schemas.Key) is { } own && StoredDefaults.Create(own, [.. schemas]) is { } found)
            {
                defaults = defaults.Add(schemas.Key, found);
            }
        }

        return defaults;
    }

    private static int CountTupleElements(Type declared)
    {
        var isTuple = declared.IsValueType && declared.IsAssignableTo(typeof(ITuple)) && JsonContract.IsFrameworkType(declared);
        var own = isTuple ? ((ITuple)Activator.CreateInstance(declared)!).Length : 0;
        return own + declared.GenericTypeArguments.Sum(CountTupleElements);
    }

    private SchemaVerdict Compare(int version, IEnumerable<TypeSchema> stored)
    {
        if (Find(version) is not { } declared)
        {
            return new($"its rows have passed migration {version}, which this release lacks; keep all earlier migrations");
        }

        if (stored.All(schema => schema.Id == declared.Id))
        {
            return default;
        }

        return SchemaVerdict.Combine(
            ComparePart(SchemaRows.KeyPart, declared, stored, SchemaUse.Store, KeyRemedy),
            ComparePart(SchemaRows.ValuePart, declared, stored, SchemaUse.Store, RowRemedy));
    }

    private SchemaEntry CreateEntry(int stage)
    {
        var schema = new TypeSchema(SchemaKind.Exact, "a row");
        var keyElements = keys is null ? 0 : CountTupleElements(keys.Type);
        if (keys is not null)
        {
            schema.Add(new(MemberRole.Part, SchemaRows.KeyPart, keys.Schema) { TupleNames = [.. tupleNames.Take(keyElements)] });
        }

        var codec = type.CodecAt(stage);
        schema.Add(new(MemberRole.Part, SchemaRows.ValuePart, JsonSchemas.Of(codec.Contract, codec.Type))
        {
            TupleNames = stage == type.Migrations.Count ? [.. tupleNames.Skip(keyElements)] : [],
        });
        return keys is null
            ? new SchemaEntry(RowKind.Root, string.Empty, type.VersionOf(stage), schema)
            : new SchemaEntry(RowKind.Table, type.Owner, type.VersionOf(stage), schema);
    }
}
