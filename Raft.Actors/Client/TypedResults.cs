using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.Client;

/// <summary>Converts results to the types that their caller has declared.</summary>
internal static class TypedResults
{
    /// <exception cref="RaftRequestException">The result has another type.</exception>
    public static T Cast<T>(object? result, RaftOutcome outcome) => TypedPayloads.AsDeclared(result, typeof(T)) switch
    {
        T expected => expected,
        null when default(T) is null => default!,
        _ => throw new RaftRequestException(new WrongResultType(typeof(T).ToString(), result?.GetType().ToString(), outcome)),
    };
}
