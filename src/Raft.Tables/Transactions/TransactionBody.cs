using System.Diagnostics;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Tables;

namespace Raft.Tables.Transactions;

/// <summary>A transaction that has begun, with the state machine and the input for which it runs.</summary>
internal sealed record OpenTransaction(TypedStateMachine Machine, TransactionInput Input, Transaction Transaction);

/// <summary>How the limits and the watchers treat a transaction's writes.</summary>
internal enum WriteKind
{
    /// <summary>The application's data has changed.</summary>
    Data,

    /// <summary>The rows read as they did before.</summary>
    Backfill,

    /// <summary>It is stored whatever the quota, or nothing could be delivered, parked or paused once that is used up.</summary>
    Bookkeeping,

    /// <summary>The writes are checked like data, and then discarded.</summary>
    DryRun,
}

/// <summary>The work of a <see cref="CommandRun"/> within its transaction. Each kind of command has a subclass.</summary>
internal abstract class TransactionBody(OpenTransaction open, string? name)
{
    /// <summary>The type of the command, or of the timer's command.</summary>
    public string Name { get; } = Truncate(name, TransactionFormat.MaxNameLength);

    /// <summary>The context of the application's handler; null if none runs.</summary>
    public CommandContext? Context { get; protected init; }

    public virtual WriteKind Kind => WriteKind.Data;

    protected TypedStateMachine Machine => open.Machine;

    protected TransactionInput Input => open.Input;

    protected Transaction Transaction => open.Transaction;

    public virtual Activity? StartSpan() => Traces.Continue("raft.handle", Input.TraceParent, isLinked: false);

    /// <summary>Changes the rows, and returns the result for the client.</summary>
    public abstract object? Run();

    public EncodedPayload EncodeResult(object? result)
    {
        try
        {
            return Input.Codec.EncodeResult(result).Payload;
        }
        catch (PayloadException cause)
        {
            throw new NotSupportedException($"the result cannot be returned: {cause.Message}", cause);
        }
    }

    /// <summary>Returns the outcome once those changes are discarded.</summary>
    /// <param name="cause">The reason.</param>
    /// <param name="wasRun">False if other handlers have prevented this one.</param>
    public virtual Evaluation Fail(Exception cause, bool wasRun) => cause is CommandRefusedException refused
        ? new RefusedEvaluation(refused.Refusal)
        : new FailedEvaluation(Name, cause) { Failure = Describe(cause), Timestamp = Input.Timestamp };

    protected static CommandFailed Describe(Exception cause)
    {
        cause = ExceptionDetails.Unwrap(cause);
        var type = (cause as CommandRefusedException)?.Refusal.GetType() ?? cause.GetType();
        return new CommandFailed(
            Truncate(type.ToString(), TransactionFormat.MaxNameLength),
            Truncate(cause.Message, TransactionFormat.MaxReasonLength))
        {
            Details = ExceptionDetails.Serialize(cause),
        };
    }

    protected object? RunHandler(object command)
    {
        var handler = Machine.Handlers.FindCommand(command)
            ?? throw new NotSupportedException(Machine.Handlers.DescribeMissing("command", command));
        Machine.RunDueEpoch(Transaction, Input);
        return handler(command, Context!);
    }

    private static string Truncate(string? text, int length) => text?.Length > length ? $"{text[..(length - 1)]}…" : text ?? "";
}
