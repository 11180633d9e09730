namespace ShardedBank;

/// <summary>A message that Cluster Sharding routes to an account.</summary>
public interface IToAccount
{
    string Account { get; }
}

// Commands. Each has an ID that makes it idempotent, so the sender can retry until it gets a response.
public sealed record Deposit(string Id, string Account, long Amount) : IToAccount;

public sealed record Transfer(string Id, string Account, string To, long Amount) : IToAccount;

public sealed record GetStatement(string Account) : IToAccount;

// Responses.
public sealed record Receipt(string Id, bool IsBooked);

public sealed record Statement(long Balance, int OpenTransfers);

// Events, and the snapshot.
public sealed record Deposited(string Id, long Amount);

public sealed record Withdrawn(string Id, string To, long Amount);

public sealed record Declined(string Id);

public sealed record Settled(string Id);

public sealed record SavedAccount(long Balance, Receipt[] Receipts, Withdrawn[] Open);
