using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Tables;

namespace Raft;

/// <summary>
/// The base class of a replicated service. Its constructor declares a handler for each command and query, like that of
/// Akka.NET's <c>ReceiveActor</c>. Snapshots, consistency checks, timers, watches and the outbox follow from that
/// (docs/guide/state-machines.md).
/// </summary>
/// <typeparam name="TState">
/// The type of the whole state: a value, a <see cref="Table{TKey, TRow}"/>, or a class with tables and values.
/// </typeparam>
/// <remarks>
/// A command is a transaction. Only the leader runs its handler, and the log carries the rows that it wrote, as in ZooKeeper and
/// CockroachDB. So an exception fails only that command, a handler may use clocks and random values, and a new release never
/// changes the past. A handler may run without being committed, so reach the outside world through the outbox.
/// <para>Only <see cref="State"/> is stored. A class with another field that can change is refused, unless that field is marked
/// <see cref="NotStoredAttribute"/>.</para>
/// </remarks>
/// <example>
/// <code>
/// public sealed record Add(int Amount) : IRaftCommand&lt;long&gt;;
///
/// public sealed class Counter : TypedStateMachine&lt;long&gt;
/// {
///     public Counter() => Command&lt;Add, long&gt;(add => State += add.Amount);
/// }
/// </code>
/// </example>
public abstract class TypedStateMachine<TState> : TypedStateMachine
    where TState : notnull
{
    /// <summary>Starts with a state from the parameterless constructor of <typeparamref name="TState"/>.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The state has no such constructor, or a collection that is not a table, or the class keeps data outside of its state.
    /// </exception>
    protected TypedStateMachine()
        : this(CreateState())
    {
    }

    /// <summary>Starts with a given state.</summary>
    /// <param name="initial">The state of a new group. It is stored once, so a later release's value has no effect.</param>
    /// <exception cref="RaftConfigurationException">
    /// The state has a collection that is not a table, or the class keeps data outside of its state.
    /// </exception>
    protected TypedStateMachine(TState initial)
        : base(typeof(TState), initial ?? throw new ArgumentNullException(nameof(initial)))
    {
    }

    /// <summary>The replicated state. A command's handler may change or replace it; a query's handler gets a copy.</summary>
    /// <exception cref="InvalidOperationException">It is used outside of a handler, or a query replaces it.</exception>
    /// <remarks>
    /// Use it only on the handler's own thread. A handler that has timed out, or whose query was cancelled, gets an exception the
    /// next time that it uses the state.
    /// </remarks>
    protected TState State
    {
        get => (TState)Schema.GetState(Current);
        set
        {
            var transaction = Current;
            transaction.RequireWritable();
            transaction.Root = value ?? throw new ArgumentNullException(nameof(value));
        }
    }

    /// <summary>
    /// Declares a secondary index. Call this method in the constructor. A release may add, change or remove an index, and use
    /// it at once (docs/guide/tables.md, Indexes).
    /// </summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows.</typeparam>
    /// <typeparam name="TValue">The type of the indexed value. It may be any type that a key may be.</typeparam>
    /// <param name="table">Selects the table, such as <c>books => books.Orders</c>.</param>
    /// <param name="name">The index's name within its table.</param>
    /// <param name="value">Computes the indexed value from a row alone. Null leaves the row out.</param>
    /// <param name="unique">
    /// Whether a command fails, with a <see cref="System.Data.ConstraintException"/>, if it gives a row the value of another.
    /// </param>
    /// <param name="source">Leave this to the compiler. A page's cursor is refused once the function's text has changed.</param>
    /// <returns>The index, for use in handlers.</returns>
    /// <exception cref="RaftConfigurationException">The name is in use, or the value's type cannot be a key.</exception>
    /// <remarks>Uniqueness is checked after the handler returns, so one command can swap the values of two rows.</remarks>
    protected TableIndex<TValue, TKey, TRow> Index<TKey, TRow, TValue>(
        Func<TState, Table<TKey, TRow>> table,
        string name,
        Func<TRow, TValue> value,
        bool unique = false,
        [CallerArgumentExpression(nameof(value))] string source = "")
        where TKey : notnull
        where TRow : notnull
    {
        ArgumentNullException.ThrowIfNull(value);
        var valueOf = WithInvariantCulture(value);
        return AddIndex<TValue, TKey, TRow>(table, name, owner =>
            new IndexDefinition(owner, name, typeof(TValue), valueOf, source, unique) { Inputs = IndexInputs.Of(value) });
    }

    /// <summary>
    /// Declares a secondary index in which a row has any number of values, such as its tags. A range lists a row once for each
    /// of its distinct values in that range. In all else it is like <see cref="Index"/>.
    /// </summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows.</typeparam>
    /// <typeparam name="TValue">The type of the indexed values. It may be any type that a key may be.</typeparam>
    /// <param name="table">Selects the table, such as <c>blog => blog.Articles</c>.</param>
    /// <param name="name">The index's name within its table.</param>
    /// <param name="values">Computes at most 1,000 values from a row alone. Nulls are left out.</param>
    /// <param name="unique">Whether a command fails if it gives a row one of the values of another.</param>
    /// <param name="source">Leave this to the compiler.</param>
    /// <returns>The index, for use in handlers.</returns>
    /// <exception cref="RaftConfigurationException">The name is in use, or the values' type cannot be a key.</exception>
    protected TableIndex<TValue, TKey, TRow> IndexMany<TKey, TRow, TValue>(
        Func<TState, Table<TKey, TRow>> table,
        string name,
        Func<TRow, IEnumerable<TValue>?> values,
        bool unique = false,
        [CallerArgumentExpression(nameof(values))] string source = "")
        where TKey : notnull
        where TRow : notnull
    {
        ArgumentNullException.ThrowIfNull(values);

        // A lazy sequence must run in the invariant culture too, and may be endless.
        var valuesOf = WithInvariantCulture(
            (TRow row) => values(row)?.Take(IndexDefinition.MaxValuesPerRow + 1).Cast<object?>().ToArray());
        return AddIndex<TValue, TKey, TRow>(table, name, owner =>
            new IndexDefinition(owner, name, typeof(TValue), valuesOf, source, unique) { IsMultiValued = true });
    }

    /// <summary>
    /// Declares that a table's rows have changed their type. Call this method in the constructor. Handlers see only the new type
    /// from the start. Once all servers have found that they can convert all rows, the stored ones are converted in the
    /// background, and the release can no longer be rolled back; <c>raft.state-machine.max-version</c> holds that back
    /// (docs/guide/releases.md).
    /// </summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows in this release.</typeparam>
    /// <typeparam name="TOld">The type before the migration. Its properties matter, but not its name.</typeparam>
    /// <typeparam name="TNew">The type after it: <typeparamref name="TRow"/>, or the old type of the next migration.</typeparam>
    /// <param name="table">Selects the table, such as <c>books => books.Orders</c>.</param>
    /// <param name="version">1 for the state machine's first migration, then 2, and so on. Keep the earlier ones.</param>
    /// <param name="up">Converts an old row, also one from an old backup. The result must depend only on the row.</param>
    /// <param name="down">
    /// Converts a row back, without changing its argument, so that writing goes on while old servers run. A row that would lose
    /// something in that is refused with <see cref="CommandNotSupported"/> until the migration has begun.
    /// </param>
    /// <param name="lossy">
    /// Whether <paramref name="up"/> may discard data. By default, a row that <paramref name="down"/> would not restore exactly
    /// fails the data check, and the migration does not begin.
    /// </param>
    protected void Migrate<TKey, TRow, TOld, TNew>(
        Func<TState, Table<TKey, TRow>> table,
        int version,
        Func<TOld, TNew> up,
        Func<TNew, TOld> down,
        bool lossy = false)
        where TKey : notnull
        where TRow : notnull
    {
        Select(table).Definition.Rows.Add(CreateMigration(version, up, down, lossy));
    }

    /// <summary>
    /// Declares that the state's members other than its tables have changed their types. The functions need not copy tables.
    /// </summary>
    /// <typeparam name="TOld">A type with the earlier members.</typeparam>
    /// <typeparam name="TNew"><typeparamref name="TState"/>, or the old type of the next migration.</typeparam>
    /// <inheritdoc cref="Migrate{TKey, TRow, TOld, TNew}" path="/param[@name!='table']"/>
    /// <exception cref="RaftConfigurationException">The state is a table.</exception>
    protected void Migrate<TOld, TNew>(int version, Func<TOld, TNew> up, Func<TNew, TOld> down, bool lossy = false)
    {
        RequireConstructor();
        var root = Schema.Root ?? throw new RaftConfigurationException(
            $"the state of {GetType().Name} is a table; use Migrate(state => state, {version}, up, down)");
        root.Add(CreateMigration(version, up, down, lossy));
    }

    private static RowMigration CreateMigration<TOld, TNew>(int version, Func<TOld, TNew> up, Func<TNew, TOld> down, bool isLossy)
    {
        ArgumentNullException.ThrowIfNull(up);
        ArgumentNullException.ThrowIfNull(down);
        return new(version, typeof(TOld), typeof(TNew), WithInvariantCulture(up), WithInvariantCulture(down))
        {
            IsLossy = isLossy,
            Functions = $"{up.Method.Name} {down.Method.Name}",
        };
    }

    private static Func<object, object?> WithInvariantCulture<T, TResult>(Func<T, TResult> function) => argument =>
    {
        using var culture = InvariantCultureScope.Enter();
        return function((T)argument);
    };

    private static TState CreateState() => typeof(TState).IsValueType || typeof(TState).GetConstructor([]) is not null
        ? Activator.CreateInstance<TState>()
        : throw new RaftConfigurationException(
            $"the state {typeof(TState)} has no parameterless constructor; pass the initial state to the base constructor");

    private TableHandle Select(Func<TState, object> table)
    {
        ArgumentNullException.ThrowIfNull(table);
        RequireConstructor();
        return Schema.Select(state => table((TState)state)) ?? throw new RaftConfigurationException(
            $"{GetType().Name} selects a table that is not a member of its state; pass a function like state => state.Orders");
    }

    private TableIndex<TValue, TKey, TRow> AddIndex<TValue, TKey, TRow>(
        Func<TState, Table<TKey, TRow>> table, string name, Func<TableDefinition, IndexDefinition> create)
        where TKey : notnull
        where TRow : notnull
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        var handle = Select(table);
        var definition = handle.Definition;
        if (definition.Indexes.Exists(other => other.Name == name))
        {
            throw new RaftConfigurationException($"{definition.Name} has two indexes named '{name}'; rename one");
        }

        var index = Declare(() => create(definition));
        definition.Indexes.Add(index);
        return new TableIndex<TValue, TKey, TRow>(handle, index);
    }
}
