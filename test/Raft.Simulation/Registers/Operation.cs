using System.Globalization;

namespace Raft.Simulation.Registers;

/// <summary>An operation in a client history.</summary>
internal sealed class Operation(long id, int client, OperationKind kind, int key, long value, long expected, long start)
{
    /// <summary>The operation's unique ID, which by default is also the value that it writes.</summary>
    public long Id => id;

    public int Client => client;

    public OperationKind Kind => kind;

    public int Key => key;

    public long Value => value;

    public long Expected => expected;

    /// <summary>The logical time of the call: its position in the total order of all client events.</summary>
    public long Start => start;

    /// <summary>The logical time of the return, or <c>long.MaxValue</c> if the outcome is unknown.</summary>
    public long End { get; private set; } = long.MaxValue;

    /// <summary>The register's value immediately before the operation. It is unknown for a restore.</summary>
    public long Result { get; private set; }

    public OperationOutcome Outcome { get; private set; } = OperationOutcome.Unknown;

    public bool Writes => kind is OperationKind.Write or OperationKind.CompareAndSet or OperationKind.Restore;

    public void Done(long end, long result)
    {
        End = end;
        Result = result;
        Outcome = OperationOutcome.Done;
    }

    public void NotDone(long end)
    {
        End = end;
        Outcome = OperationOutcome.NotDone;
    }

    /// <summary>
    /// Applies the operation to a register value, and returns whether the operation's result is consistent with that value.
    /// </summary>
    public bool TryApply(long register, out long after)
    {
        after = kind is OperationKind.Write or OperationKind.Restore
            || (kind == OperationKind.CompareAndSet && register == expected)
            ? value
            : register;
        return Outcome != OperationOutcome.Done || kind == OperationKind.Restore || Result == register;
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{kind} {id} of client {client} on key "
            + $"{key}{(kind == OperationKind.CompareAndSet ? $" expecting {expected}" : string.Empty)} called at {start}, "
            + $"{(Outcome == OperationOutcome.Done ? $"returned at {End} with {Result}" : Outcome.ToString())}");
}

/// <summary>The outcome of an operation, as known to its client.</summary>
internal enum OperationOutcome
{
    /// <summary>The operation may have taken effect, may take effect later, or may never.</summary>
    Unknown,

    Done,

    /// <summary>The operation has not taken effect and never will.</summary>
    NotDone,
}
