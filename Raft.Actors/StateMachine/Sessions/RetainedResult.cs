using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.StateMachine.Sessions;

/// <summary>The result of a session command, retained so that retries receive it.</summary>
/// <param name="Index">The index of the entry at which the command was applied.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Result">The state machine's result; null if it was too large to retain or could not be encoded.</param>
internal sealed record RetainedResult(long Index, long Term, EncodedPayload? Result)
{
    /// <summary>
    /// Whether the command was skipped and never applied. Term 0 marks this, because no entry has that term.
    /// </summary>
    public bool IsSkipped => Term == 0;

    /// <summary>The response in place of the result, if the command's transaction has failed.</summary>
    public CommandFailed? Failure { get; init; }

    public int Size => Result?.Length ?? Failure?.Size ?? 0;

    public static RetainedResult OfSkipped(long index) => new(index, 0, null);

    /// <summary>Drops what may hold the application's data. An exception's message often quotes a key.</summary>
    public RetainedResult Erase() =>
        this with { Result = null, Failure = Failure is null ? null : new CommandFailed(Failure.ExceptionType, Reason: "") };

    public void Write(ref WireWriter writer)
    {
        writer.Index(Index);
        writer.Index(Term);
        writer.Bool(Result.HasValue);
        if (Result is { } result)
        {
            writer.Payload(result);
        }

        LinkFormat.Write(ref writer, Failure);
    }

    public static RetainedResult Read(ref WireReader reader) =>
        new(reader.Index(), reader.Index(), reader.Bool() ? reader.Payload() : null)
        {
            Failure = LinkFormat.ReadFailure(ref reader),
        };
}
