using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables;
using Raft.Tables.Rows;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Schemas;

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

    [Flags]
    private enum TwoRights
    {
        Read = 1,
        Write = 2,
        All = 3,
    }

    [Flags]
    private enum ThreeRights
    {
        Read = 1,
        Write = 2,
        Delete = 4,
        All = 7,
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
        Assert.Contains("with the comparer OrdinalIgnoreCase", Change<Tags, CaselessTags>(new()));
        Assert.Contains("but is int with the converter Negating", Change<Row<int>, Negated>(new(1)));
        Assert.Contains("is computed or [NotStored] in this release", Change<Row<int>, Cached>(new(1)));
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
    public void Null_may_be_allowed_and_forbidden_and_only_a_row_that_holds_it_is_refused()
    {
        var group = Start(1, new Required("a"));
        Assert.Null(Deploy<int, Optional>(group));
        Assert.Null(Deploy<int, Required>(group));
        Assert.Null(Deploy<int, Optional>(group));
        group.Do(static (Scripted<Table<int, Optional>> release) => release.Data[2] = new(null));

        Assert.Contains($"the row {Fingerprint.Of(2)}", Deploy<int, Required>(group));

        Assert.Equal("a", Read<Required>(group).Item);
        Assert.IsNotType<ReadResult>(group.TryRead(static (Scripted<Table<int, Required>> release) => _ = release.Data[2]));
    }

    [Fact]
    public void Pending_timer_is_refused_only_if_it_holds_a_null_that_this_release_forbids()
    {
        var group = new ScriptedGroup(1, static () => new Paying<Remind>());
        Schedule<Remind>(new("a"));
        Assert.Null(DeployTimers<OptionalRemind>());
        Schedule<OptionalRemind>(new("b"));
        Assert.Null(DeployTimers<Remind>());
        Assert.Null(DeployTimers<OptionalRemind>());
        Schedule<OptionalRemind>(new(null));
        Assert.Contains("'To' is null", DeployTimers<Remind>());

        void Schedule<T>(T command)
            where T : IRaftCommand => group.Do<Paying<T>>((_, context) => context.Schedule("t", TimeSpan.FromDays(1), command));

        string? DeployTimers<T>()
            where T : IRaftCommand
        {
            group.Deploy(static () => new Paying<T>());
            group.Advance(seconds: 5);
            return group.Status.ReleaseConflict;
        }
    }

    [Fact]
    public void Change_that_keeps_every_value_is_accepted()
    {
        Assert.Null(Change<Row<int>, Row<decimal>>(new(5)));
        Assert.Null(Change<HashSet<int>, ImmutableHashSet<int>>([1]));
        Assert.Null(Change<Dictionary<int, int>, ImmutableDictionary<int, int>>(new() { [1] = 1 }));
        Assert.Contains($"the row {Fingerprint.Of(1)}", Change<Row<decimal>, Row<int>>(new(1.5m)));
    }

    [Fact]
    public void Computed_property_cannot_become_stored_nor_the_reverse()
    {
        Assert.Contains("'Total' was computed", Change<Summed, Frozen>(new([60, 40])));
        Assert.Contains("'Total' is stored, but is computed", Change<Frozen, Summed>(new([60, 40], 90)));
    }

    [Fact]
    public void Refusal_of_a_rename_names_the_attribute()
    {
        Assert.Contains("If a part was only renamed, add [PayloadName]", Deploy<Chair, int>(Start(new Seat(1, 2), 1)));
        Assert.Contains("the converter was only renamed, add [PayloadName]", Change<Negated, Inverted>(new(1)));
    }

    [Fact]
    public void Fields_behind_an_unchanged_converter_keep_their_positions() =>
        Assert.Contains("'Lat' has the position 1", Change<Point, SwappedPoint>(new(1, 2)));

    [Fact]
    public void Changed_default_of_an_added_property_is_refused_until_the_code_says_what_old_rows_read()
    {
        RequireDeclaration<Row<int>, InEuros, InDollars, WasInEuros>(new(1), static row => row.Unit);
        RequireDeclaration<Row<int>, ValidatedEuros, ValidatedDollars, WasValidatedEuros>(new(1), static row => row.Unit);
        RequireDeclaration<List<Row<int>>, List<InEuros>, List<InDollars>, List<WasInEuros>>([new(1)], static all => all[0].Unit);
        RequireDeclaration<
            Dictionary<int, Row<int>>, Dictionary<int, InEuros>, Dictionary<int, InDollars>, Dictionary<int, WasInEuros>>(
            new() { [1] = new(1) }, static rows => rows[1].Unit);
        RequireDeclaration<Chain<Row<int>>, Chain<InEuros>, Chain<InDollars>, Chain<WasInEuros>>(
            new(new(1), new(new(2), null)), static chain => chain.Next!.Item.Unit);

        static void RequireDeclaration<TOld, TEuros, TDollars, TDeclared>(TOld row, Func<TDeclared, string> unitOf)
            where TOld : notnull
            where TEuros : notnull
            where TDollars : notnull
            where TDeclared : notnull
        {
            var group = Start(1, row);
            Assert.Null(Deploy<int, TEuros>(group));
            Assert.Null(Deploy<int, TOld>(group));
            Assert.Matches(@"add \[MissingValue\(.EUR.\)\].*add \[MissingValue\(.USD.\)\]", Deploy<int, TDollars>(group));
            Assert.Null(Deploy<int, TDeclared>(group));
            Assert.Equal("EUR", unitOf(Read<TDeclared>(group)));

            group.Do(static (Scripted<Table<int, TDeclared>> release) => release.Data[2] = release.Data[1]);
            Assert.Equal("EUR", unitOf(Read<TDeclared>(group, key: 2)));
        }
    }

    [Fact]
    public void Corrected_default_outlasts_a_rollback_and_its_attribute()
    {
        var group = Start(1, new Row<int>(1));
        Assert.Null(Deploy<int, InDollars>(group));
        Assert.Null(Deploy<int, WasInEuros>(group));

        Assert.Null(Deploy<int, InDollars>(group));
        Assert.Equal("EUR", Read<InDollars>(group).Unit);
        Assert.Null(Deploy<int, InEuros>(group));
        Assert.Equal("EUR", Read<InEuros>(group).Unit);
    }

    [Fact]
    public void Default_that_no_row_has_needed_may_change_and_applies_after_a_rollback()
    {
        var group = Start(1, new InEuros(1));
        Assert.Null(Deploy<int, InDollars>(group));
        Assert.Null(Deploy<int, Row<int>>(group));
        group.Do(static (Scripted<Table<int, Row<int>>> release) => release.Data[2] = new(2));

        Assert.Null(Deploy<int, InDollars>(group));

        Assert.Equal(("EUR", "USD"), (Read<InDollars>(group).Unit, Read<InDollars>(group, key: 2).Unit));
    }

    [Fact]
    public void Default_that_reads_the_clock_is_refused_until_the_code_says_what_old_rows_read()
    {
        var group = Start(1, new Row<int>(1));

        Assert.Contains("[MissingValue(\"0001-01-01T00:00:00", Deploy<int, Dated<int>>(group));
        Assert.Null(Deploy<int, Backdated>(group));
        Assert.Equal(DateTime.UnixEpoch, Read<Backdated>(group).Since);
    }

    [Fact]
    public void Rollback_reads_the_rows_without_a_removed_property_whose_default_varies()
    {
        Assert.Equal(default, RollBack(new Dated<int>()).Since);
        Assert.Equal(14, RollBack(new Doubled(1)).Double);
        Assert.True(RollBack(new Flagged(1), item: 5000).IsLarge);

        static TRow RollBack<TRow>(TRow row, int item = 7)
            where TRow : notnull
        {
            var group = Start(1, row);
            Assert.Null(Deploy<int, Row<int>>(group));
            group.Do((Scripted<Table<int, Row<int>>> release) => release.Data[2] = new(item));
            Assert.Null(Deploy<int, TRow>(group));
            return Read<TRow>(group, key: 2);
        }
    }

    [Fact]
    public void Property_that_a_constructor_requires_is_neither_added_nor_removed_without_a_missing_value()
    {
        var group = Start(1, new Guarded(1, "EUR"));

        Assert.Contains("rejects the default of the new property 'Unit'", Change<Row<int>, Guarded>(new(1)));
        Assert.Contains("a rollback could not read", Deploy<int, Row<int>>(group));
        Assert.Null(Deploy<int, WasInEuros>(group));
        Assert.Null(Deploy<int, Row<int>>(group));
    }

    [Fact]
    public void Guard_that_a_later_release_adds_also_prevents_the_removal()
    {
        var group = Start(1, new Unguarded(1, "EUR"));
        Assert.Null(Deploy<int, Guarded>(group));

        Assert.Contains("a rollback could not read", Deploy<int, Row<int>>(group));
    }

    [Fact]
    public void Constructors_that_disagree_about_an_added_property_are_refused_with_both_values()
    {
        Assert.Contains("""[MissingValue("USD")] or [MissingValue("EUR")]""", Change<Row<int>, Disputed>(new(1)));
        Assert.Contains("""[MissingValue("EUR")] or [MissingValue("")]""", Change<Row<int>, Assigned>(new(1)));
    }

    [Fact]
    public void Row_that_changes_its_derived_type_after_a_rollback_keeps_the_unknown_properties_that_both_types_have()
    {
        var group = Start<int, OldOrder>(1, new OldPlaced());
        Assert.Null(Deploy<int, NewOrder>(group));
        group.Do(static (Scripted<Table<int, NewOrder>> release) =>
        {
            release.Data[1] = new NewPlaced(Coupon: "spring", Code: 0) { Note = "gift" };
            release.Data[2] = new NewPlaced(Coupon: "spring", Code: 7);
        });
        Assert.Null(Deploy<int, OldOrder>(group));

        group.Do(static (Scripted<Table<int, OldOrder>> old) => old.Data[1] = new OldShipped());
        var failure = group.Fail(static (Scripted<Table<int, OldOrder>> old) => old.Data[2] = new OldShipped());

        Assert.Contains("'OldPlaced.Code' holds data", failure.Reason);
        Assert.Equal(-1, group.RowsOf(RowKind.Table)[0].Value.Span.IndexOf("spring"u8));
        Assert.Null(Deploy<int, NewOrder>(group));
        Assert.Equal(new NewShipped(Code: string.Empty) { Note = "gift" }, Read<NewOrder>(group));
    }

    [Fact]
    public void Pending_timer_reads_the_declared_values_of_added_properties()
    {
        var group = new ScriptedGroup(1, static () => new Paying<Remind>());
        group.Do<Paying<Remind>>(static (_, context) => context.Schedule("t", TimeSpan.FromSeconds(20), new Remind("a")));

        group.Deploy(static () => new Reminding());
        group.Advance(seconds: 30);

        Assert.Equal(23, group.Get(static (Reminding release) => release.Data));
    }

    [Fact]
    public void Refusal_lists_every_conflict() =>
        Assert.Matches("(?s)2 problems.*'Line'.*'Number'", Change<Seat, NamedSeat>(new(1, 2)));

    [Fact]
    public void Combination_of_flags_keeps_its_number() =>
        Assert.Contains("'Item.All' is stored as 3, but is 7", Change<Row<TwoRights>, Row<ThreeRights>>(new(TwoRights.All)));

    [Fact]
    public void Default_that_differs_between_rows_is_refused()
    {
        Assert.Contains("'Double' does not give all stored rows one value", Change<Row<int>, Doubled>(new(1)));
        Assert.Contains("'Due' does not give all stored rows", Change<Row<DateTime>, Invoiced>(new(DateTime.UnixEpoch)));
        Assert.Contains("'IsLarge' does not give all stored rows", Change<Row<int>, Flagged>(new(5000)));
        Assert.Contains("'Total' does not give all stored rows", Change<Row<int[]>, Totalled>(new([1, 2])));
    }

    [Theory]
    [InlineData(typeof(Row<long>), typeof(Row<decimal>))]
    [InlineData(typeof(Row<decimal>), typeof(Row<long>))]
    [InlineData(typeof(Row<List<decimal?>>), typeof(Row<List<int?>>))]
    public void Integer_and_decimal_differ_wherever_a_migration_may_have_changed_the_unit(Type reader, Type writer)
    {
        Assert.Null(FindConflict(SchemaUse.Read));
        Assert.Contains("decimal", FindConflict(SchemaUse.Exchange));
        Assert.Contains("decimal", FindConflict(SchemaUse.ReadAllProperties));

        string? FindConflict(SchemaUse use) => SchemaComparison.FindConflict(
            JsonSchemas.Of(JsonContract.Payloads, reader), [JsonSchemas.Of(JsonContract.Payloads, writer)], use, "migrate");
    }

    [Theory]
    [InlineData("EUR", true)]
    [InlineData("USD", false)]
    [InlineData("GBP", false)]
    public void Rollback_may_drop_only_the_missing_value_of_an_unknown_property(string unit, bool isMissingValue)
    {
        var group = Start(1, new List<Counter> { new() });
        Assert.Null(Deploy<int, List<InEuros>>(group));
        Assert.Null(Deploy<int, List<WasInEuros>>(group));
        group.Do((Scripted<Table<int, List<WasInEuros>>> release) => release.Data[1] = [new(1, unit)]);
        group.Do((Scripted<Table<int, List<WasInEuros>>> release) => release.Data[2] = [new(1, unit)]);
        Assert.Null(Deploy<int, List<Counter>>(group));

        group.Do(static (Scripted<Table<int, List<Counter>>> release) => release.Data[1][0].Item++);
        var replaced = group.Try(static (Scripted<Table<int, List<Counter>>> release) => release.Data[2][0] = new() { Item = 2 });

        Assert.Equal(isMissingValue, replaced is not RaftFailure);
        Assert.Null(Deploy<int, List<WasInEuros>>(group));
        Assert.Equal([new(2, unit)], Read<List<WasInEuros>>(group));
        Assert.Equal(unit, Read<List<WasInEuros>>(group, key: 2)[0].Unit);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void Removed_names_stay_reserved_however_often_the_removal_is_rolled_back(int rollbacks)
    {
        var property = Start(1, new InEuros(1));
        var table = new ScriptedGroup(1, static () => new Scripted<TwoTables<int>>());
        table.Do(static (Scripted<TwoTables<int>> release) => release.Data.Notes[1] = 1);
        Remove();
        for (var rollback = 0; rollback < rollbacks; rollback++)
        {
            Assert.Null(Deploy<int, InEuros>(property));
            Assert.Null(DeployState<TwoTables<int>>(table));
            Remove();
        }

        Assert.Contains("'Unit' has the name of a removed property", Deploy<int, InDollars>(property));
        Assert.Contains("Notes has the name of a removed one", DeployState<TwoTables<long>>(table));

        void Remove()
        {
            Assert.Null(Deploy<int, Row<int>>(property));
            Assert.Null(DeployState<OneTable>(table));
        }
    }

    [Fact]
    public void Name_of_a_removed_property_stays_reserved_except_for_a_rollback_or_a_declaration()
    {
        var group = Start(1, new InEuros(1));
        Assert.Null(Deploy<int, Row<int>>(group));

        Assert.Contains("'Unit' has the name of a removed property", Deploy<int, WasInEuros>(group));
        Assert.Null(Deploy<int, InEuros>(group));
        Assert.Null(Deploy<int, WasInEuros>(group));
        Assert.Null(Deploy<int, Row<long>>(group));
        Assert.Null(Deploy<int, Reclaimed>(group));
        Assert.Equal("EUR", Read<Reclaimed>(group).Unit);
    }

    [Fact]
    public void Property_that_a_rollback_has_dropped_is_neither_reserved_nor_taken_for_a_rename()
    {
        var group = Start(1, new Row<int>(1));
        Assert.Null(Deploy<int, InEuros>(group));
        Assert.Null(Deploy<int, Row<int>>(group));
        Assert.Null(Deploy<int, WasInEuros>(group));
        Assert.Contains("If it was renamed", Deploy<int, Backdated>(group));

        Assert.Null(Deploy<int, Row<int>>(group));

        Assert.Null(Deploy<int, Backdated>(group));
    }

    [Fact]
    public void Validation_may_be_added_after_properties_were()
    {
        var group = Start(1, new Row<int>(1));

        Assert.Null(Deploy<int, Unvalidated>(group));
        Assert.Null(Deploy<int, ValidatedEuros>(group));
    }

    [Fact]
    public void Name_of_a_removed_property_keeps_its_type()
    {
        var group = Start(1, new InEuros(1));

        Assert.Null(Deploy<int, Row<int>>(group));
        Assert.Contains("'Unit' is stored as string, but is Guid", Deploy<int, Reused>(group));
    }

    [Fact]
    public void Changed_type_of_an_empty_table_stops_the_rollout_at_its_first_server()
    {
        var group = new ScriptedGroup(3, static () => new Scripted<Table<int, int>>());
        group.Advance(seconds: 5);
        var follower = group.Group.Servers.First(server => server != group.Leader);
        group.Deploy(static () => new Scripted<Table<int, string>>(), follower);
        group.Advance(seconds: 5);

        Assert.IsType<LeadershipTransferFailed>(group.Ask(new TransferLeadership(follower.Id)));
        group.Do(static (Scripted<Table<int, int>> old) => old.Data[1] = 1);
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
        where TRow : notnull => DeployState<Table<TKey, TRow>>(group);

    private static string? DeployState<TState>(ScriptedGroup group)
        where TState : class, new()
    {
        group.Deploy(static () => new Scripted<TState>());
        group.Advance(seconds: 5);
        return group.Status.ReleaseConflict;
    }

    private static TRow Read<TRow>(ScriptedGroup group, int key = 1)
        where TRow : notnull => group.Get((Scripted<Table<int, TRow>> release) => release.Data[key]);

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

    private sealed record WasInEuros(int Item, [MissingValue("EUR")] string Unit = "USD");

    private sealed record Unguarded(int Item, string Unit);

    private sealed record Guarded(int Item, string Unit)
    {
        public string Unit { get; } = Unit ?? throw new ArgumentNullException(nameof(Unit));
    }

    private sealed class Disputed
    {
        public Disputed(string unit = "USD") => Unit = unit;

        private Disputed()
        {
        }

        public int Item { get; set; }

        public string Unit { get; } = "EUR";
    }

    private sealed class Assigned
    {
        public Assigned(int item) => (Item, Unit) = (item, "EUR");

        private Assigned()
        {
        }

        public int Item { get; }

        public string Unit { get; } = string.Empty;
    }

    private sealed record Backdated(int Item)
    {
        [MissingValue("1970-01-01T00:00:00Z")]
        public DateTime Since { get; init; } = DateTime.UtcNow;
    }

    [JsonDerivedType(typeof(OldPlaced), "placed")]
    [JsonDerivedType(typeof(OldShipped), "shipped")]
    private abstract record OldOrder;

    private sealed record OldPlaced : OldOrder;

    private sealed record OldShipped : OldOrder;

    [JsonDerivedType(typeof(NewPlaced), "placed")]
    [JsonDerivedType(typeof(NewShipped), "shipped")]
    private abstract record NewOrder
    {
        public string? Note { get; init; }
    }

    private sealed record NewPlaced(string Coupon, int Code) : NewOrder;

    private sealed record NewShipped(string Code) : NewOrder;

    [PayloadName("Remind")]
    private readonly record struct RemindAgain(string To, [MissingValue(20)] int Days, int Times = 3) : IRaftCommand;

    private sealed class Reminding : Scripted<int>
    {
        public Reminding() => Command<RemindAgain>(remind => Data = remind.Days + remind.Times);
    }

    private sealed record NamedSeat(string Line, string Number);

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

    private sealed class WasValidatedEuros(int item, int count = 3) : Validated(item, count)
    {
        [MissingValue("EUR")]
        public string Unit { get; init; } = "USD";
    }

    private sealed record Reused(int Item, Guid Unit);

    private sealed record Reclaimed(int Item, [PayloadName("Unit")] string Unit = "EUR");

    private sealed record Chain<T>(T Item, Chain<T>? Next);

    private sealed class Dated<T>
        where T : struct
    {
        public T Item { get; set; }

        public DateTime Since { get; init; } = DateTime.UtcNow;
    }

    private sealed record Doubled(int Item)
    {
        public int Double { get; init; } = 2 * Item;
    }

    private sealed record Flagged(int Item)
    {
        public bool IsLarge { get; init; } = Item > 1000;
    }

    private sealed record Totalled(int[] Item)
    {
        public int Total { get; init; } = Item.Sum();
    }

    private sealed class Counter
    {
        public int Item { get; set; }
    }

    private sealed class OneTable
    {
        public Table<int, int> Users { get; } = new();
    }

    private sealed class TwoTables<T>
        where T : notnull
    {
        public Table<int, int> Users { get; } = new();

        public Table<int, T> Notes { get; } = new();
    }

    private sealed record Invoiced(DateTime Item)
    {
        public DateTime Due { get; init; } = Item.AddDays(30);
    }

    private sealed record Summed(int[] Lines)
    {
        public int Total => Lines.Sum();
    }

    private sealed record Frozen(int[] Lines, int Total);

    private sealed record Seat(int Line, int Number);

    private sealed record Chair(int Line, int Place);

    private sealed record Inverted([property: JsonConverter(typeof(Inverting))] int Item);

    [JsonConverter(typeof(Coordinates))]
    private sealed record Point(int Lat, int Lon);

    [PayloadName("Point")]
    [JsonConverter(typeof(Coordinates))]
    private sealed record SwappedPoint(int Lon, int Lat);

    private sealed class Coordinates : JsonConverterFactory
    {
        public override bool CanConvert(Type type) => true;

        public override JsonConverter CreateConverter(Type type, JsonSerializerOptions options) =>
            (JsonConverter)Activator.CreateInstance(typeof(ByPosition<>).MakeGenericType(type))!;
    }

    private sealed class ByPosition<T> : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            (T)Activator.CreateInstance(type, [.. JsonSerializer.Deserialize<int[]>(ref reader)!.Cast<object>()])!;

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, typeof(T).GetProperties().Select(property => property.GetValue(value)));
    }

    [PayloadName("Remind")]
    private sealed record Remind(string To) : IRaftCommand;

    [PayloadName("Remind")]
    private sealed record OptionalRemind(string? To) : IRaftCommand;

    private sealed class Tags
    {
        public HashSet<string> Item { get; } = [];
    }

    private sealed class CaselessTags
    {
        public HashSet<string> Item { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    private sealed class Inverting : Negating;

    private class Negating : JsonConverter<int>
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
