using System.Collections;
using System.Reflection;
using System.Text;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Json;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;

namespace Raft.Tables.Tables;

/// <summary>Maps the state's type to rows: each table has its own, and all other members share the root row.</summary>
internal sealed class StateSchema
{
    /// <summary>The name of a table that is the whole state.</summary>
    public const string WholeState = "State";

    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private readonly object _initial;
    private readonly List<TableMember> _members = [];
    private readonly List<string> _knownNames;
    private readonly StoredSchemas? _rootSchemas;

    // A state that has nothing but tables is decoded once for each root row.
    private DecodedRoot? _tablesOnlyRoot;

    /// <param name="type">The state's type.</param>
    /// <param name="initial">The initial state. It is only ever copied.</param>
    /// <param name="current">Returns the running transaction.</param>
    /// <param name="tupleNames">The names of the tuple elements in that type's declaration.</param>
    /// <exception cref="NotSupportedException">The type cannot be mapped.</exception>
    public StateSchema(Type type, object initial, Func<Transaction> current, ImmutableArray<string> tupleNames)
    {
        _initial = initial;
        _knownNames = [.. type.GetCustomAttributes<RemovedPropertyAttribute>().Select(static removed => removed.Name)];
        if (initial is IUntypedTable)
        {
            AddTable(WholeState, field: null, initial, current, tupleNames);
            return;
        }

        RefuseCollection(type, "the state");
        Root = new RowType("the state", type, RowCodec.OfRoot);
        _rootSchemas = new StoredSchemas(new DeclaredSchemas(Root, keys: null, tupleNames), [.. RowKeys.Root]);
        for (var level = type; level is not null; level = level.BaseType)
        {
            foreach (var field in level.GetFields(Declared))
            {
                var name = ValueModel.StoredNameOf(field);
                if (field.FieldType.IsAssignableTo(typeof(IUntypedTable)))
                {
                    AddTable(name, field, field.GetValue(initial), current, ScalarSchemas.TupleNamesOf(field));
                }
                else if (!ValueModel.IsNotStored(field))
                {
                    RefuseCollection(field.FieldType, $"{type.Name}.{name}");
                }
            }
        }
    }

    /// <summary>The type of the root row; null if the state is a table.</summary>
    public RowType? Root { get; }

    public List<TableDefinition> Tables { get; } = [];

    public IEnumerable<RowType> RowTypes => Tables.Select(static table => table.Rows).Append(Root).OfType<RowType>();

    /// <summary>The number of the last migration; 0 if there is none.</summary>
    public int Version => RowTypes.Max(static type => type.LatestVersion);

    /// <summary>The schemas that this release declares for its tables and the root row, in all versions.</summary>
    public SchemaCatalog Catalog => field ??= new(Schemas.SelectMany(static schemas => schemas.Declared.Entries));

    private IEnumerable<StoredSchemas> Schemas =>
        Tables.Select(static table => table.Schemas).Prepend(_rootSchemas).OfType<StoredSchemas>();

    /// <summary>Returns the table to which a row's key belongs; null if this release declares none.</summary>
    public TableDefinition? FindTable(ReadOnlySpan<byte> key)
    {
        foreach (var table in Tables)
        {
            if (key.StartsWith(table.Prefix))
            {
                return table;
            }
        }

        return null;
    }

    /// <summary>Identifies some code together with these declarations, which a setting may choose within one assembly.</summary>
    public ulong IdentifyBuild(string code)
    {
        var indexes = Tables.SelectMany(
            static table => table.Indexes, static (_, index) => (index.Id, index.SourceHash, index.IsUnique));
        var migrations = RowTypes.SelectMany(
            static type => type.Migrations, static (_, migration) => (migration.Functions, migration.IsLossy));
        var text = $"{code} {Catalog.Id} {string.Concat(indexes)} {string.Concat(migrations)}";
        return Capabilities.Hash(Encoding.UTF8.GetBytes(text));
    }

    /// <summary>Returns the table that a function selects from the state; null if it is none of the state's.</summary>
    public TableHandle? Select(Func<object, object> selector)
    {
        var selected = selector(_initial);
        return _members.Find(member => member.Initial == selected)?.Table.Handle;
    }

    /// <exception cref="NotSupportedException">A type cannot be stored, or a migration is missing.</exception>
    public void Validate()
    {
        foreach (var type in RowTypes)
        {
            type.Validate();
        }

        // A number that the group has already passed would begin at once, while old servers still run.
        var numbers = RowTypes.SelectMany(static type => type.Migrations)
            .Select(static migration => migration.Version)
            .Order()
            .ToList();
        if (!numbers.SequenceEqual(Enumerable.Range(1, numbers.Count)))
        {
            throw new NotSupportedException(
                $"its migrations have the versions {string.Join(", ", numbers)}; number them 1, 2, 3 and so on across all "
                + "tables, and keep the old ones, because a backup may need them");
        }

        _ = Catalog;
    }

    /// <summary>Compares this release with a catalog. Its doubts hold only if the catalog is that of one release.</summary>
    public SchemaVerdict Compare(SchemaCatalog catalog) =>
        Schemas.Select(schemas => schemas.Declared.Compare(catalog)).Aggregate(SchemaVerdict.Combine);

    /// <summary>Returns why a build that has not served should not be deployed on a state; null if there is no doubt.</summary>
    public string? FindDoubt(IRowReader rows) => Schemas.Select(schemas => schemas.Judge(rows).Doubt)
        .Concat(Tables.Select(table => table.FindDoubt(rows)))
        .FirstOrDefault(static doubt => doubt is not null);

    /// <summary>Returns the defaults for a table's rows, or for the root row if the table is null.</summary>
    public ImmutableDictionary<int, StoredDefaults> GetDefaults(TableDefinition? table, IRowReader rows) =>
        (table?.Schemas ?? _rootSchemas!).GetDefaults(rows);

    /// <summary>
    /// Returns whether the leader has yet to record its release. It does so before it writes any row, so that the next release
    /// is compared with it.
    /// </summary>
    public bool IsUnrecorded(IRowReader rows, SchemaLevel level) => Schemas.Any(schemas => schemas.IsUnrecorded(rows, level));

    public void Record(Transaction transaction)
    {
        foreach (var schemas in Schemas.Where(schemas => schemas.IsUnrecorded(transaction, transaction.Level)))
        {
            schemas.Record(transaction, schemas.Declared.GetWrittenVersion(transaction.Level.Version));
        }
    }

    /// <summary>Records the names of this release's tables, unless the state has them.</summary>
    public void RecordTables(Transaction transaction, bool isRollback)
    {
        var stored = DeclaredTables.Read(transaction);
        ImmutableArray<string> names = [.. Tables.Select(static table => table.Name)];
        if (stored?.Current.SequenceEqual(names) != true)
        {
            transaction.Put(DeclaredTables.Key, (stored?.Replace(names, isRollback) ?? new DeclaredTables(names, [])).Encode());
        }
    }

    public void WriteInitialState(Transaction transaction)
    {
        foreach (var member in _members)
        {
            var source = member.Initial.Handle.Open();
            var target = transaction.Open(member.Table.Handle.Definition);
            foreach (var row in source.Read(KeyRange.All))
            {
                target.Set([.. target.Definition.Prefix, .. row.KeySpan[source.Definition.Prefix.Length..]], source.Load(row));
            }
        }

        transaction.SaveTables();
        WriteRoot(transaction, _initial);
    }

    /// <summary>Returns the state for a transaction's handler.</summary>
    public object GetState(Transaction transaction)
    {
        transaction.RequireActive();
        return transaction.Root ??= Root is null ? _members[0].Table : ReadRoot(transaction);
    }

    /// <summary>Writes all that a handler has changed.</summary>
    public void Save(Transaction transaction)
    {
        transaction.SaveTables();
        if (transaction.Root is { } state)
        {
            RequireSameTables(state);

            // A state that has anything to change in place is remembered as a copy.
            if (state != transaction.RootAsLoaded)
            {
                WriteRoot(transaction, state);
            }
        }
    }

    public static RowValue? FindRoot(Transaction transaction) =>
        transaction.Seek(RowKeys.Root, SeekMode.At) is { } row ? RowValue.Decode(row.Value) : null;

    /// <summary>Stores an operator's root row as it is.</summary>
    public void ImportRoot(Transaction transaction, RowValue row)
    {
        _ = _rootSchemas!.Open(transaction);
        _ = Root!.Read(row);
        transaction.Put(RowKeys.Root, row.Encode());
        _rootSchemas.Record(transaction, row.Version);
    }

    private void RequireSameTables(object state)
    {
        foreach (var (field, _, table) in _members)
        {
            if ((field is null ? state : field.GetValue(state)) != table)
            {
                throw new InvalidOperationException(
                    $"the handler has replaced the table {table.Handle.Definition.Name}; keep it, and call Clear() to empty it");
            }
        }
    }

    private static void RefuseCollection(Type type, string name)
    {
        if (type.IsAssignableTo(typeof(IEnumerable)) && type != typeof(string) && type != typeof(byte[]))
        {
            throw new NotSupportedException(
                $"{name} is a collection ({type.Name.Split('`')[0]}), so every command would read and replicate all of it; use "
                + "a Table<TKey, TRow>, which works like a sorted Dictionary (docs/guide/tables.md)");
        }
    }

    private static bool HasOnlyTables(object state) =>
        ValueModel.Of(state.GetType()).Fields is [_, ..] fields && Array.TrueForAll(fields, static field => field.IsTable);

    private void AddTable(
        string name, FieldInfo? field, object? initial, Func<Transaction> current, ImmutableArray<string> tupleNames)
    {
        if (initial is null || _members.Exists(other => other.Initial == initial || other.Table.Handle.Definition.Name == name))
        {
            throw new NotSupportedException(
                $"the table {name} needs a name and an instance of its own; initialize it with new()");
        }

        var types = initial.GetType().GenericTypeArguments;
        var table = (IUntypedTable)Activator.CreateInstance(initial.GetType())!;
        var definition = new TableDefinition(name, types[0], types[1])
        {
            KnownNames = _knownNames,
            IsNameDeclared = field is not null && ValueModel.FindDeclaredName(field) is not null,
            TupleNames = tupleNames,
        };
        table.Handle = new TableHandle(definition, current);
        _knownNames.Add(name);
        Tables.Add(table.Handle.Definition);
        _members.Add(new TableMember(field, (IUntypedTable)initial, table));
    }

    private object ReadRoot(Transaction transaction)
    {
        var defaults = _rootSchemas!.Open(transaction);
        var row = transaction.Seek(RowKeys.Root, SeekMode.At);
        if (_tablesOnlyRoot is var (decodedRow, decoded) && row?.HasSameBytes(decodedRow) == true)
        {
            transaction.RootAsLoaded = decoded;
            return WithTables(decoded);
        }

        // There is no root row if the state of an earlier release was a single table.
        var stored = row is { } found
            ? RowValue.Decode(found.Value, defaults)
            : new RowValue(Root!.LatestVersion, [], Root.Codec.Write(_initial));
        var isInDoubt = transaction.LocalIndexes is { } check
            && (!check.IsChecked(table: null) || check.HasFinding(RowKeys.Root));
        object state;
        try
        {
            state = Root!.Read(stored);
            if (isInDoubt)
            {
                Root.RequireFaithful(stored, state);
            }
        }
        catch (Exception cause)
        {
            throw new NotSupportedException($"the state cannot be read: {cause.Message}", cause);
        }

        if (row is not null)
        {
            transaction.RootAsLoaded = Root.Codec.Remember(state);
            transaction.AddOrigins(state, Root, stored);
            _tablesOnlyRoot = HasOnlyTables(state) ? new DecodedRoot(row.Value, state) : null;
        }

        return WithTables(state);
    }

    private object WithTables(object state)
    {
        foreach (var (field, _, table) in _members)
        {
            field!.SetValue(state, table);
        }

        return state;
    }

    private void WriteRoot(Transaction transaction, object state)
    {
        try
        {
            // A handler may assign the state without reading it.
            var defaults = _rootSchemas?.Open(transaction) ?? [];
            var found = transaction.Seek(RowKeys.Root, SeekMode.At);
            RowValue? stored = found is { } row ? RowValue.Decode(row.Value, defaults) : null;
            var version = transaction.Level.Version;
            if (Root?.Update(state, transaction.RootAsLoaded, stored, version, transaction.Origins) is { } changed)
            {
                transaction.Put(RowKeys.Root, changed.Encode());
                _rootSchemas!.Record(transaction, changed.Version);
            }
        }
        catch (Exception cause) when (cause is not CommandRefusedException)
        {
            throw new NotSupportedException($"the state cannot be stored: {cause.Message}", cause);
        }
    }

    private sealed record DecodedRoot(StoredRow Row, object State);

    /// <param name="Field">The state's field; null if the table is the whole state.</param>
    /// <param name="Initial">The table in the initial state.</param>
    /// <param name="Table">The table that handlers see.</param>
    private sealed record TableMember(FieldInfo? Field, IUntypedTable Initial, IUntypedTable Table);
}
