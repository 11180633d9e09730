using System.Linq.Expressions;
using System.Reflection;
using Akka.Actor;
using Akka.Configuration;

namespace Raft.Persistence.Migration;

/// <summary>
/// A configured plugin of Akka.Persistence.Sql. Its public types are called by reflection, so that this package does not
/// depend on it, and the plugin's own code still maps the table names and generates the database's SQL dialect.
/// </summary>
internal sealed class SqlPlugin
{
    public const string Library = "Akka.Persistence.Sql";

    private readonly Assembly _assembly;
    private readonly Lazy<object> _connections;

    /// <param name="system">The application's actor system.</param>
    /// <param name="id">The plugin ID.</param>
    /// <param name="kind"><c>Journal</c> or <c>Snapshot</c>, as in the names of the library's types.</param>
    public SqlPlugin(ActorSystem system, string id, string kind)
    {
        var section = system.Settings.Config.GetConfig(id) ?? Config.Empty;
        var name = section.GetString("class", string.Empty);
        if (Type.GetType(name) is not { } type || type.Namespace != $"{Library}.{kind}")
        {
            throw new ArgumentException(
                $"{id}.class is '{name}', which is not a loadable type in {Library}.{kind}. Check the plugin ID, reference "
                + $"{Library}, and add SqlPersistence.DefaultConfiguration. For other plugins, use "
                + $"{nameof(ImportSource)}.{nameof(ImportSource.Journal)}.");
        }

        Id = id;
        _assembly = type.Assembly;
        var defaults = TypeOf("SqlPersistence").GetField($"Default{kind}Configuration")?.GetValue(null) as Config;
        Config = section.WithFallback(defaults ?? throw Unsupported($"Default{kind}Configuration"));
        if (string.IsNullOrEmpty(Config.GetString("connection-string")))
        {
            throw new ArgumentException(
                $"{id}.connection-string is empty. Set it and provider-name; an import or export does not read DataOptions.");
        }

        _connections = new(() => Create("Db.AkkaPersistenceDataConnectionFactory", Create($"Config.{kind}Config", Config)));
    }

    public string Id { get; }

    public Config Config { get; }

    /// <summary>Runs a query on the persistence ID column of the table of a row type, on a connection of its own.</summary>
    public string[] Query(string rowType, Func<IQueryable<string>, IQueryable<string>> query)
    {
        var row = Expression.Parameter(TypeOf(rowType));
        using var connection = (IDisposable)Invoke(_connections.Value, "GetConnection");
        var table = (IQueryable)Invoke(connection, "GetTable", row.Type);
        var column = Expression.Quote(Expression.Lambda(Expression.Property(row, "PersistenceId"), row));
        var select = Expression.Call(
            typeof(Queryable), nameof(Queryable.Select), [row.Type, typeof(string)], table.Expression, column);
        return [.. query(table.Provider.CreateQuery<string>(select))];
    }

    /// <summary>Reads an entity's rows in a range of sequence numbers, with both bounds included.</summary>
    /// <param name="rowType">The name of the library's row type.</param>
    /// <param name="entity">The persistence ID.</param>
    /// <param name="from">The lowest sequence number.</param>
    /// <param name="to">The highest sequence number.</param>
    /// <param name="count">The maximum number of rows, which are those with the lowest numbers.</param>
    public SqlRow[] ReadRows(string rowType, string entity, long from, long to, int count)
    {
        var row = Expression.Parameter(TypeOf(rowType));
        var number = Expression.Property(row, "SequenceNumber");
        var filter = Expression.AndAlso(
            Expression.Equal(Expression.Property(row, "PersistenceId"), Parameter(() => entity)),
            Expression.AndAlso(
                Expression.GreaterThanOrEqual(number, Parameter(() => from)),
                Expression.LessThanOrEqual(number, Parameter(() => to))));
        using var connection = (IDisposable)Invoke(_connections.Value, "GetConnection");
        var table = (IQueryable)Invoke(connection, "GetTable", row.Type);
        var query = Call(nameof(Queryable.Where), [row.Type], table.Expression, Expression.Lambda(filter, row));
        query = Call(nameof(Queryable.OrderBy), [row.Type, typeof(long)], query, Expression.Lambda(number, row));
        query = Call(nameof(Queryable.Take), [row.Type], query, Expression.Constant(count));
        return [.. ((IEnumerable<object>)table.Provider.CreateQuery(query)).Select(static stored => new SqlRow(stored))];

        // A captured variable becomes a SQL parameter, so that the query is compiled once.
        static Expression Parameter<T>(Expression<Func<T>> captured) => captured.Body;

        static Expression Call(string method, Type[] types, Expression source, Expression argument) =>
            Expression.Call(typeof(Queryable), method, types, source, argument);
    }

    /// <summary>Runs inserts in one transaction, on a connection of its own. Disposing the connection rolls it back.</summary>
    public T InTransaction<T>(string rowType, Func<SqlTransaction, T> insert)
    {
        using var connection = (IDisposable)Invoke(_connections.Value, "GetConnection");
        var table = Invoke(connection, "GetTable", TypeOf(rowType));
        var context = table.GetType().GetProperty("DataContext")?.GetValue(table) ?? throw Unsupported("DataContext");
        Invoke(context, "BeginTransaction");
        var result = insert(new SqlTransaction(this, context, table.GetType().Assembly));
        Invoke(context, "CommitTransaction");
        return result;
    }

    public Type TypeOf(string name) => _assembly.GetType($"{Library}.{name}") ?? throw Unsupported(name);

    public NotSupportedException Unsupported(string member) => new(
        $"{Library} {_assembly.GetName().Version} has no {member}. Use version 1.5.73 without trimming. An import can also use "
        + $"{nameof(ImportSource)}.{nameof(ImportSource.Journal)}.");

    private object Create(string type, object argument) =>
        (TypeOf(type).GetConstructor([argument.GetType()]) ?? throw Unsupported($"constructor of {type}"))
        .Invoke(BindingFlags.DoNotWrapExceptions, null, [argument], null);

    private object Invoke(object target, string name, params Type[] typeArguments)
    {
        var method = target.GetType().GetMethod(name, typeArguments.Length, []) ?? throw Unsupported(name);
        return (typeArguments is [] ? method : method.MakeGenericMethod(typeArguments))
            .Invoke(target, BindingFlags.DoNotWrapExceptions, null, null, null)!;
    }
}

/// <summary>An open transaction of a <see cref="SqlPlugin"/>.</summary>
/// <param name="plugin">The plugin.</param>
/// <param name="context">The connection of LinqToDB, through which the plugin reaches its database.</param>
/// <param name="linqToDb">That library's assembly.</param>
internal sealed class SqlTransaction(SqlPlugin plugin, object context, Assembly linqToDb)
{
    private readonly Dictionary<(string Method, string RowType), MethodInfo> _methods = [];

    /// <summary>Inserts a row, and returns the number of inserted rows.</summary>
    public int Insert(string rowType, params (string Property, object Value)[] values) => (int)Call("Insert", rowType, values);

    /// <summary>Inserts a row, and returns the key that the database has assigned.</summary>
    public long InsertWithIdentity(string rowType, params (string Property, object Value)[] values) =>
        (long)Call("InsertWithInt64Identity", rowType, values);

    private object Call(string name, string rowType, (string Property, object Value)[] values)
    {
        var type = plugin.TypeOf(rowType);
        var row = Activator.CreateInstance(type);
        foreach (var (property, value) in values)
        {
            (type.GetProperty(property) ?? throw plugin.Unsupported($"{rowType}.{property}")).SetValue(row, value);
        }

        if (!_methods.TryGetValue((name, rowType), out var method))
        {
            _methods[(name, rowType)] = method = Find(name).MakeGenericMethod(type);
        }

        object?[] arguments = [context, row, .. method.GetParameters().Skip(2).Select(static _ => Type.Missing)];
        return method.Invoke(null, BindingFlags.DoNotWrapExceptions, null, arguments, null)!;
    }

    private MethodInfo Find(string name) => linqToDb.GetType("LinqToDB.DataExtensions")?.GetMethods()
        .FirstOrDefault(method => method.Name == name
            && method.GetParameters() is [_, { ParameterType.IsGenericParameter: true }, .. var others]
            && others.All(static parameter => parameter.IsOptional))
        ?? throw plugin.Unsupported($"LinqToDB.DataExtensions.{name}");
}

/// <summary>Reads the distinct persistence IDs in one table of a <see cref="SqlPlugin"/>.</summary>
internal sealed class SqlTable(SqlPlugin plugin, string rowType)
{
    // Each ID of a page may become a parameter. SQL Server allows 2,100, and Oracle 1,000 in a list.
    private const int PageSize = 500;

    /// <summary>
    /// Reads the IDs that follow the given one in the database's collation; empty at the end. Paging holds no lock or
    /// transaction in the source while the entities are copied.
    /// </summary>
    public Task<string[]> ReadPageAsync(string? after, CancellationToken cancellationToken) => QueryAsync(
        ids => (after is null ? ids : ids.Where(id => string.CompareOrdinal(id, after) > 0))
            .Distinct().OrderBy(id => id).Take(PageSize),
        cancellationToken);

    /// <summary>Returns those of the given IDs that the table contains.</summary>
    public Task<string[]> FindAsync(IEnumerable<string> candidates, CancellationToken cancellationToken) =>
        QueryAsync(ids => ids.Where(id => candidates.Contains(id)).Distinct(), cancellationToken);

    private async Task<string[]> QueryAsync(
        Func<IQueryable<string>, IQueryable<string>> query, CancellationToken cancellationToken)
    {
        try
        {
            return await Task.Run(() => plugin.Query(rowType, query), cancellationToken).WaitAsync(cancellationToken)
                .ConfigureAwait(false);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            throw new RaftPersistenceException(
                $"Failed to list the entities of {plugin.Id}; check its connection-string, provider-name and table-mapping. "
                + failure.Message,
                cause: failure);
        }
    }
}

/// <summary>A row of one of Akka.Persistence.Sql's tables.</summary>
internal readonly struct SqlRow(object row)
{
    public long Number => Get<long>("SequenceNumber");

    public T? Get<T>(string property) => row.GetType().GetProperty(property) is { } found
        ? (T?)found.GetValue(row)
        : throw new NotSupportedException($"{row.GetType()} has no {property}. Use {SqlPlugin.Library} 1.5.73 for the import.");
}
