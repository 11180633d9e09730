namespace Raft.Messages;

/// <summary>
/// Identifies a command within a client session, so that it is applied only once however often it is sent (dissertation 6.3).
/// Every retry of a command, to any server, must use the same session id and sequence number.
/// </summary>
/// <param name="SessionId">The session id from <see cref="SessionRegistered"/>; greater than zero.</param>
/// <param name="Sequence">
/// The command's sequence number in the session, starting at 1. Numbers may have gaps and arrive in any order.
/// </param>
/// <param name="LowestPendingSequence">
/// The lowest sequence number whose result the client still awaits, from 1 to <paramref name="Sequence"/>. The group discards
/// the results below it, and never applies a command below it afterwards.
/// </param>
public sealed record CommandSession(long SessionId, long Sequence, long LowestPendingSequence)
{
    /// <summary>The reason why the numbers are invalid; null if they are valid.</summary>
    internal string? ValidationError
    {
        get
        {
            if (SessionId <= 0)
            {
                return $"{SessionId} is not a valid session id";
            }

            if (Sequence <= 0)
            {
                return $"the sequence number {Sequence} is not positive";
            }

            if (LowestPendingSequence <= 0 || LowestPendingSequence > Sequence)
            {
                return $"the lowest pending sequence number {LowestPendingSequence} is not between 1 and {Sequence}";
            }

            return null;
        }
    }
}
