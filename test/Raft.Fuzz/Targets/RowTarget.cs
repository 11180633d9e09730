using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Fuzz.Inputs;
using Raft.Fuzz.Running;
using Raft.Messages;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Fuzzes the transactions and snapshots of typed state machines. Each must round-trip or be rejected with its format's
/// exception, and allocate in proportion to the input.
/// </summary>
internal sealed class RowTarget : IFuzzTarget
{
    private const string Transaction = "transaction";
    private const string Snapshot = "snapshot";

    private readonly List<byte[]> _transactions = [];
    private readonly StoredRow[] _rows;

    public RowTarget()
    {
        var machine = new Library();
        var codec = TypedPayloads.CodecOf(machine.MessageTypes);
        foreach (var title in new[] { "a", "b", "a", string.Empty })
        {
            var id = new TransactionId(1, _transactions.Count + 1);
            var input = new TransactionInput(
                id, codec.Encode(new Lend(title)), machine.Rows.Store, 1, 1, new SchemaLevel(0, "fuzz"), codec, int.MaxValue);
            var evaluation = (LoggedEvaluation)new CommandRun(machine, input).Evaluate();
            var transaction = evaluation.ToRecord(id, id with { Counter = id.Counter - 1 });
            Array.ForEach(transaction.Writes, write => machine.Rows.Apply(write));
            _transactions.Add(TransactionFormat.Encode(transaction).Bytes.ToArray());
        }

        _rows = [.. machine.Rows.Store.TakeView().Read()];
    }

    /// <inheritdoc />
    public string Name => "rows";

    /// <inheritdoc />
    public Corpus Corpus { get; } = new();

    /// <inheritdoc />
    public Task TryAsync(Random random)
    {
        if (random.Next(2) == 0)
        {
            var transaction = Mutate(Corpus.Choose(Transaction, _transactions[random.Next(_transactions.Count)], random), random);
            Corpus.Run(Transaction, transaction, () => Try(Transaction, transaction, RewriteTransaction));
        }
        else
        {
            var snapshot = random.Next(2) == 0
                ? Mutate(Corpus.Choose(Snapshot, ToSnapshot(_rows), random), random)
                : ForgeRow(random);
            Corpus.Run(Snapshot, snapshot, () => Try(Snapshot, snapshot, RewriteSnapshot));
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc />
    public Task CheckAsync() => Task.CompletedTask;

    private static void Try(string kind, byte[] bytes, Func<byte[], byte[]?> rewrite)
    {
        byte[]? written = null;
        try
        {
            CostLimit.Enforce(bytes.Length, kind, () => written = rewrite(bytes));
        }
        catch (Exception rejection) when (rejection is MalformedMessageException or InvalidDataException)
        {
            return;
        }
        catch (Exception unexpected) when (unexpected is not FuzzFindingException)
        {
            throw new FuzzFindingException($"{kind} {Convert.ToHexString(bytes)}: unexpected exception type", unexpected);
        }

        if (written is not null && !rewrite(written).AsSpan().SequenceEqual(written))
        {
            throw new FuzzFindingException($"{kind} {Convert.ToHexString(bytes)}: it changed in a round trip");
        }
    }

    private static byte[]? RewriteTransaction(byte[] bytes)
    {
        var data = new EncodedPayload(PayloadFormat.Bytes, bytes);
        _ = TransactionText.Of(data, new RowText());
        return TransactionFormat.Decode(data) is { } transaction ? TransactionFormat.Encode(transaction).Bytes.ToArray() : null;
    }

    private static byte[] RewriteSnapshot(byte[] bytes)
    {
        var rows = new AppliedRows();
        using var restore = rows.BeginLoad();
        restore.Add(bytes);
        restore.Complete();

        // A message or timer that no transaction can find by its key would be delivered or proposed forever.
        var keys = rows.Outbox.Heads.SelectMany(head => rows.Outbox.WithKey(head.Key))
            .Select(static one => MessageRows.MessageKey(one.Id))
            .Concat(rows.Timers.ToArray().Select(static timer => TimerRows.TimerKey(timer.Name)));
        return keys.All(key => rows.Store.Seek(key, SeekMode.At) is not null)
            ? ToSnapshot(rows.Store.TakeView().Read())
            : throw new FuzzFindingException($"snapshot {Convert.ToHexString(bytes)}: a timer or a message has no row");
    }

    private static byte[] ToSnapshot(IEnumerable<StoredRow> rows)
    {
        using var snapshot = new RowSnapshot(new ForgedView(rows));
        return [.. snapshot.Blocks().SelectMany(static block => block.ToArray())];
    }

    private byte[] Mutate(ReadOnlyMemory<byte> bytes, Random random) =>
        ByteMutator.Mutate(bytes.ToArray(), _transactions[random.Next(_transactions.Count)], random);

    /// <summary>Changes a row and gives it matching checksums, so that the input reaches the decoders behind them.</summary>
    private byte[] ForgeRow(Random random)
    {
        var rows = _rows.ToArray();
        ref var row = ref rows[random.Next(rows.Length)];
        row = random.Next(2) == 0
            ? StoredRow.Of([.. Mutate(row.Key, random).Take(StoredRow.MaxKeyBytes)], row.Value.Span)
            : StoredRow.Of(row.KeySpan, Mutate(row.Value, random));
        return ToSnapshot(rows);
    }

    internal sealed record Lend(string Title) : IRaftCommand<int>;

    private sealed class Library : TypedStateMachine<Table<string, Point>>
    {
        public Library()
        {
            Index(static books => books, "shelf", static place => place.X);
            Command<Lend, int>((lend, context) =>
            {
                ArgumentException.ThrowIfNullOrEmpty(lend.Title);
                State[lend.Title] = new Point(State.Count, 1);
                context.Schedule(lend.Title, TimeSpan.FromDays(1), lend);
                context.Send(lend, lend.Title);
                return State.Count;
            });
        }
    }

    private sealed class ForgedView(IEnumerable<StoredRow> rows) : IStoreView
    {
        public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode) => throw new NotSupportedException("a snapshot only scans");

        public IEnumerable<StoredRow> Read() => rows;

        public void Dispose()
        {
        }
    }
}
