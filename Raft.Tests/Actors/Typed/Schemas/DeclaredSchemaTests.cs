using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Typed;
using Raft.Tests.Actors.Typed.Transactions;

namespace Raft.Tests.Actors.Typed.Schemas;

/// <summary>Tests which changes of declared types a server refuses, and how it names them.</summary>
public sealed class DeclaredSchemaTests
{
    private enum Currency
    {
        Usd,
        Jpy,
    }

    [PayloadName("Currency")]
    private enum Inserted
    {
        Usd,
        Gbp,
        Jpy,
    }

    private enum Replaced
    {
        Usd,
        Gbp,
    }

    [Fact]
    public void Other_type_of_the_same_kind_of_json_is_refused()
    {
        Assert.Contains("'Item' is stored as decimal, but is float", Change<Row<decimal>, Row<float>>(new(1)));
        Assert.Contains("is stored as string, but is Guid", Change<string, Guid>("a"));
        Assert.Contains("is stored as List, but is HashSet", Change<List<int>, HashSet<int>>([]));
        Assert.Contains("is stored as CustomerId, but is OrderId", Change<Row<CustomerId>, Row<OrderId>>(new(default)));
        Assert.Contains("'Item[key]' is stored for Jpy", Change<Tree<Currency>, Tree<Replaced>>(new([], null)));
    }

    [Fact]
    public void Other_declaration_of_the_same_type_is_refused()
    {
        Assert.Contains("is stored as string?, but is string", Change<Optional, Required>(new(null)));
        Assert.Contains("with the comparer OrdinalIgnoreCase", Change<Tags, CaselessTags>(new()));
        Assert.Contains("but is int with the converter Negating", Change<Row<int>, Negated>(new(1)));
        Assert.Contains("is [NotStored] in this release", Change<Row<int>, Cached>(new(1)));
        Assert.Contains("is stored as (Net, Tax), but is (Tax, Net)", Change<Taxed, Swapped>(new((1, 2))));
    }

    [Fact]
    public void Key_with_the_same_bytes_and_another_meaning_is_refused()
    {
        Assert.Contains("'key.Item2.Jpy' is stored as 1, but is 2", ChangeKey<(int, Currency), (int, Inserted)>());
        Assert.Contains("'key' is stored as CustomerId, but is OrderId", ChangeKey<CustomerId, OrderId>());
        Assert.Null(ChangeKey<short, OrderId>());

        static string? ChangeKey<TOld, TNew>()
            where TOld : struct
            where TNew : struct => Deploy<TNew, int>(Start(default(TOld), 1));
    }

    [Fact]
    public void Derived_type_that_takes_over_the_discriminator_of_another_is_refused() =>
        Assert.Contains("Deposit in the whole value is stored as (1), but is (2)", Change<IBooking, IRenumbered>(new Deposit(5)));

    [Fact]
    public void Renumbered_enum_behind_an_unchanged_converter_is_refused() =>
        Assert.Contains("'Item.Jpy' is stored as 1", Change<Coded<Currency>, Coded<Inserted>>(new(Currency.Jpy)));

    [Fact]
    public void Items_may_stop_being_nullable_only_if_none_is_null()
    {
        Assert.Null(Change<List<int?>, List<int>>([1]));
        Assert.NotNull(Change<List<int?>, List<int>>([null]));
    }

    [Fact]
    public void Default_is_fixed_once_a_release_has_read_old_rows_with_it()
    {
        var group = Start(1, new Row<int>(1));

        Assert.Null(Deploy<int, InEuros>(group));
        Assert.Contains("have the default \"EUR\", but would have \"USD\"", Deploy<int, InDollars>(group));
        Assert.Null(Change<InEuros, InDollars>(new(1)));
    }

    [Fact]
    public void Default_is_fixed_although_the_constructor_validates()
    {
        var group = Start(1, new Row<int>(1));

        Assert.Null(Deploy<int, ValidatedEuros>(group));
        Assert.Contains("have the default \"EUR\", but would have \"USD\"", Deploy<int, ValidatedDollars>(group));
    }

    [Fact]
    public void Validation_may_be_added_after_properties_were()
    {
        var group = Start(1, new Row<int>(1));

        Assert.Null(Deploy<int, Unvalidated>(group));
        Assert.Null(Deploy<int, ValidatedEuros>(group));
    }

    [Fact]
    public void Default_that_changes_only_daily_is_refused() =>
        Assert.Contains("'Day' gives a stored row another value", Change<Row<int>, Dated>(new(1)));

    [Fact]
    public void Name_of_a_removed_property_keeps_its_type()
    {
        var group = Start(1, new InEuros(1));

        Assert.Null(Deploy<int, Row<int>>(group));
        Assert.Contains("'Unit' is stored as string, but is Guid", Deploy<int, Reused>(group));
    }

    [Fact]
    public void Table_that_an_old_leader_fills_again_is_compared_again()
    {
        var group = new ScriptedGroup(3, static () => new Scripted<Table<int, int>>());
        group.Do(static (Scripted<Table<int, int>> old) => old.Data[1] = 1);
        group.Do(static (Scripted<Table<int, int>> old) => old.Data.Clear());
        var follower = group.Group.Servers.First(server => server != group.Leader);
        group.Deploy(static () => new Scripted<Table<int, string>>(), follower);
        group.Advance(seconds: 5);

        group.Do(static (Scripted<Table<int, int>> old) => old.Data[1] = 1);
        group.Advance(seconds: 5);

        Assert.IsType<LeadershipTransferFailed>(group.Ask(new TransferLeadership(follower.Id)));
    }

    [Fact]
    public void Timer_that_would_be_misread_does_not_fire_and_conflicts_while_it_is_pending()
    {
        var group = new ScriptedGroup(1, static () => new Paying<Pay>());
        group.Do<Paying<Pay>>(static (_, context) => context.Schedule("pay", TimeSpan.FromSeconds(20), new Pay(Currency.Jpy)));

        group.Deploy(static () => new Paying<NewPay>());
        group.Advance(seconds: 30);

        Assert.Contains("'In.Jpy' is stored as 1, but is 2", group.Status.ReleaseConflict);
        Assert.Equal(0, group.Get(static (Paying<NewPay> release) => release.Data));
        group.Deploy(static () => new Paying<Pay>());
        group.Advance(seconds: 60);
        group.Deploy(static () => new Paying<NewPay>());
        group.Advance(seconds: 5);
        Assert.Null(group.Status.ReleaseConflict);
        Assert.Equal(1, group.Get(static (Paying<NewPay> release) => release.Data));
    }

    [Fact]
    public void Message_that_would_be_misread_is_not_delivered()
    {
        var delivered = new List<NewPay>();
        var handlers = new OutboxHandlers().Add<NewPay>((message, _) =>
        {
            delivered.Add(message.Body);
            return Task.CompletedTask;
        });
        var outbox = handlers.ForGroup("test") with { DeliverAsync = handlers.DeliverAsync };
        var group = new ScriptedGroup(
            1, static () => new Scripted<int>(), environment => environment with { Layer = new TypedLayer { Outbox = outbox } });

        group.Do<Scripted<int>>(static (_, context) =>
        {
            context.Send(new NewPay(Inserted.Usd));
            context.Send(new Pay(Currency.Jpy));
        });
        group.Advance(seconds: 5);

        Assert.Equal([new NewPay(Inserted.Usd)], delivered);
        Assert.Contains("would misread a pending Pay", group.Status.ReleaseConflict);
    }

    private static string? Change<TOld, TNew>(TOld row)
        where TOld : notnull
        where TNew : notnull => Deploy<int, TNew>(Start(1, row));

    private static ScriptedGroup Start<TKey, TRow>(TKey key, TRow row)
        where TKey : notnull
        where TRow : notnull
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Table<TKey, TRow>>());
        group.Do((Scripted<Table<TKey, TRow>> release) => release.Data[key] = row);
        return group;
    }

    private static string? Deploy<TKey, TRow>(ScriptedGroup group)
        where TKey : notnull
        where TRow : notnull
    {
        group.Deploy(static () => new Scripted<Table<TKey, TRow>>());
        group.Advance(seconds: 5);
        return group.Status.ReleaseConflict;
    }

    private readonly record struct CustomerId(int Value);

    private readonly record struct OrderId(int Value);

    [JsonDerivedType(typeof(Deposit), 1)]
    private interface IBooking;

    [JsonDerivedType(typeof(Fee), 1)]
    [JsonDerivedType(typeof(Deposit), 2)]
    private interface IRenumbered;

    private sealed record Deposit(int Amount) : IBooking, IRenumbered;

    private sealed record Fee(int Amount) : IRenumbered;

    private sealed record Coded<T>([property: JsonConverter(typeof(Codes))] T Item);

    private sealed class Codes : JsonConverterFactory
    {
        public override bool CanConvert(Type type) => type.IsEnum;

        public override JsonConverter CreateConverter(Type type, JsonSerializerOptions options) =>
            JsonSerializerOptions.Default.GetConverter(type);
    }

    private sealed record Row<T>(T Item);

    private sealed record Tree<T>(Dictionary<T, int> Item, Tree<T>? Next)
        where T : notnull;

    private sealed record Optional(string? Item);

    private sealed record Required(string Item);

    private sealed record Negated([property: JsonConverter(typeof(Negating))] int Item);

    private sealed record Cached([property: NotStored] int Item);

    private sealed record Taxed((int Net, int Tax) Item);

    private sealed record Swapped((int Tax, int Net) Item);

    private sealed record InEuros(int Item, string Unit = "EUR");

    private sealed record InDollars(int Item, string Unit = "USD");

    private sealed record Unvalidated(int Item, string Note, string Unit = "EUR", int Count = 3);

    private abstract class Validated(int item, int count)
    {
        public int Item { get; } = item is > 0 and < 10 ? item : throw new ArgumentOutOfRangeException(nameof(item));

        public int Count { get; } = count;

        public required string Note { get; init; }
    }

    private sealed class ValidatedEuros(int item, int count = 3) : Validated(item, count)
    {
        public string Unit { get; init; } = "EUR";
    }

    private sealed class ValidatedDollars(int item, int count = 3) : Validated(item, count)
    {
        public string Unit { get; init; } = "USD";
    }

    private sealed record Reused(int Item, Guid Unit);

    private sealed record Dated(int Item)
    {
        public DateTime Day { get; init; } = DateTime.UtcNow.Date;
    }

    private sealed class Tags
    {
        public HashSet<string> Item { get; } = [];
    }

    private sealed class CaselessTags
    {
        public HashSet<string> Item { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    private sealed class Negating : JsonConverter<int>
    {
        public override int Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) => -reader.GetInt32();

        public override void Write(Utf8JsonWriter writer, int value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(-value);
    }

    [PayloadName("Pay")]
    private sealed record Pay(Currency In) : IRaftCommand;

    [PayloadName("Pay")]
    private sealed record NewPay(Inserted In) : IRaftCommand;

    private sealed class Paying<TCommand> : Scripted<int>
        where TCommand : IRaftCommand
    {
        public Paying() => Command<TCommand>(_ => Data++);
    }
}
