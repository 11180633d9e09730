using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Transactions;
using Raft.TestKit.Checking;

namespace Raft.TestKit.Transactions;

/// <summary>
/// The oracle for the transactions of one Raft group. Equal replicas prove nothing, because they only copy the leader's writes.
/// So it records what each handler has read, and requires the same rows wherever that transaction is applied.
/// </summary>
/// <param name="report">Receives each violation.</param>
internal sealed class SerialExecution(Action<CheckFailure> report) : ITransactionObserver
{
    // Each transaction pays for this much of a scan, so small states are checked every time, and large ones in linear time.
    private const int ScannedBytesPerTransaction = 2048;

    // A group that is bootstrapped again repeats the terms of the lost one, and thus its IDs.
    private readonly Dictionary<TransactionId, List<ReadSet>> _evaluations = [];
    private readonly Dictionary<TransactionId, string> _unappliedBuilds = [];
    private long _scanBudget;

    /// <summary>Observes a state machine if it is typed, and returns it.</summary>
    public IStateMachine Attach(IStateMachine machine)
    {
        (machine as TypedStateMachine)?.Observer = this;
        return machine;
    }

    public IRowReader OnEvaluating(TypedStateMachine machine, TransactionInput input)
    {
        var reads = new ReadSet();
        _evaluations.TryAdd(input.Id, []);
        _evaluations[input.Id].Add(reads);
        _unappliedBuilds[input.Id] = input.Level.Build;
        return new RecordingReader(input.Rows, reads, skipsIndexes: machine.Rows.Check!.HasCorrections);
    }

    public void OnApplying(TypedStateMachine machine, TransactionRecord transaction) => Check(() =>
    {
        var evaluations = _evaluations.GetValueOrDefault(transaction.Id);
        var differences = evaluations?.ConvertAll(reads => reads.FindChange(machine.Rows.Store)) ?? ["no handler was run for it"];
        return differences.Contains(null)
            ? null
            : new("its transactions are not serial", $"At {transaction.Name}", [differences[^1]!], CheckFailure.LibraryBug);
    });

    public void OnApplied(TypedStateMachine machine, TransactionRecord transaction)
    {
        if (!_unappliedBuilds.Remove(transaction.Id, out var build))
        {
            return;
        }

        _scanBudget += ScannedBytesPerTransaction;
        if (_scanBudget >= machine.Rows.Store.Bytes)
        {
            _scanBudget = 0;
            Check(() => TableAudit.FindMismatch(machine, $"After {transaction.Name}", build));
        }
    }

    /// <summary>A search beyond the end of a range may find an index entry, which only means that the range has ended.</summary>
    private static StoredRow? KeepIfSameKind(StoredRow? row, ReadOnlySpan<byte> key) =>
        row is { } found && RowKeys.KindOf(found.KeySpan) == RowKeys.KindOf(key) ? row : null;

    private void Check(Func<CheckFailure?> find)
    {
        try
        {
            if (find() is { } failure)
            {
                report(failure);
            }
        }
        catch (StateDamagedException)
        {
            // The library must find injected damage without this help. The intact replicas judge the transaction.
        }
    }

    private sealed class ReadSet : List<(byte[] Key, SeekMode Mode, StoredRow? Row)>
    {
        public string? FindChange(IRowReader rows)
        {
            foreach (var (key, mode, read) in this)
            {
                var held = KeepIfSameKind(rows.Seek(key, mode), key);
                if (!(held?.Bytes ?? default).Span.SequenceEqual((read?.Bytes ?? default).Span))
                {
                    var (readText, heldText) = TextDifference.Between(TableAudit.Describe(read), TableAudit.Describe(held));
                    return $"the handler read {readText}, but the state holds {heldText}";
                }
            }

            return null;
        }
    }

    // Other replicas lack the leader's local index entries. The audit compares those with the rows instead.
    private sealed class RecordingReader(IRowReader rows, ReadSet reads, bool skipsIndexes) : IRowReader
    {
        public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
        {
            var row = rows.Seek(key, mode);
            if (!skipsIndexes || RowKeys.KindOf(key) != RowKind.Index)
            {
                reads.Add((key.ToArray(), mode, KeepIfSameKind(row, key)));
            }

            return row;
        }
    }
}
