namespace Raft.Messages;

/// <summary>
/// Identifies a command within a client session, so that it is applied only once however often it is sent (dissertation 6.3).
/// Every retry of a command, to any server, must use the same session id and sequence number.
/// </summary>
/// <param name="SessionId">The session id from <see cref="SessionRegistered"/>; greater than zero.</param>
/// <param name="Sequence">
/// The command's sequence number in the session, starting at 1. Numbers may have gaps. Without a
/// <see cref="PreviousSequence"/>, commands are applied in the order in which they arrive.
/// </param>
/// <param name="LowestPendingSequence">
/// The lowest sequence number whose result the client still awaits, from 1 to <paramref name="Sequence"/>. The group discards
/// the results below it, and never applies a command below it afterwards.
/// </param>
public sealed record CommandSession(long SessionId, long Sequence, long LowestPendingSequence)
{
    /// <summary>
    /// Orders the session's commands: the highest sequence number below <see cref="Sequence"/> whose result the client still
    /// awaits, or 0 if there is none. The command is refused with <see cref="CommandOutOfOrder"/> while that command has not
    /// been applied, and after one with a higher number has been. Null, the default, allows any order.
    /// </summary>
    public long? PreviousSequence { get; init; }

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

            if (PreviousSequence < 0 || PreviousSequence >= Sequence)
            {
                return $"the previous sequence number {PreviousSequence} is not between 0 and {Sequence - 1}";
            }

            return null;
        }
    }
}
