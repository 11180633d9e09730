namespace Raft;

/// <summary>Marks a command of a <c>TypedStateMachine</c> that has no result.</summary>
/// <example><code>public sealed record Expire(int Seat) : IRaftCommand;</code></example>
public interface IRaftCommand;

/// <summary>Marks a command of a <c>TypedStateMachine</c>, and declares the type of its result.</summary>
/// <typeparam name="TResult">The type of the result. Use an abstract record if a command has several outcomes.</typeparam>
/// <example><code>public sealed record Hold(int Seat, string Email) : IRaftCommand&lt;HoldResult&gt;;</code></example>
public interface IRaftCommand<TResult> : IRaftCommand;

/// <summary>Marks a query of a <c>TypedStateMachine</c>, and declares the type of its result.</summary>
/// <typeparam name="TResult">The type of the result.</typeparam>
/// <example><code>public sealed record GetBooking(int Seat) : IRaftQuery&lt;Booking?&gt;;</code></example>
public interface IRaftQuery<TResult>;
