namespace Raft;

/// <summary>
/// The base class of a replicated service. Its constructor declares a handler for each command and query, like that of
/// Akka.NET's <c>ReceiveActor</c>. Snapshots, consistency checks, timers, watches and the outbox follow from that
/// (docs/guide/state-machines.md).
/// </summary>
/// <typeparam name="TState">The type of the whole state. It is stored as JSON (docs/guide/serialization.md).</typeparam>
/// <remarks>
/// Every server has its own instance, and applies the same commands in the same order. Handlers never run concurrently. They
/// must be deterministic, so take the time from their <see cref="CommandContext"/>, and reach the outside world through its
/// outbox.
/// <para>Only <see cref="State"/> is stored. A class with another field that can change is refused, unless that field is marked
/// <see cref="NonSerializedAttribute"/>.</para>
/// </remarks>
/// <example>
/// <code>
/// public sealed record Add(int Amount) : ICommand&lt;long&gt;;
///
/// public sealed class Counter : StateMachine&lt;long&gt;
/// {
///     public Counter() => Command&lt;Add, long&gt;(add => State += add.Amount);
/// }
/// </code>
/// </example>
public abstract class StateMachine<TState> : TypedStateMachine
    where TState : notnull
{
    private TState _state;

    /// <summary>Starts with a state from the parameterless constructor of <typeparamref name="TState"/>.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The state has no such constructor, or the class keeps data outside of its state.
    /// </exception>
    protected StateMachine()
        : this(CreateState())
    {
    }

    /// <summary>Starts with a given state.</summary>
    /// <param name="initial">The state before the first command. It must be equal on all servers, and not be shared.</param>
    /// <exception cref="RaftConfigurationException">The class keeps data outside of its state.</exception>
    protected StateMachine(TState initial) => _state = initial ?? throw new ArgumentNullException(nameof(initial));

    /// <summary>The replicated state. A command's handler may change or replace it; a query's handler may only read it.</summary>
    /// <exception cref="InvalidOperationException">
    /// It is used in the constructor. A restore replaces the state, so a reference that is kept from there would be stale.
    /// </exception>
    protected TState State
    {
        get => IsStarted ? _state : throw UsedTooEarly();
        set => _state = IsStarted ? value ?? throw new ArgumentNullException(nameof(value)) : throw UsedTooEarly();
    }

    internal override object BoxedState => _state;

    internal override ICanonicalSnapshot TakeStateSnapshot() => (ICanonicalSnapshot)JsonSnapshot.Of(_state);

    internal override IStateMachineRestore BeginStateRestore() => JsonSnapshot.Restore<TState>(state => _state = state);

    private static TState CreateState() => typeof(TState).IsValueType || typeof(TState).GetConstructor([]) is not null
        ? Activator.CreateInstance<TState>()
        : throw new RaftConfigurationException(
            $"the state {typeof(TState)} has no parameterless constructor; pass the initial state to the base constructor");

    private InvalidOperationException UsedTooEarly() => new(
        $"{GetType().Name} uses State outside of a handler. To start with another state, pass it to the base constructor.");
}
