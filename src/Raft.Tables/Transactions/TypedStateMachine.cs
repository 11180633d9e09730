using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Tables;
using Raft.Tables.Transactions;

namespace Raft;

/// <summary>
/// The part of a <see cref="TypedStateMachine{TState}"/> that does not depend on the state's type. Derive from that class.
/// </summary>
public abstract partial class TypedStateMachine : IMessageTypeSource
{
    private readonly bool _observesEpochs;

    private protected TypedStateMachine(Type stateType, object initial)
    {
        ClassRules.Require(GetType());
        Handlers = new HandlerTable(GetType());
        var tupleNames = ScalarSchemas.TupleNamesOf(GetType());
        Schema = Declare(() => new StateSchema(stateType, initial, () => Current, tupleNames));
        _observesEpochs = ((Action<Epoch>)OnEpochStarted).Method.DeclaringType != typeof(TypedStateMachine);
    }

    /// <summary>
    /// The types of the commands, queries and results that the handlers declare. The builder and the test kits list them
    /// themselves; pass them to <c>RaftSystem.Create</c> if the state machine has no parameterless constructor.
    /// </summary>
    public ImmutableArray<Type> MessageTypes => Handlers.Types;

    internal HandlerTable Handlers { get; }

    internal StateSchema Schema { get; }

    /// <summary>Handles a command, and returns its result to the client. Call this method in the constructor.</summary>
    /// <typeparam name="TCommand">The command's type. An abstract type covers the types that derive from it.</typeparam>
    /// <typeparam name="TResult">The result's type, as the command declares it.</typeparam>
    /// <param name="handler">
    /// Changes the state, on the leader only. If it throws, nothing is changed, and the client gets <see cref="CommandFailed"/>.
    /// The result may be part of the state, because it is copied.
    /// </param>
    /// <exception cref="RaftConfigurationException">Another handler already covers such commands.</exception>
    protected void Command<TCommand, TResult>(Func<TCommand, CommandContext, TResult> handler)
        where TCommand : IRaftCommand<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        RequireConstructor();
        Handlers.AddCommand(typeof(TCommand), typeof(TResult), (command, context) => handler((TCommand)command, context));
    }

    /// <inheritdoc cref="Command{TCommand, TResult}(Func{TCommand, CommandContext, TResult})"/>
    protected void Command<TCommand, TResult>(Func<TCommand, TResult> handler)
        where TCommand : IRaftCommand<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        Command<TCommand, TResult>((command, _) => handler(command));
    }

    /// <summary>Handles a command that has no result. Call this method in the constructor.</summary>
    /// <typeparam name="TCommand">The command's type. An abstract type covers the types that derive from it.</typeparam>
    /// <param name="handler">
    /// Changes the state, on the leader only. If it throws, nothing is changed, and the client gets <see cref="CommandFailed"/>.
    /// </param>
    /// <exception cref="RaftConfigurationException">
    /// The command declares a result, the handler is <c>async</c>, or another handler already covers such commands.
    /// </exception>
    protected void Command<TCommand>(Action<TCommand, CommandContext> handler)
        where TCommand : IRaftCommand
    {
        ClassRules.RequireVoidHandler(GetType(), typeof(TCommand), handler);
        RequireConstructor();
        Handlers.AddCommand(typeof(TCommand), result: null, (command, context) =>
        {
            handler((TCommand)command, context);
            return null;
        });
    }

    /// <inheritdoc cref="Command{TCommand}(Action{TCommand, CommandContext})"/>
    protected void Command<TCommand>(Action<TCommand> handler)
        where TCommand : IRaftCommand
    {
        ClassRules.RequireVoidHandler(GetType(), typeof(TCommand), handler);
        Command<TCommand>((command, _) => handler(command));
    }

    /// <summary>Handles a query. Call this method in the constructor.</summary>
    /// <typeparam name="TQuery">The query's type. An abstract type covers the types that derive from it.</typeparam>
    /// <typeparam name="TResult">The result's type, as the query declares it.</typeparam>
    /// <param name="handler">
    /// Reads the state, on any server. It gets copies of the rows, and cannot add or remove any. An exception fails only this
    /// query.
    /// </param>
    /// <exception cref="RaftConfigurationException">Another handler already covers such queries.</exception>
    /// <remarks>
    /// The library may abort a long query and start it again, so the handler may run twice for one request. A query that reads
    /// thousands of rows may fail once live objects fill more than 65% of the memory that .NET may use.
    /// </remarks>
    protected void Query<TQuery, TResult>(Func<TQuery, TResult> handler)
        where TQuery : IRaftQuery<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        RequireConstructor();
        Handlers.AddQuery(typeof(TQuery), typeof(TResult), query => handler((TQuery)query));
    }

    /// <summary>
    /// Reacts to the start of a new group, and to a restore or a forced recovery, which has rewound history. The leader runs it
    /// like a command's handler, and nothing else runs until it has succeeded. By default it does nothing.
    /// </summary>
    /// <param name="epoch">The new epoch. Advance your own counters with <see cref="Epoch.ContinueAfter"/>.</param>
    protected virtual void OnEpochStarted(Epoch epoch)
    {
    }

    /// <summary>
    /// Returns whether a command is still admitted when the disks are nearly full, usually because it removes data. By default
    /// none is. The leader calls this on another thread, so it must not read the state.
    /// </summary>
    /// <param name="command">The command.</param>
    protected virtual bool MayUseDiskReserve(IRaftCommand command) => false;

    private protected void RequireConstructor()
    {
        if (_current is not null)
        {
            throw new InvalidOperationException(
                $"{GetType().Name} declares a handler, an index or a migration after it has started; do that in "
                + "the constructor.");
        }
    }

    /// <summary>Runs a step that examines the application's types, and reports a failure as a mistake in this class.</summary>
    private protected T Declare<T>(Func<T> step)
    {
        try
        {
            return step();
        }
        catch (Exception cause) when (cause is not (OutOfMemoryException or RaftConfigurationException))
        {
            throw new RaftConfigurationException($"{GetType().Name} cannot store its state: {cause.Message}", cause);
        }
    }
}
