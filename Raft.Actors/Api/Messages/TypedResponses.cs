namespace Raft;

/// <summary>The successful response to <c>TellApply</c>, with the result in the type that the command declares.</summary>
/// <typeparam name="TResult">The result's type; <see cref="Akka.Done"/> for a command without a result.</typeparam>
/// <param name="Command">The command that was applied.</param>
/// <param name="Result">The result of its handler.</param>
public sealed record Applied<TResult>(object Command, TResult Result) : INoSerializationVerificationNeeded;

/// <summary>The successful response to <c>TellRead</c>, with the result in the type that the query declares.</summary>
/// <typeparam name="TResult">The result's type.</typeparam>
/// <param name="Query">The query.</param>
/// <param name="Result">The result of its handler.</param>
/// <param name="Revision">The revision of the state that was read. To watch the later changes, start at the next one.</param>
public sealed record ReadResult<TResult>(object Query, TResult Result, long Revision) : INoSerializationVerificationNeeded;

/// <summary>The response to a <c>TellApply</c> or <c>TellRead</c> that has failed.</summary>
/// <param name="Request">The command or the query.</param>
/// <param name="Failure">The cause. Its <see cref="RaftFailure.Outcome"/> tells whether a command may have been applied.</param>
public sealed record RequestFailed(object Request, RaftFailure Failure) : INoSerializationVerificationNeeded;
