using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Raft;

// The recordings in Raft.Tests/Data/Releases hold these types and these strings, so do not rename or change them.
namespace DepotSample;

public sealed record Place(string Id) : IRaftCommand<string>;

public sealed record Ship(string Id) : IRaftCommand;

public sealed record Confirm(string Id, string MessageId) : IRaftCommand;

/// <summary>Stores rows with rare keys, timers that are far off, one that fails, and messages that are stuck.</summary>
public sealed record Plan(string Id) : IRaftCommand;

public sealed record Audit(string Id) : IRaftCommand;

/// <summary>The command of a recurring timer outside UTC, with all that decides its first run.</summary>
public sealed record Remind(string Cron, string TimeZone, DateTimeOffset SetAt) : IRaftCommand;

public sealed record GetOrder(string Id) : IRaftQuery<string>;

public sealed record GetDelivery(string Id) : IRaftQuery<string>;

public sealed record ListRows : IRaftQuery<string[]>;

public sealed record Notice(string Id, bool IsStuck = false);

public sealed record OrderV0(long Number, decimal Euros, string[] Tags, long Transaction, DateTimeOffset Placed);

public sealed record Order(long Number, Money Price, string[] Tags, long Transaction, DateTimeOffset Placed);

public sealed record Money(decimal Amount, string Currency);

public sealed record Delivery(int Shipments, string? MessageId = null);

public enum Size
{
    Small = -1,
    Large = 300,
}

public sealed record NumberKey(
    sbyte A, byte B, short C, ushort D, int E, uint F, ulong G, Half H, float I, double J, decimal K, Size L, bool M, char N);

public sealed record TimeKey(DateTimeOffset At, DateTime Utc, DateOnly Day, TimeOnly Time, TimeSpan Span);

public sealed class OrderBook
{
    public Table<string, Order> Orders { get; } = new();

    public Table<string, Delivery> Deliveries { get; } = new();

    public Table<(Guid Id, long Number, string Name), string> Tuples { get; } = new();

    public Table<NumberKey, string> Numbers { get; } = new();

    public Table<TimeKey, string> Times { get; } = new();

    public long LastNumber { get; set; }
}

/// <summary>Whether the handlers that were failing work now, so that parked timers and messages can be retried.</summary>
public sealed record Repairs(bool AreDone);

/// <summary>A typed state machine. A timer ships each order, and an outbox message confirms the shipment.</summary>
public sealed class Orders : TypedStateMachine<OrderBook>
{
    private static readonly DateTimeOffset FarFuture = new(2999, 12, 31, 23, 59, 58, TimeSpan.Zero);

    // A time that the clocks skip, one that they repeat, one in summer, and one in a zone that saves only half an hour.
    private static readonly (string Name, string Cron, string TimeZone)[] Reminders =
    [
        ("skipped", "30 2 25-31 3 SUN", "Europe/Berlin"),
        ("repeated", "30 1 1-7 11 SUN", "America/New_York"),
        ("summer", "0 12 1 7 *", "Europe/Dublin"),
        ("southern", "15 2 1-7 10 SUN", "Australia/Lord_Howe"),
    ];

    public Orders(Repairs repairs)
    {
        Migrate(
            book => book.Orders,
            version: 1,
            up: (OrderV0 old) => new Order(old.Number, new Money(old.Euros, "EUR"), old.Tags, old.Transaction, old.Placed),
            down: (Order order) => new OrderV0(order.Number, order.Price.Amount, order.Tags, order.Transaction, order.Placed));
        var byNumber = Index(book => book.Orders, "by-number", order => order.Number, unique: true);
        var byPrice = Index(book => book.Orders, "by-price", order => (order.Price.Amount, order.Placed));
        var byTag = IndexMany(book => book.Orders, "by-tag", order => order.Tags);

        Command<Place, string>(OnPlace);
        Command<Plan>(OnPlan);
        Command<Ship>((ship, context) =>
        {
            State.Deliveries[ship.Id] = new Delivery((State.Deliveries.GetValueOrDefault(ship.Id)?.Shipments ?? 0) + 1);
            context.Send(new Notice(ship.Id), orderingKey: ship.Id);
        });
        Command<Confirm>(confirm => State.Deliveries[confirm.Id] =
            new Delivery(State.Deliveries.GetValueOrDefault(confirm.Id)?.Shipments ?? 0, confirm.MessageId));
        Command<Audit>(audit => State.Deliveries[audit.Id] =
            repairs.AreDone ? new Delivery(1) : throw new InvalidOperationException("the auditor is away"));
        Command<Remind>(remind => State.Deliveries[remind.TimeZone] = new Delivery(1));

        Query<GetOrder, string>(get => Json(State.Orders.GetValueOrDefault(get.Id)));
        Query<GetDelivery, string>(get => Json(State.Deliveries.GetValueOrDefault(get.Id)));
        Query<ListRows, string[]>(_ =>
        [
            $"last number {State.LastNumber}",
            .. Lines(State.Orders), .. Lines(State.Deliveries),
            .. Lines(State.Tuples), .. Lines(State.Numbers), .. Lines(State.Times),
            $"by number {Json(byNumber.From(2).Keys)}",
            $"by price {Json(byPrice.Reverse().Keys)}",
            .. byTag.DistinctValues.Select(tag => $"by tag {tag} {Json(byTag[tag].Keys)}"),
        ]);
    }

    // The enumeration decodes each key, and the lookup encodes it again.
    private static IEnumerable<string> Lines<TKey, TRow>(Table<TKey, TRow> table)
        where TKey : notnull
        where TRow : notnull => table.Keys.Select(key => $"{key} {Json(table[key])}");

    private static string Json<T>(T value) => JsonSerializer.Serialize(value);

    private string OnPlace(Place place, CommandContext context)
    {
        var number = ++State.LastNumber;
        var order = new Order(
            number, new Money(number % 3 * 1.25m, "EUR"), ["all", $"grün-{number % 2}"], context.TransactionNumber,
            context.Timestamp);
        State.Orders.Add(place.Id, order);
        context.Schedule($"ship/{place.Id}", TimeSpan.FromMilliseconds(200), new Ship(place.Id));
        return Json(order);
    }

    private void OnPlan(Plan plan, CommandContext context)
    {
        var (id, n) = (plan.Id, (int)++State.LastNumber);
        foreach (var sign in new[] { -1, 1 })
        {
            var signed = sign * n;
            State.Tuples.Add((new Guid(signed, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11), signed * 1_000_000_007L, $"a\0é😀{id}"), id);
            State.Numbers.Add(
                new NumberKey(
                    (sbyte)signed, (byte)n, (short)(signed * 99), (ushort)n, signed, (uint)n, ulong.MaxValue - (ulong)n,
                    (Half)(signed / 4f), signed / 8f, signed / 3d, signed * 10.01m, sign < 0 ? Size.Small : Size.Large, sign < 0,
                    'ß'),
                id);
            var at = DateTimeOffset.UnixEpoch.AddTicks(signed * 123_456_789_012_345L);
            var day = DateOnly.FromDateTime(at.UtcDateTime);
            State.Times.Add(new TimeKey(at, at.UtcDateTime, day, new TimeOnly(n), TimeSpan.FromDays(signed)), id);
        }

        context.Schedule($"delay/{id}", TimeSpan.FromDays(1000), new Ship($"delay-{id}"));
        context.Schedule($"date/{id}", FarFuture, new Ship($"date-{id}"));
        context.ScheduleRecurring($"leap-day/{id}", "30 2 29 2 *", "UTC", new Ship($"leap-day-{id}"), MissedRuns.Skip);
        foreach (var (name, cron, zone) in Reminders)
        {
            context.ScheduleRecurring($"zoned/{name}/{id}", cron, zone, new Remind(cron, zone, context.Timestamp));
        }

        context.Schedule($"audit/{id}", TimeSpan.Zero, new Audit($"audit-{id}"));
        context.Send(new Notice($"parked-{id}", IsStuck: true), orderingKey: id);
        context.Send(new Notice($"pending-{id}"), orderingKey: id);
    }
}

public sealed class NoticeHandler([FromKeyedServices("orders")] IRaftGroup orders, Repairs repairs) : IOutboxHandler<Notice>
{
    public Task HandleAsync(OutboxMessage<Notice> message, CancellationToken cancellationToken) =>
        message.Body.IsStuck && !repairs.AreDone
            ? throw new NotSupportedException("the receiver is away")
            : orders.ApplyAsync(new Confirm(message.Body.Id, message.Id), cancellationToken: cancellationToken);
}
