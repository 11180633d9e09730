using System.Text.Json;

namespace Raft.Tests.TestKit;

public sealed record Deposit(string Account, long Amount);

public sealed record Transfer(string From, string To, long Amount);

/// <summary>A correct state machine, typical of what users write.</summary>
public class Ledger : IStateMachine
{
    private static readonly string[] Names = ["ann", "bob", "eve"];

    private SortedDictionary<string, long> _balances = [];

    protected long Transfers { get; set; }

    /// <summary>Generates a random command.</summary>
    public static object DrawCommand(Random random) => random.Next(2) == 0
        ? new Deposit(Names[random.Next(3)], 1 + random.Next(100))
        : new Transfer(Names[random.Next(3)], Names[random.Next(3)], 1 + random.Next(100));

    public virtual object? Apply(in Command command) => command.Value switch
    {
        Deposit deposit => Add(deposit.Account, deposit.Amount),
        Transfer transfer => Move(transfer),
        _ => "refused: unknown command",
    };

    public object? Query(object query) => query is "transfers" ? Transfers : _balances.GetValueOrDefault((string)query);

    public virtual IStateMachineSnapshot TakeSnapshot() =>
        new StreamSnapshot(stream => JsonSerializer.Serialize(stream, new State(_balances, Transfers)));

    public IStateMachineRestore BeginRestore() => new StreamRestore(stream =>
    {
        var state = JsonSerializer.Deserialize<State>(stream)!;
        return () => (_balances, Transfers) = (state.Balances, state.Transfers);
    });

    protected long Add(string account, long amount) => _balances[account] = _balances.GetValueOrDefault(account) + amount;

    private object Move(Transfer transfer)
    {
        if (_balances.GetValueOrDefault(transfer.From) < transfer.Amount)
        {
            return "refused: no cover";
        }

        Add(transfer.From, -transfer.Amount);
        Transfers++;
        return Add(transfer.To, transfer.Amount);
    }

    protected sealed record State(SortedDictionary<string, long> Balances, long Transfers);
}

/// <summary>A nondeterministic ledger that returns the wall-clock time.</summary>
public sealed class ClockLedger : Ledger
{
    public override object? Apply(in Command command)
    {
        base.Apply(in command);
        return DateTime.UtcNow;
    }
}

/// <summary>A faulty ledger whose snapshot omits the number of transfers.</summary>
public sealed class ForgetfulLedger : Ledger
{
    public override IStateMachineSnapshot TakeSnapshot()
    {
        var transfers = Transfers;
        Transfers = 0;
        var snapshot = base.TakeSnapshot();
        Transfers = transfers;
        return snapshot;
    }
}
