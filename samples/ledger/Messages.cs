namespace Samples.Ledger;

/// <summary>A command that deposits money into an account.</summary>
/// <param name="Id">
/// An idempotency key chosen by the caller. A deposit that is retried with the same ID is booked once.
/// </param>
/// <param name="Account">The account to credit.</param>
/// <param name="Cents">The amount, greater than 0.</param>
public sealed record Deposit(string Id, string Account, long Cents);

/// <summary>A command that transfers money between two accounts.</summary>
/// <param name="Id">An idempotency key, like <see cref="Deposit.Id"/>.</param>
/// <param name="From">The account to debit.</param>
/// <param name="To">The account to credit.</param>
/// <param name="Cents">The amount, greater than 0.</param>
public sealed record Transfer(string Id, string From, string To, long Cents);

/// <summary>The result of a command.</summary>
/// <param name="Balance">
/// The resulting balance of the debited account for a transfer, or of the credited account for a deposit.
/// </param>
/// <param name="Refusal">The reason why the command was refused, or null if it was booked.</param>
public sealed record Receipt(long Balance, string? Refusal = null);

/// <summary>A query for the balance of an account, in cents.</summary>
public sealed record BalanceOf(string Account);

/// <summary>A query for the total balance of all accounts, in cents.</summary>
public sealed record Total;
