namespace Raft;

/// <summary>Marks a command of a <see cref="StateMachine{TState}"/> that has no result.</summary>
/// <example><code>public sealed record Expire(int Seat) : ICommand;</code></example>
public interface ICommand;

/// <summary>Marks a command of a <see cref="StateMachine{TState}"/>, and declares the type of its result.</summary>
/// <typeparam name="TResult">The type of the result. Use an abstract record if a command has several outcomes.</typeparam>
/// <example><code>public sealed record Hold(int Seat, string Email) : ICommand&lt;HoldResult&gt;;</code></example>
public interface ICommand<TResult> : ICommand;

/// <summary>Marks a query of a <see cref="StateMachine{TState}"/>, and declares the type of its result.</summary>
/// <typeparam name="TResult">The type of the result.</typeparam>
/// <example><code>public sealed record GetBooking(int Seat) : IQuery&lt;Booking?&gt;;</code></example>
public interface IQuery<TResult>;
