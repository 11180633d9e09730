namespace Ledger;

// Each record here must be listed in raft.types, in ledger.conf.

/// <summary>A command, which changes the balances. Its result is <see cref="Accepted"/> or <see cref="Refused"/>.</summary>
public interface ILedgerCommand;

public sealed record Deposit(string Account, decimal Amount) : ILedgerCommand;

public sealed record Transfer(string From, string To, decimal Amount) : ILedgerCommand;

/// <summary>The command was carried out. The balance is that of the deposit's account, or of the transfer's source.</summary>
public sealed record Accepted(decimal Balance);

/// <summary>The command changed nothing.</summary>
public sealed record Refused(string Reason);

/// <summary>A query. Its result is the account's balance, as a <see cref="decimal"/>.</summary>
public sealed record GetBalance(string Account);
