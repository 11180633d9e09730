using System.Data;
using System.Text.Json;
using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;
using Raft.TestKit.Transactions;

namespace Raft.Simulation.Product;

/// <summary>
/// Judges the transactions of a <see cref="TypedService"/> as replicas apply or reject them. Besides serial execution, it checks
/// the chain and the causes of rejections, because those rules of the protocol cover for each other's bugs.
/// </summary>
internal sealed class TransactionRules(TypedService service)
{
    // Far more than the clients, timers and outbox have in flight at once.
    private const int MaxRejectionsInARow = 100;

    private static readonly string[] InjectedFailures = [nameof(ArithmeticException), nameof(ConstraintException)];

    private static readonly byte[] FolderPrefix = RowKeys.TablePrefix(TypedService.FolderTable);

    private readonly SerialExecution _serial = new(
        failure => service.Cluster.Report($"{failure.Rule}; {service.Name}: {failure.Location}: {failure.Differences[0]}"));

    private readonly Dictionary<TransactionId, int> _rejectionsInARow = [];
    private readonly Dictionary<Replica, (TransactionId Head, long LastNumber)> _lastApplied = [];
    private readonly HashSet<(ReplicaGroup Group, TransactionId Id)> _inspected = [];
    private readonly Dictionary<long, long> _writesByRun = [];
    private readonly HashSet<string> _failures = [];
    private readonly Dictionary<string, (IssuedNumbers Numbers, IssuedNumbers Tickets)> _issuedByKey = [];

    private SimulatedCluster Cluster => service.Cluster;

    public static AnyFolder ReadFolder(ReadOnlyMemory<byte> row) =>
        JsonSerializer.Deserialize<AnyFolder>(RowValue.Decode(row).Json.Span)!;

    public ITransactionObserver CreateObserver(Replica replica, ChangeFeed feed) =>
        new Observer(this, service.Effects, replica, _serial, feed);

    public void OnAcknowledged(long write, Receipt receipt, TimeSpan start)
    {
        Require(_writesByRun.GetValueOrDefault(receipt.Run) == write, $"an acknowledged result was not applied; write {write}");
        _issuedByKey.TryAdd(receipt.Key, (new(Cluster, "transaction number"), new(Cluster, "ticket")));
        _issuedByKey[receipt.Key].Numbers.Record(receipt.Number, start);

        // After a restore, the application's own counter has only the clock to go by.
        if (!Cluster.Coverage.Counts.ContainsKey("clock step"))
        {
            _issuedByKey[receipt.Key].Tickets.Record(receipt.Ticket, start);
        }
    }

    public void OnAcknowledged(CommandFailed failure) =>
        Require(_failures.Contains(failure.Reason), $"an acknowledged failure was not applied; {failure.Reason}");

    private void CheckChain(Replica replica, TypedStateMachine machine, TransactionRecord transaction)
    {
        var id = transaction.Id;
        var predecessor = transaction.Predecessor;
        Require(id.Term != predecessor.Term || id.Counter > predecessor.Counter, "a leader has reused a transaction ID");
        if (_lastApplied.TryGetValue(replica, out var last) && last.Head == predecessor)
        {
            // Apart from transactions, only an epoch changes this number.
            Require(last.LastNumber == machine.Rows.Header.LastNumber, "an epoch has not ended the chain");
        }
    }

    private void CheckSchedules(Replica replica, TypedStateMachine machine, TransactionRecord transaction)
    {
        if (_inspected.Contains((replica.Group, transaction.Id)))
        {
            return;
        }

        foreach (var write in transaction.Writes)
        {
            if (write.Value is { } value && write.Key.Span.StartsWith(FolderPrefix))
            {
                service.Schedules.OnApplying(machine.Rows.Timers, transaction, ReadFolder(value));
            }
        }
    }

    private void OnApplied(Replica replica, TypedStateMachine machine, TransactionRecord transaction)
    {
        _lastApplied[replica] = (transaction.Id, machine.Rows.Header.LastNumber);
        if (!_inspected.Add((replica.Group, transaction.Id)))
        {
            return;
        }

        Cluster.Coverage.Add(transaction.IsBackfill ? "backfill step" : "transaction");
        if (transaction.IsBackfill)
        {
            Cluster.Spawn(() => TypedSteps.InterruptBackfillAsync(service, replica));
        }

        Require(transaction is not { Name: "Ring", Writes: [] }, "a timer that failed was not postponed");
        service.Schedules.OnApplied(machine.Rows.Timers, transaction);
        Array.ForEach(transaction.Writes, write => Inspect(write, machine));
        if (transaction.Failure is { } failure)
        {
            Require(transaction.Writes is [], "a command that failed has written rows");
            Inspect(failure, "command failed");
        }
        else if (transaction.Name.Contains("Append", StringComparison.Ordinal))
        {
            var receipt = (Receipt)TypedPayloads.Decode<Receipt>(transaction.Result)!;
            _writesByRun[receipt.Run] = receipt.Writes[^1];
            service.Order.OnAppended(receipt.Key, receipt.Writes);
            Require(!receipt.TakesUsedSeat, "a unique index has accepted a duplicate");
        }
    }

    private void Inspect(RowWrite write, TypedStateMachine machine)
    {
        if (write.Value is not { } value)
        {
            return;
        }

        service.Permits.OnWritten(write);
        var key = write.Key.Span;
        if (key.StartsWith(FolderPrefix))
        {
            var folder = ReadFolder(value);
            var isMigrated = RowValue.Decode(value).Version > 0;
            Require(folder.HasExpectedLabel(), $"a release has dropped a property; the label {folder.ExpectedLabel}");
            Require(!isMigrated || service.Release == TypedService.MigratingRelease, "a migration was not held back");
            if (isMigrated || (folder.Label is not null && machine is FirstRelease.Desk))
            {
                Cluster.Coverage.Add(isMigrated ? "migrated row written" : "property carried over");
            }
        }
        else if (RowKeys.KindOf(key) == RowKind.Timer
            && TimerRows.ReadTimer(StoredRow.Of(key, value.Span)).Record.LastError?.Split(": ", 2) is [var type, var reason])
        {
            Inspect(new CommandFailed(type, reason), "timer failed");
        }
    }

    private void Inspect(CommandFailed failure, string kind)
    {
        _failures.Add(failure.Reason);
        Cluster.Coverage.Add(kind);
        var type = failure.ExceptionType.Split('.')[^1];
        var isUnfit = type == nameof(NotSupportedException) && failure.Reason.Contains(Permits.Table, StringComparison.Ordinal);
        Require(isUnfit || InjectedFailures.Contains(type), $"{failure.Reason}; a {kind} with {type}");
    }

    /// <summary>A leader cannot foresee the end of a session. Any other rejection must follow from such a one.</summary>
    private void OnRejected(TransactionRecord transaction, IRaftReply response)
    {
        var inARow = 1 + _rejectionsInARow.GetValueOrDefault(transaction.Predecessor);
        if (_rejectionsInARow.TryAdd(transaction.Id, inARow))
        {
            Cluster.Coverage.Add("transaction rejected");
        }

        // A keep-alive or a refused command may have overtaken the command that its client has given up.
        var isUnforeseen = response is SessionExpired or ResultNotRetained { Outcome: RaftOutcome.Unknown };
        Require(inARow > 1 || isUnforeseen, $"a transaction was rejected needlessly; {response}");
        Require(inARow <= MaxRejectionsInARow, "a leader keeps building on a rejected transaction");
    }

    /// <summary>Checks each replica's feed, because a watch reads only one of them at a time.</summary>
    private void CheckPublished(ChangeFeed feed, TransactionRecord transaction)
    {
        var changes = new List<KeyChange>();
        feed.Take(from: feed.Last, prefix: [], int.MaxValue, changes, out _, out _);
        Require(changes.TrueForAll(IsWritten), "a change feed has a row that its transaction did not write");

        bool IsWritten(KeyChange change) => transaction.Writes.Any(write => write.Key.Span.SequenceEqual(change.Key.Span)
            && write.Value.GetValueOrDefault().Span.SequenceEqual(change.Value.GetValueOrDefault().Span));
    }

    private void Require(bool holds, string violation)
    {
        if (!holds)
        {
            Cluster.Report(violation);
        }
    }

    private sealed class Observer(
        TransactionRules rules, EffectRules effects, Replica replica, SerialExecution serial, ChangeFeed feed)
        : ITransactionObserver
    {
        private long _lastPublished;

        public IRowReader OnEvaluating(TypedStateMachine machine, TransactionInput input)
        {
            effects.Evaluating = replica;
            effects.Transfers.OnEvaluating(replica, input);
            effects.Races.OnEvaluating(replica, input);
            return serial.OnEvaluating(machine, input);
        }

        public void OnApplying(TypedStateMachine machine, TransactionRecord transaction)
        {
            serial.OnApplying(machine, transaction);
            effects.OnApplying(machine.Rows, transaction);
            rules.CheckChain(replica, machine, transaction);
            rules.CheckSchedules(replica, machine, transaction);
            _lastPublished = feed.Last;
        }

        public void OnApplied(TypedStateMachine machine, TransactionRecord transaction)
        {
            serial.OnApplied(machine, transaction);
            rules.OnApplied(replica, machine, transaction);

            // A replay after a restart publishes nothing.
            if (feed.Last > _lastPublished)
            {
                rules.CheckPublished(feed, transaction);
            }
        }

        public void OnRejected(TransactionRecord transaction, IRaftReply response) => rules.OnRejected(transaction, response);
    }
}
