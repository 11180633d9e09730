using Raft.Tables.Client;
using Raft.Tables.Formats;
using Raft.Tables.Json;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>A row whose balance adds up to zero with the others of its key.</summary>
/// <param name="Balance">The balance.</param>
/// <param name="Tags">Its values in an index.</param>
/// <param name="LastPayment">The ID of the last payment from it.</param>
/// <param name="PaidAt">The time of that payment.</param>
internal sealed record Purse(int Balance, int[] Tags, long LastPayment = 0, DateTimeOffset PaidAt = default);

/// <summary>Moves one unit between two purses. The result identifies the run of its handler.</summary>
internal sealed record MakePayment(string Key, long Id, int From, int To) : IRaftCommand<long>;

/// <summary>
/// Repeats payments with idempotency keys, follows their purses, and rewrites those as an operator. A torn copy, an ignored
/// condition and a dry run that writes all show as balances that do not add up.
/// </summary>
internal sealed class Payments(TypedService service)
{
    public const string Table = nameof(Drawer<>.Purses);

    private const int Purses = 5;
    private const int TagCount = 4;

    public static readonly TimeSpan Retention = TimeSpan.FromSeconds(12);

    // The leader's clock may be behind the majority's.
    private static readonly TimeSpan CertainRetention = TimeSpan.FromSeconds(9);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "payments");
    private IReadOnlyDictionary<(string Key, int Number), Purse> _followed = new Dictionary<(string, int), Purse>();

    private SimulatedCluster Cluster => service.Cluster;

    private string Key => service.Keys[0].Name;

    private bool AreClocksSteady => !Cluster.Coverage.Counts.ContainsKey("clock step");

    /// <summary>Handles a payment. A restore rewinds the purses together with the keys, so this check survives it.</summary>
    public long OnPayment(MakePayment payment, Table<(string, int), Purse> purses, CommandContext context)
    {
        var payer = purses.GetValueOrDefault((payment.Key, payment.From)) ?? new Purse(0, []);
        var isRepeat = payer.LastPayment == payment.Id && context.Timestamp - payer.PaidAt < CertainRetention;
        HandlerCheck.Require(!isRepeat || !AreClocksSteady, "a command with an idempotency key ran twice");
        purses[(payment.Key, payment.From)] = new Purse(payer.Balance - 1, DrawTags(), payment.Id, context.Timestamp);
        var payee = purses.GetValueOrDefault((payment.Key, payment.To)) ?? new Purse(0, []);
        purses[(payment.Key, payment.To)] = payee with { Balance = payee.Balance + 1 };
        HandlerCheck.Require(purses.Values.Sum(static purse => purse.Balance) == 0, "an operator's write has changed a balance");
        return service.NextRun();
    }

    public async Task RunAsync(RaftClient one, RaftClient other)
    {
        while (!Cluster.IsHealed)
        {
            await Task.WhenAll(PayAsync(one, other), RewriteAsync(other), LoadAsync(other));
            await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(2)));
        }
    }

    public async Task FollowAsync(RaftClient client)
    {
        await foreach (var update in Follow(client))
        {
            _followed = Check(update);
        }
    }

    public string? FindUnfinished(TypedStateMachine machine)
    {
        var stored = KeyRange.All.Read(machine.Rows.Store, RowKeys.TablePrefix(Table))
            .SelectMany(static row => RowValue.Decode(row.Value).Json.ToArray());
        if (!stored.SequenceEqual(_followed.Values.SelectMany(Serialize)))
        {
            return $"a followed table differs from the stored one; {Key}";
        }

        return machine.Rows.KeyCount > 0 && AreClocksSteady ? $"an idempotency key has not expired; {Key}" : null;
    }

    private static byte[] Serialize(Purse purse) => RowCodec.Of(typeof(Purse)).Write(purse);

    private int[] DrawTags() => [.. Enumerable.Range(0, _random.Next(TagCount)).Select(_ => _random.Next(TagCount))];

    private IAsyncEnumerable<TableUpdate<(string, int), Purse>> Follow(RaftClient client) =>
        TableFollower<(string, int), Purse>.RunAsync(
            new SmallPages(new ClientWatchSource(client)), Table, rows => rows.Prefix(Key), default);

    private IReadOnlyDictionary<(string, int), Purse> Check(TableUpdate<(string, int), Purse> update)
    {
        Cluster.Coverage.Add("table update");
        if (update.Rows.Values.Sum(static purse => purse.Balance) != 0)
        {
            Cluster.Report($"a followed table has balances that do not add up; revision {update.Revision}");
        }

        return update.Rows;
    }

    /// <summary>Begins another watch, whose pages then race with a payment.</summary>
    private async Task LoadAsync(RaftClient client)
    {
        await using var updates = Follow(client).GetAsyncEnumerator();
        if (_random.Chance(0.5) && await Cluster.TryAsync(updates.MoveNextAsync().AsTask()))
        {
            Check(updates.Current);
        }
    }

    private async Task PayAsync(RaftClient one, RaftClient other)
    {
        var payment = new MakePayment(Key, Cluster.NextNumber(), _random.Next(Purses), _random.Next(Purses));
        var start = Cluster.Now;
        var runs = new HashSet<long>();
        await Task.WhenAll(SendAsync(one, payment), SendAsync(other, payment));
        await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(2)));
        await SendAsync(one, payment);
        var isKeyReused = runs.Count > 0 && _random.Chance(0.3) && await SendAsync(other, payment with { Id = -payment.Id });
        var isRewound = service.IsRewinding || service.IsRecovering || service.Rewinds.Exists(rewind => rewind.End >= start);
        if ((runs.Count > 1 || isKeyReused) && !isRewound && AreClocksSteady && Cluster.Now - start < CertainRetention)
        {
            Cluster.Report($"an idempotency key has had two {(isKeyReused ? "commands" : "results")}; payment {payment.Id}");
        }

        Task<bool> SendAsync(RaftClient client, MakePayment command) => service.TryCallAsync(async () =>
        {
            runs.Add(await client.ApplyAsync(command, $"payment {payment.Id}", TimeSpan.FromSeconds(3)));
            Cluster.Coverage.Add("keyed command");
        });
    }

    /// <summary>Writes a purse on the condition that it is still as it was followed, which a payment may change first.</summary>
    private async Task RewriteAsync(RaftClient client)
    {
        var number = _random.Next(Purses);
        var seen = _followed.GetValueOrDefault((Key, number));
        var isDryRun = _random.Chance(0.2);
        var next = (seen ?? new Purse(0, [])) with { Tags = DrawTags() };
        var json = seen?.Balance == 0 ? [] : Serialize(isDryRun ? next with { Balance = int.MaxValue / Purses } : next);
        var edit = new RowEdit(Table, $"{Key},{number}", json) { Expected = RowEdit.Hash(seen is null ? [] : Serialize(seen)) };
        var command = RowEditFormat.Write([edit], isDryRun ? RowEditOptions.DryRun : RowEditOptions.None);
        await service.TryCallAsync(async () =>
        {
            var applied = await client.ApplyAsync(command, TimeSpan.FromSeconds(2));
            Cluster.Coverage.Add($"operator's row: {(RowEditOutcome)DataFormat.BytesOf(applied.Result)[0]}");
        });
    }

    /// <summary>Reads one row at a time, so that a small table has many pages.</summary>
    private sealed class SmallPages(IWatchSource client) : IWatchSource
    {
        public int PageBytes => 1;

        public TimeSpan Now => client.Now;

        public TimeSpan WatchTimeout => client.WatchTimeout;

        public StateSchema? FindLocalRelease() => client.FindLocalRelease();

        public Task<ReadResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
            client.QueryAsync(query, cancellationToken);

        public IAsyncEnumerable<ChangesRead> PollAsync(
            long from, ChangeSource source, byte[] prefix, TimeSpan? wait, CancellationToken cancellationToken) =>
            client.PollAsync(from, source, prefix, wait, cancellationToken);

        public Task BackOffAsync(CancellationToken cancellationToken) => client.BackOffAsync(cancellationToken);
    }
}
