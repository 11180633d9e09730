using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Outbox;
using Raft.Actors.StateMachine.Typed;
using Raft.Settings;

namespace Raft;

/// <summary>
/// The part of a <see cref="StateMachine{TState}"/> that does not depend on the state's type. Derive from that class.
/// </summary>
public abstract class TypedStateMachine
    : IStateMachine, IVersionedStateMachine, IRestoreObserver, IDiskReserveRule, IOperatorRule, ICommandFilter, ITypedSource
{
    private ChangeFeed? _feed;
    private long _maxPublishedBytes;
    private QueryVerifier? _queryVerifier;

    private protected TypedStateMachine()
    {
        ClassRules.Require(GetType());
        Handlers = new HandlerTable(GetType());
    }

    /// <summary>
    /// The types of the commands, queries and results that the handlers declare. The builder and the test kits list them
    /// themselves; pass them to <c>RaftSystem.Create</c> if the state machine has no parameterless constructor.
    /// </summary>
    public ImmutableArray<Type> MessageTypes => Handlers.Types;

    /// <summary>
    /// The highest <see cref="CommandContext.Version"/> that this release supports; 0 by default. Increment it in a release that
    /// changes what a command means, and keep the old behavior for lower versions. The group's version rises once all servers
    /// support it (<see cref="IVersionedStateMachine"/>).
    /// </summary>
    public virtual int SupportedVersion => 0;

    ITimerQueue ITypedSource.Timers => Timers;

    IOutboxQueue ITypedSource.Outbox => Outbox;

    ICommandFilter ITypedSource.Filter => this;

    internal HandlerTable Handlers { get; }

    internal TimerTable Timers { get; private set; } = new();

    internal OutboxTable Outbox { get; private set; } = new();

    /// <summary>The state, for the test kit.</summary>
    internal abstract object BoxedState { get; }

    /// <summary>Whether the library has called this instance, so that its constructor has returned.</summary>
    private protected bool IsStarted { get; private set; }

    object? IStateMachine.Apply(in Command command)
    {
        IsStarted = true;
        if (command.Value is { } value)
        {
            return Run(value, command);
        }

        if (EffectFormat.ReadRemoval(command.Bytes) is { } ids)
        {
            return ids.Count(id => Outbox.Remove(id with { Slot = 0 }));
        }

        var timerId = EffectFormat.ReadFireTimer(command.Bytes)
            ?? throw new PayloadException(Handlers.DescribeMissing("command", command.Bytes));
        if (Timers.TakeIfDue(timerId, command.LogTime, command.Timestamp - command.LogTime) is { } timer)
        {
            Run(Handlers.DecodeTimerCommand(timer), command);
        }

        return null;
    }

    object? IStateMachine.Query(object query)
    {
        IsStarted = true;
        if (EffectFormat.IsListQuery(query))
        {
            return EffectFormat.WriteList(Outbox);
        }

        var handler = Handlers.FindQuery(query) ?? throw new InvalidOperationException(Handlers.DescribeMissing("query", query));
        return _queryVerifier is null ? handler(query) : _queryVerifier.Run(this, handler, query);
    }

    IStateMachineSnapshot IStateMachine.TakeSnapshot() =>
        new TypedSnapshot(TakeStateSnapshot(), Timers.ToArray(), Outbox.ToArray());

    IStateMachineRestore IStateMachine.BeginRestore() =>
        new TypedSnapshot.Reader(BeginStateRestore(), Handlers, (timers, outbox) =>
        {
            Timers = timers;
            Outbox = outbox;
        });

    void IRestoreObserver.OnEpochStarted(Epoch epoch)
    {
        IsStarted = true;
        OnEpochStarted(epoch);
    }

    bool IDiskReserveRule.MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        command is not ICommand typed || MayUseDiskReserve(typed);

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions) =>
        EffectFormat.IsCommand(command);

    string? ICommandFilter.GetRejection(object command, ReadOnlySpan<byte> extensions)
    {
        var isKnown = command is ReadOnlyMemory<byte> bytes
            ? EffectFormat.IsCommand(bytes.Span)
            : Handlers.FindCommand(command) is not null;
        return isKnown ? null : Handlers.DescribeMissing("command", command);
    }

    /// <summary>Connects a typed state machine to the feed of its server or slot. Other state machines are left alone.</summary>
    /// <param name="machine">A new state machine.</param>
    /// <param name="feed">The feed; null if the group cannot be watched.</param>
    /// <param name="settings">The group's settings.</param>
    internal static IStateMachine Attach(IStateMachine machine, ChangeFeed? feed, RaftSettings settings)
    {
        if (machine is TypedStateMachine typed)
        {
            typed._feed = feed;

            // A response is known to have room for as much as a command.
            typed._maxPublishedBytes = settings.Admission.MaxCommandBytes;
            if (settings.Snapshots.Verify == StateVerification.Always)
            {
                typed.VerifyQueries();
            }
        }

        return machine;
    }

    /// <summary>Lets a query that changes the state fail from now on.</summary>
    internal void VerifyQueries() => _queryVerifier = new QueryVerifier();

    internal abstract ICanonicalSnapshot TakeStateSnapshot();

    internal abstract IStateMachineRestore BeginStateRestore();

    /// <summary>Refuses a state machine whose initial state cannot be stored, before it has accepted a command.</summary>
    /// <exception cref="RaftConfigurationException">The state cannot be serialized.</exception>
    internal TypedStateMachine Validate()
    {
        try
        {
            using var snapshot = TakeStateSnapshot();
            _ = snapshot.Blocks().Count();
            return this;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            throw new RaftConfigurationException($"{GetType().Name} cannot store its state: {cause.Message}", cause);
        }
    }

    /// <summary>Handles a command, and returns its result to the client. Call this method in the constructor.</summary>
    /// <typeparam name="TCommand">The command's type. An abstract type covers the types that derive from it.</typeparam>
    /// <typeparam name="TResult">The result's type, as the command declares it.</typeparam>
    /// <param name="handler">
    /// Changes the state. It must be deterministic, and must return a refusal as a result: an exception stops the group at this
    /// command. The result may be part of the state, because it is copied.
    /// </param>
    /// <exception cref="RaftConfigurationException">Another handler already covers such commands.</exception>
    protected void Command<TCommand, TResult>(Func<TCommand, CommandContext, TResult> handler)
        where TCommand : ICommand<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        NewHandlers.AddCommand(typeof(TCommand), typeof(TResult), (command, context) => handler((TCommand)command, context));
    }

    /// <inheritdoc cref="Command{TCommand, TResult}(Func{TCommand, CommandContext, TResult})"/>
    protected void Command<TCommand, TResult>(Func<TCommand, TResult> handler)
        where TCommand : ICommand<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        Command<TCommand, TResult>((command, _) => handler(command));
    }

    /// <summary>Handles a command that has no result. Call this method in the constructor.</summary>
    /// <typeparam name="TCommand">The command's type. An abstract type covers the types that derive from it.</typeparam>
    /// <param name="handler">
    /// Changes the state. It must be deterministic, and an exception stops the group at this command.
    /// </param>
    /// <exception cref="RaftConfigurationException">
    /// The command declares a result, the handler is <c>async</c>, or another handler already covers such commands.
    /// </exception>
    protected void Command<TCommand>(Action<TCommand, CommandContext> handler)
        where TCommand : ICommand
    {
        ClassRules.RequireVoidHandler(GetType(), typeof(TCommand), handler);
        NewHandlers.AddCommand(typeof(TCommand), result: null, (command, context) =>
        {
            handler((TCommand)command, context);
            return null;
        });
    }

    /// <inheritdoc cref="Command{TCommand}(Action{TCommand, CommandContext})"/>
    protected void Command<TCommand>(Action<TCommand> handler)
        where TCommand : ICommand
    {
        ClassRules.RequireVoidHandler(GetType(), typeof(TCommand), handler);
        Command<TCommand>((command, _) => handler(command));
    }

    /// <summary>Handles a query. Call this method in the constructor.</summary>
    /// <typeparam name="TQuery">The query's type. An abstract type covers the types that derive from it.</typeparam>
    /// <typeparam name="TResult">The result's type, as the query declares it.</typeparam>
    /// <param name="handler">
    /// Reads the state, and must not change it; in development and tests, a change is undone and fails the query. An exception
    /// fails only this query. The result may be part of the state, because it is copied.
    /// </param>
    /// <exception cref="RaftConfigurationException">Another handler already covers such queries.</exception>
    protected void Query<TQuery, TResult>(Func<TQuery, TResult> handler)
        where TQuery : IQuery<TResult>
    {
        ArgumentNullException.ThrowIfNull(handler);
        NewHandlers.AddQuery(typeof(TQuery), typeof(TResult), query => handler((TQuery)query));
    }

    /// <summary>
    /// Reacts to the start of a new group, and to a restore or a forced recovery, which has rewound history. Like a handler, it
    /// may change the state deterministically. By default it does nothing.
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
    protected virtual bool MayUseDiskReserve(ICommand command) => false;

    private HandlerTable NewHandlers => IsStarted
        ? throw new InvalidOperationException($"{GetType().Name} adds a handler after it has started; add it in the constructor.")
        : Handlers;

    private object? Run(object value, in Command command)
    {
        // Another release has admitted this command. Ignoring it would let the replicas diverge.
        var handler = Handlers.FindCommand(value) ?? throw new PayloadException(Handlers.DescribeMissing("command", value));
        var context = new CommandContext(this, command);
        var result = handler(value, context);
        if (context.HasSent)
        {
            Outbox.NoteSender(value.GetType());
        }

        Publish(context.End(), command.Revision);
        return result;
    }

    private void Publish(List<KeyChange>? published, long revision)
    {
        var changes = CollectionsMarshal.AsSpan(published);
        var bytes = 0L;
        foreach (var change in changes)
        {
            bytes += change.Size;
        }

        if (bytes > _maxPublishedBytes)
        {
            // No response could carry these changes, so the watchers are told to read the state anew.
            _feed?.Restored(revision);
        }
        else
        {
            _feed?.AppliedTogether(revision, changes);
        }
    }
}
