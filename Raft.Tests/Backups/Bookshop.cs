using System.Security.Cryptography;
using System.Text;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Backups;

/// <summary>
/// The application whose data commit 8e21cee7 has written to Raft.Tests/Data/8e21cee7. That commit has compiled this file too, so
/// its stored types must not change.
/// </summary>
internal static class Bookshop
{
    private static readonly string[] Entities = ["long", "deleted", "shortened", "large-snapshot", "only-snapshot"];
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public static RaftBuilder AddBookshop(this RaftBuilder raft, Func<OutboxMessage<Receipt>, Task> deliver) => raft
        .AddGroup<Sales>("shop")
        .AddOutboxHandler<Receipt>((message, _) => deliver(message), new OutboxHandlerOptions { MaxAttempts = 1 })
        .AddGroup("diary", static () => new Notebook(), Notebook.Types)
        .AddDictionary<string, string>("prices")
        .AddLocks(settings: new() { TimeToLive = TimeSpan.FromHours(1) })
        .ConfigureClients(static client => client with { Timeout = Timeout })
        .AddPersistence();

    /// <summary>Writes enough for several blocks in each kind of state.</summary>
    public static async Task FillAsync(RaftRuntime runtime, ActorSystem system)
    {
        var shop = runtime.GetClient("shop");
        var prices = runtime.GetDictionary<string, string>("prices");
        for (var number = 0; number < 6; number++)
        {
            await shop.ApplyAsync(new Sell(number, $"reader-{number % 2}", new string('t', 20_000)), $"sale-{number}");
            await prices.SetAsync($"book-{number}", new string((char)('a' + number), 30_000));
            await runtime.GetClient("diary").ApplyAsync(new Note($"note-{number}"));
        }

        await prices.RemoveAsync("book-1");
        await prices.SetQuotaAsync(1_234_567);
        await runtime.Locks.AddAsync("visitors", 42);
        await (await runtime.Locks.AcquireAsync("till"))!.ProclaimAsync("open");
        var entities = Entities.ToDictionary(static id => id, id => system.ActorOf(Props.Create(() => new Ledger(id))));
        for (var round = 0; round < 3; round++)
        {
            var events = Enumerable.Range(100 * round, 100).Select(static number => $"{number}".PadRight(1000)).ToArray();
            await entities["long"].Ask(events, Timeout);
            await entities["deleted"].Ask(events[..2], Timeout);
            await entities["shortened"].Ask(events[..3], Timeout);
            await entities["shortened"].Ask($"snapshot {round}", Timeout);
        }

        await entities["deleted"].Ask(6L, Timeout);
        await entities["shortened"].Ask(4L, Timeout);
        await entities["large-snapshot"].Ask(Entities, Timeout);
        await entities["large-snapshot"].Ask(new string('s', 1_500_000), Timeout);
        await entities["only-snapshot"].Ask("snapshot", Timeout);
    }

    /// <summary>Returns all that the application can read, one fact per line.</summary>
    public static async Task<List<string>> ReadAsync(RaftRuntime runtime, ActorSystem system)
    {
        var shop = runtime.GetClient("shop");
        var repeated = await shop.ApplyAsync(new Sell(3, "reader-1", new string('t', 20_000)), "sale-3");
        List<string> facts = [$"repeated sale {repeated}", .. await shop.ReadAsync(new ListSales())];
        var notes = (Notes)(await runtime.GetClient("diary").ReadAsync(new ReadNotes())).Result!;
        facts.AddRange(notes.Keys);
        var prices = runtime.GetDictionary<string, string>("prices");
        facts.AddRange((await prices.GetAllAsync()).Value.Select(static pair => $"{pair.Key} {Hash(pair.Value)}").Order());
        facts.Add($"{await prices.GetUsageAsync()}");
        facts.Add($"visitors {await runtime.Locks.AddAsync("visitors", 0)}");
        facts.AddRange((await runtime.Locks.InspectAsync("till")).Holders.Select(static holder => $"till {holder}"));
        var journal = PersistenceQuery.Get(system).ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier);
        var start = Offset.NoOffset();
        foreach (var source in new[] { journal.CurrentAllEvents(start), journal.CurrentEventsByTag("first", start) })
        {
            await foreach (var stored in source.RunAsAsyncEnumerable(system.Materializer()))
            {
                facts.Add($"event {((Sequence)stored.Offset).Value} {stored.PersistenceId} {stored.SequenceNr} "
                    + $"{stored.Timestamp} {Hash(stored.Event)}");
            }
        }

        foreach (var id in Entities)
        {
            facts.Add(await RecoverAsync(system, id, Recovery.Default));
        }

        facts.Add(await RecoverAsync(system, "shortened", new Recovery(new SnapshotSelectionCriteria(maxSequenceNr: 5))));
        return facts;
    }

    private static async Task<string> RecoverAsync(ActorSystem system, string id, Recovery recovery)
    {
        var entity = system.ActorOf(Props.Create(() => new Ledger(id, recovery)));
        var recovered = await entity.Ask<string>(true, Timeout);
        await entity.GracefulStop(Timeout);
        return recovered;
    }

    private static string Hash(object value) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{value}")))[..12];

    internal sealed record Sell(int Number, string Reader, string Title) : IRaftCommand<int>;

    internal sealed record Remind(int Number) : IRaftCommand;

    internal sealed record ListSales : IRaftQuery<string[]>;

    internal sealed record Sale(string Reader, string Title);

    internal sealed record Receipt(int Number);

    internal sealed record Books(Table<int, Sale> Sales, int Sold);

    internal sealed class Sales : TypedStateMachine<Books>
    {
        public Sales()
            : base(new Books([], 0))
        {
            var byReader = Index(static books => books.Sales, "reader", static sale => sale.Reader);
            Command<Sell, int>((sell, context) =>
            {
                State.Sales[sell.Number] = new Sale(sell.Reader, sell.Title);
                context.Send(new Receipt(sell.Number), sell.Reader);
                context.Schedule($"delay/{sell.Number}", TimeSpan.FromDays(300), new Remind(sell.Number));
                context.Schedule("date", new DateTimeOffset(2100, 1, 1, 0, 0, 0, TimeSpan.Zero), new Remind(sell.Number));
                return (State = State with { Sold = State.Sold + 1 }).Sold;
            });
            Command<Remind>(remind => State.Sales.Remove(remind.Number));
            Query<ListSales, string[]>(_ =>
            [
                $"sold {State.Sold}",
                .. State.Sales.Select(static sale => $"sale {sale.Key} {Hash(sale.Value)}"),
                .. byReader.DistinctValues.Select(reader => $"{reader} bought {string.Join(' ', byReader[reader].Keys)}"),
            ]);
        }
    }

    /// <summary>Persists an array, saves a string as a snapshot, deletes up to a number, and else reports its recovery.</summary>
    private sealed class Ledger(string id, Recovery recovery) : UntypedPersistentActor
    {
        private readonly List<object> _recovered = [];
        private IActorRef _replyTo = ActorRefs.Nobody;

        public Ledger(string id)
            : this(id, Recovery.Default)
        {
        }

        public override string PersistenceId => id;

        public override Recovery Recovery => recovery;

        protected override void OnRecover(object message) => _recovered.Add(message switch
        {
            SnapshotOffer offer => $"{offer.Metadata.SequenceNr} {offer.Metadata.Timestamp.Ticks} {offer.Snapshot}",
            RecoveryCompleted => "end",
            _ => message,
        });

        protected override void OnCommand(object message)
        {
            _replyTo = message is DeleteMessagesSuccess or SaveSnapshotSuccess ? _replyTo : Sender;
            switch (message)
            {
                case string[] events:
                    PersistAll([new Tagged(events[0], ["first"]), .. events.Skip(1)], static (object _) => { });
                    DeferAsync(true, done => _replyTo.Tell(done));
                    break;
                case string snapshot:
                    SaveSnapshot(snapshot);
                    break;
                case long to:
                    DeleteMessages(to);
                    break;
                default:
                    _replyTo.Tell($"entity {id} at {LastSequenceNr}: {_recovered.Count} {Hash(string.Join('|', _recovered))}");
                    break;
            }
        }
    }
}
