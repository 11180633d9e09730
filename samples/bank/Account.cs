using Akka.Persistence;

namespace ShardedBank;

/// <summary>
/// An ordinary persistent actor with no dependency on Raft. A transfer withdraws the money from this account, then retries a
/// deposit to the other account until its receipt arrives. Accounts are remembered entities, so open transfers resume after a
/// crash.
/// </summary>
public sealed class Account : ReceivePersistentActor, IWithTimers
{
    private const int EventsPerSnapshot = 10;

    private readonly IActorRef _accounts;

    // A real bank would expire old receipts.
    private Dictionary<string, Receipt> _receipts = [];
    private Dictionary<string, Withdrawn> _open = [];
    private long _balance;

    public Account(string name, IActorRef accounts)
    {
        PersistenceId = $"account-{name}";
        _accounts = accounts;

        Recover<SnapshotOffer>(offer => Restore((SavedAccount)offer.Snapshot));
        Recover<RecoveryCompleted>(_ => SendOpen());
        RecoverAny(Apply);

        Command<Deposit>(deposit => Book(deposit.Id, new Deposited(deposit.Id, deposit.Amount)));
        Command<Transfer>(transfer => Book(
            transfer.Id,
            transfer.Amount <= _balance ? new Withdrawn(transfer.Id, transfer.To, transfer.Amount) : new Declined(transfer.Id)));
        Command<Receipt>(Settle);
        Command<GetStatement>(_ => Sender.Tell(new Statement(_balance, _open.Count)));
        Command<SendAgain>(_ => SendOpen());
        Command<SaveSnapshotSuccess>(saved => DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1)));
        Command<DeleteSnapshotsSuccess>(static _ => { });
    }

    public override string PersistenceId { get; }

    public ITimerScheduler Timers { get; set; } = null!;

    private void Book(string id, object booking)
    {
        if (_receipts.TryGetValue(id, out var receipt))
        {
            Sender.Tell(receipt);
            return;
        }

        Persist(booking, stored =>
        {
            OnStored(stored);
            Sender.Tell(_receipts[id]);
            SendOpen();
        });
    }

    private void Settle(Receipt receipt)
    {
        if (_open.ContainsKey(receipt.Id))
        {
            Persist(new Settled(receipt.Id), OnStored);
        }
    }

    private void SendOpen()
    {
        foreach (var open in _open.Values)
        {
            _accounts.Tell(new Deposit(open.Id, open.To, open.Amount));
        }

        if (_open.Count > 0)
        {
            Timers.StartSingleTimer(nameof(SendAgain), new SendAgain(), TimeSpan.FromSeconds(2));
        }
    }

    private void OnStored(object stored)
    {
        Apply(stored);
        if (LastSequenceNr % EventsPerSnapshot == 0)
        {
            SaveSnapshot(new SavedAccount(_balance, [.. _receipts.Values], [.. _open.Values]));
        }
    }

    private void Apply(object stored)
    {
        switch (stored)
        {
            case Deposited deposited:
                _balance += deposited.Amount;
                _receipts[deposited.Id] = new Receipt(deposited.Id, IsBooked: true);
                break;
            case Withdrawn withdrawn:
                _balance -= withdrawn.Amount;
                _receipts[withdrawn.Id] = new Receipt(withdrawn.Id, IsBooked: true);
                _open[withdrawn.Id] = withdrawn;
                break;
            case Declined declined:
                _receipts[declined.Id] = new Receipt(declined.Id, IsBooked: false);
                break;
            case Settled settled:
                _open.Remove(settled.Id);
                break;
        }
    }

    private void Restore(SavedAccount saved)
    {
        _balance = saved.Balance;
        _receipts = saved.Receipts.ToDictionary(static receipt => receipt.Id);
        _open = saved.Open.ToDictionary(static open => open.Id);
    }

    private sealed record SendAgain;
}
