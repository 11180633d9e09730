using System.Collections.Immutable;
using Raft;

namespace Ledger;

/// <summary>
/// The balances of all accounts. This is what hashicorp/raft calls the FSM: every server applies every committed command, in
/// the order of the log, and so arrives at the same state.
/// </summary>
public sealed class Accounts : IStateMachine
{
    private const decimal MaxAmount = 1_000_000;

    // Immutable, so that a snapshot can be written while commands go on. Sorted, so that equal states give equal snapshots.
    private ImmutableSortedDictionary<string, decimal> _balances = Empty;

    private static ImmutableSortedDictionary<string, decimal> Empty =>
        ImmutableSortedDictionary.Create<string, decimal>(StringComparer.Ordinal);

    // An exception would recur on every server, and stop the group. So a bad command gets a result too.
    public object? Apply(in Command command) => command.Value switch
    {
        Deposit { Account: not null, Amount: > 0 and <= MaxAmount } deposit => Apply(deposit),
        Transfer { From: not null, To: not null, Amount: > 0 and <= MaxAmount } transfer => Apply(transfer),
        _ => new Refused("expected a deposit or a transfer, with its accounts, of more than 0 and at most a million"),
    };

    public object? Query(object query) => BalanceOf(((GetBalance)query).Account);

    public IStateMachineSnapshot TakeSnapshot()
    {
        var balances = _balances;
        return StreamSnapshot.Canonical(stream => Write(balances, new BinaryWriter(stream)), "ledger/1");
    }

    public IStateMachineRestore BeginRestore() =>
        StreamRestore.Of(stream => Read(new BinaryReader(stream)), balances => _balances = balances);

    private static void Write(ImmutableSortedDictionary<string, decimal> balances, BinaryWriter writer)
    {
        writer.Write(balances.Count);
        foreach (var (account, balance) in balances)
        {
            writer.Write(account);
            writer.Write(balance);
        }
    }

    private static ImmutableSortedDictionary<string, decimal> Read(BinaryReader reader)
    {
        var balances = Empty;
        for (var left = reader.ReadInt32(); left > 0; left--)
        {
            balances = balances.Add(reader.ReadString(), reader.ReadDecimal());
        }

        return balances;
    }

    private Accepted Apply(Deposit deposit)
    {
        Add(deposit.Account, deposit.Amount);
        return new Accepted(BalanceOf(deposit.Account));
    }

    private object Apply(Transfer transfer)
    {
        if (BalanceOf(transfer.From) < transfer.Amount)
        {
            return new Refused("insufficient funds");
        }

        Add(transfer.From, -transfer.Amount);
        Add(transfer.To, transfer.Amount);
        return new Accepted(BalanceOf(transfer.From));
    }

    private void Add(string account, decimal amount) => _balances = _balances.SetItem(account, BalanceOf(account) + amount);

    private decimal BalanceOf(string account) => _balances.GetValueOrDefault(account);
}
