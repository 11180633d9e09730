using Raft;

namespace Samples.Ledger;

/// <summary>The replicated state: the account balances, and the receipts of processed commands.</summary>
public sealed class Book : IStateMachine
{
    private SortedDictionary<string, long> _accounts = new(StringComparer.Ordinal);
    private SortedDictionary<string, Receipt> _receipts = new(StringComparer.Ordinal);

    public object? Apply(in Command command) => command.Value switch
    {
        Deposit deposit => Once(deposit.Id, () => deposit.Cents <= 0
            ? Refuse(deposit.Account, "the amount is not above 0")
            : Add(deposit.Account, deposit.Cents)),
        Transfer transfer => Once(transfer.Id, () =>
        {
            if (transfer.Cents <= 0)
            {
                return Refuse(transfer.From, "the amount is not above 0");
            }

            if (Balance(transfer.From) < transfer.Cents)
            {
                return Refuse(transfer.From, "no cover");
            }

            Add(transfer.To, transfer.Cents);
            return Add(transfer.From, -transfer.Cents);
        }),
        _ => new Receipt(0, "unknown command"),
    };

    public object? Query(object query) => query switch
    {
        BalanceOf balance => Balance(balance.Account),
        Total => _accounts.Values.Sum(),
        _ => null,
    };

    // The state is serialized immediately, so later commands cannot change the snapshot. A large state should be streamed in
    // blocks instead.
    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(new Saved(_accounts, _receipts));

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Saved>(saved =>
    {
        _accounts = new(saved.Accounts.ToDictionary(), StringComparer.Ordinal);
        _receipts = new(saved.Receipts.ToDictionary(), StringComparer.Ordinal);
    });

    /// <summary>
    /// Makes commands idempotent. A caller that got no response retries the command, possibly on another server or after its
    /// own restart, so the ledger records which IDs it has processed. (A real ledger would use
    /// <see cref="Command.Timestamp"/> to drop receipts older than a week.)
    /// </summary>
    private Receipt Once(string id, Func<Receipt> book)
    {
        if (!_receipts.TryGetValue(id, out var receipt))
        {
            receipt = book();
            _receipts.Add(id, receipt);
        }

        return receipt;
    }

    private long Balance(string account) => _accounts.GetValueOrDefault(account);

    private Receipt Add(string account, long cents) => new(_accounts[account] = Balance(account) + cents);

    private Receipt Refuse(string account, string why) => new(Balance(account), why);

    private sealed record Saved(IReadOnlyDictionary<string, long> Accounts, IReadOnlyDictionary<string, Receipt> Receipts);
}
