using Raft.Hosting.Health;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

/// <summary>Tests deploys and rollbacks of releases that declare their tables differently.</summary>
public sealed class SchemaChangeTests
{
    [Fact]
    public void Changed_initial_state_has_no_effect_on_a_group_that_exists()
    {
        var group = new ScriptedGroup(3, static () => new Scripted<Guid>(Guid.NewGuid()));
        var first = group.Get(static (Scripted<Guid> machine) => machine.Data);

        group.Deploy(static () => new Scripted<Guid>(Guid.NewGuid()));

        Assert.Equal(first, group.Get(static (Scripted<Guid> machine) => machine.Data));
    }

    [Fact]
    public void Rolled_back_release_keeps_unknown_properties_with_their_key_or_object_but_a_new_row_has_none()
    {
        var group = new ScriptedGroup(1, static () => new Release<Noted>());
        group.Do(static (Release<Noted> release) => release.Add(3, static key => new Noted(key, $"note {key}")));
        group.Deploy(static () => new Release<Euros>());

        group.Do(static (Release<Euros> old) =>
        {
            old.Prices[0] = old.Prices[0] with { Amount = 50 };
            old.Prices.Remove(1, out var moved);
            old.Prices.Add(11, moved!);
        });
        group.Do(static (Release<Euros> old) =>
        {
            old.Prices.Remove(2, out var removed);
            old.Prices.Add(12, new Euros(removed!.Amount + 100));
        });
        group.Deploy(static () => new Release<Noted>());

        Assert.Equal([new(50, "note 0"), new(1, "note 1"), new(102, null)], ValuesOf<Noted>(group));
    }

    [Fact]
    public void Rolled_back_release_cannot_store_a_copy_of_a_row_with_unknown_data_under_another_key()
    {
        var group = new ScriptedGroup(1, static () => new Release<NotedOrder>());
        group.Do(static (Release<NotedOrder> release) =>
            release.Add(3, static key => new($"buyer {key}", key, [new("nail", 1, "long")], key == 2 ? null : "fragile")));
        group.Deploy(static () => new Release<Order>());
        Action<Table<int, Order>>[] copies =
        [
            static orders => orders[10] = orders[1] with { Amount = 5 },
            static orders => orders[10] = orders[1] with { Buyer = "other", Lines = [] },
            static orders => orders[2] = orders[1] with { Amount = 5 },
            static orders => orders[2].Lines.Add(orders[2].Lines[0] with { Count = 2 }),
            static orders => orders[0] = orders.Remove(0, out var removed) ? removed with { Amount = 5 } : null!,
        ];

        foreach (var copy in copies)
        {
            Assert.Contains(".Note' holds data", group.Fail((Release<Order> old) => copy(old.Prices)).Reason);
        }

        group.Do(static (Release<Order> old) =>
        {
            old.Prices[1] = old.Prices[1] with { Amount = 5 };
            old.Prices[2].Lines.Add(new("screw", 1));
            old.Prices[10] = new("buyer 1", 1, []);
            old.Prices[11] = old.Prices[2] with { Amount = 7, Lines = [] };
        });
        group.Deploy(static () => new Release<NotedOrder>());
        Assert.Equal(["fragile", "fragile", null, null, null], ValuesOf<NotedOrder>(group).Select(static order => order.Note));
    }

    [Fact]
    public void Unknown_property_follows_its_object_between_rows()
    {
        var group = new ScriptedGroup(1, static () => new Release<Noted>());
        group.Do(static (Release<Noted> release) => release.Add(6, static key => new Noted(key, $"note {key}")));
        group.Deploy(static () => new Indexed());

        group.Do(static (Indexed old) =>
        {
            (old.Prices[0], old.Prices[1]) = (old.Prices[1], old.Prices[0]);
            old.Prices[3] = old.Prices[2];
            old.Prices[14] = old.Prices[4];
            _ = old.ByAmount.Contains(4);
            old.Prices.Remove(2);
            old.Prices.Remove(4);
            old.Data.Archive[5] = [old.Prices[5]];
            old.Prices.Remove(5);
        });
        group.Do(static (Indexed old) =>
        {
            old.Prices[5] = old.Data.Archive[5][0];
            old.Data.Archive.Remove(5);
        });
        group.Deploy(static () => new Release<Noted>());

        Assert.Equal(new[] { 1, 0, 2, 5, 4 }.Select(static key => new Noted(key, $"note {key}")), ValuesOf<Noted>(group));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Migration_that_changes_indexed_values_never_leaves_the_old_entries_in_use(bool isHeldBack)
    {
        var group = Start(servers: 1, rows: 2000);
        group.Deploy(static () => new Indexed());
        group.Advance(seconds: 5);
        group.Configure = ScriptedGroup.With(settings => settings with { StateMachineMaxVersion = isHeldBack ? 0 : null });
        group.Deploy(static () => new Rescaled());
        AwaitCheck(group);

        var duplicate = group.Fail(static (Rescaled release) => release.Prices.Add(-1, new(199_900)));

        Assert.Contains("would have the same value in the unique index", duplicate.Reason);
    }

    [Fact]
    public void Backfill_step_ends_when_its_time_is_up()
    {
        var rows = ((TypedStateMachine)Start(servers: 1, rows: 10).Leader.StateMachine!).Rows.Store;
        var transaction = new Transaction(rows, new SchemaLevel(1, "build"));
        var checks = 0;
        var schema = new Migrated().Schema;
        var check = new DataCheck(rows, schema, build: 1);
        while (!check.IsComplete)
        {
            check.TryStep(row => RowCheck.Run(schema, new RowTree(), row, long.MaxValue));
        }

        new Backfill(schema, check, transaction.Level).Run(transaction, int.MaxValue, isTimeUp: () => ++checks == 3);

        Assert.Equal(3, transaction.GetWrites().Count(static row => RowKeys.KindOf(row.KeySpan) == RowKind.Table));
    }

    [Fact]
    public void Local_indexes_take_no_memory_once_their_last_row_is_deleted()
    {
        var group = new ScriptedGroup(1, static () => new Indexed());
        group.Do(static (Indexed release) => release.Add(1, static key => new Euros(key)));
        var machine = (TypedStateMachine)group.Leader.StateMachine!;
        var table = machine.Schema.Tables.Single(static table => table.Indexes.Count > 0);
        var row = machine.Rows.Store.Seek(table.Prefix, SeekMode.AtOrAfter)!.Value;
        var corrections = new IndexCorrections(machine.Rows.Store);
        corrections.Add(table, row, localKeys: []);
        Assert.NotEqual(0, corrections.Bytes);

        corrections.Remove(row.KeySpan, value: null);

        Assert.Equal(0, corrections.Bytes);
    }

    [Fact]
    public void Release_without_a_table_keeps_it_and_one_with_other_keys_does_not_misread_it()
    {
        var group = Start(servers: 1, rows: 1);

        group.Deploy(static () => new Scripted<WithoutTables>());
        group.Do(static (Scripted<WithoutTables> release) => release.Data.Total++);
        group.Ask(new TakeSnapshot());
        group.Deploy(static () => new Scripted<Books<string, Euros>>());
        var failure = group.Fail(static (Scripted<Books<string, Euros>> other) => other.Data.Prices.ContainsKey("0"));
        group.Deploy(static () => new Release<Euros>());

        Assert.Contains("'key' is stored as int, but is string", failure.Reason);
        Assert.Single(ValuesOf<Euros>(group));
    }

    [Fact]
    public void Renamed_table_is_refused_instead_of_starting_empty()
    {
        var group = Start(servers: 1, rows: 2);

        group.Deploy(static () => new Scripted<Table<int, Euros>>());
        var failure = group.Fail(static (Scripted<Table<int, Euros>> renamed) => renamed.Data.Add(0, new(9)));
        Assert.Contains("""[PayloadName("Prices")]""", failure.Reason);

        group.Deploy(static () => new Scripted<Renamed>());
        Assert.Equal(2, group.Get(static (Scripted<Renamed> renamed) => renamed.Data.Tariffs.Count));

        group.Deploy(static () => new Scripted<Replaced>());
        Assert.Equal(0, group.Get(static (Scripted<Replaced> replaced) => replaced.Data.Tariffs.Count));
    }

    [Fact]
    public void Rollback_of_an_added_table_is_not_taken_for_a_rename()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Renamed>());
        group.Do(static (Scripted<Renamed> release) => release.Data.Added.Add(1, new(1)));

        group.Deploy(static () => new Release<Euros>());

        Assert.Empty(ValuesOf<Euros>(group));
    }

    [Fact]
    public void Release_that_would_misread_the_rows_is_not_ready_and_writes_none()
    {
        AssertRefused(new Wrapped<int>(5), new Wrapped<string>("B5"), "'Value' is stored as int, but is string");
        AssertRefused(
            new Wrapped<Before[]>([Before.Closed]), new Wrapped<After[]>([]), "'Value[].Closed' is stored as 1, but is 2");
        AssertRefused(new Euros(1), new Cents(1), """[PayloadName("Amount")]""");
        AssertRefused(new Euros(1), new Stamped(1), "'Token' does not give all stored rows one value");

        static void AssertRefused<TOld, TNew>(TOld old, TNew next, string reason)
            where TOld : notnull
            where TNew : notnull
        {
            var group = new ScriptedGroup(1, static () => new Release<TOld>());
            group.Do((Release<TOld> release) => release.Prices[0] = old);

            group.Deploy(static () => new Release<TNew>());
            Assert.Contains(reason, group.Fail((Release<TNew> release) => release.Prices[1] = next).Reason);
            Assert.Contains(reason, group.Status.ReleaseConflict);
            Assert.Contains(reason, GroupHealth.Of("test", [group.Status]).Problem);
            Assert.Contains(group.Log, static log => $"{log.Message}".Contains("failed its data check"));

            // In a rollout, the old leader could fill an empty table at any time.
            group.Deploy(static () => new Release<TOld>());
            group.Do(static (Release<TOld> release) => release.Prices.Remove(0, out _));
            group.Deploy(static () => new Release<TNew>());
            Assert.Contains(reason, group.Fail((Release<TNew> release) => release.Prices[1] = next).Reason);
        }
    }

    [Fact]
    public void Renumbered_enum_in_the_root_is_refused()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Before>());
        group.Do(static (Scripted<Before> release) => release.Data = Before.Closed);

        group.Deploy(static () => new Scripted<After>());

        Assert.Contains("'Closed' is stored as 1", group.Fail(static (Scripted<After> release) => _ = release.Data).Reason);
    }

    [Fact]
    public void Migration_that_forgets_a_property_changes_no_row_unless_it_is_declared_lossy()
    {
        var group = new ScriptedGroup(1, static () => new Release<Noted>());
        group.Do(static (Release<Noted> release) => release.Prices[0] = new(1, "forgotten"));

        group.Deploy(static () => new Forgetful(isLossy: false));
        group.Advance(seconds: 5);

        Assert.Contains("migration 1 would lose 'Note'", group.Status.ReleaseConflict);
        Assert.Equal(0, RowValue.Decode(Assert.Single(group.RowsOf(RowKind.Table)).Value).Version);

        group.Deploy(static () => new Forgetful(isLossy: true));
        Assert.Equal([new Euros(1)], ValuesOf<Euros>(group));
    }

    [Fact]
    public void Index_is_right_whichever_release_has_led_before()
    {
        var group = Start(servers: 3, rows: 600);
        var old = group.Leader;
        var upgraded = group.Group.Servers.First(server => server != old);
        group.Deploy(static () => new Indexed(), upgraded);

        for (var round = 1; round <= 2; round++)
        {
            group.Do((Release<Euros> release) => release.Prices[round] = new(-round));
            group.MakeLeader(upgraded);
            Assert.Equal(600, group.RowsOf(RowKind.Index).Count);
            Assert.Equal(round, group.Get(static (Indexed indexed) => indexed.ByAmount.Keys.First()));
            group.MakeLeader(old);
            Assert.Empty(group.RowsOf(RowKind.Index));
        }
    }

    [Fact]
    public void New_index_is_used_before_its_entries_are_stored()
    {
        var group = Start(servers: 1, rows: 3000);
        group.Deploy(static () => new Indexed());
        AwaitCheck(group);

        var failure = group.Fail(static (Indexed indexed) =>
        {
            indexed.Prices.Remove(indexed.ByAmount.Reverse().Keys.First());
            Assert.Equal(2998, indexed.ByAmount.Reverse().Keys.First());
            indexed.Prices.Add(-1, new(2998));
        });

        Assert.InRange(group.RowsOf(RowKind.Index).Count, 0, 2000);
        Assert.Contains("would have the same value in the unique index", failure.Reason);
    }

    [Fact]
    public void Old_duplicates_in_a_new_unique_index_are_reported_and_kept()
    {
        var group = Start(servers: 1, rows: 2);
        group.Do(static (Release<Euros> release) => release.Prices[1] = new(0));

        group.Deploy(static () => new Indexed());
        group.Advance(seconds: 5);

        Assert.Contains(group.Log, static entry => $"{entry.Message}".Contains("same value in the unique index by-amount"));
        Assert.Contains("several rows", group.Fail(static (Indexed indexed) => indexed.ByAmount.TryGetValue(0, out _)).Reason);
    }

    [Fact]
    public void Migration_begins_only_when_all_servers_have_it_and_writing_never_stops()
    {
        var group = Start(servers: 3, rows: 600);
        var old = group.Leader;
        var upgraded = group.Group.Servers.Where(server => server != old).ToArray();
        group.Deploy(static () => new Migrated(), upgraded);
        group.MakeLeader(upgraded[0]);

        group.Do(static (Migrated release) => release.Prices[1] = new(release.Prices[1].Value + 500));
        var lossy = group.Try(static (Migrated release) => release.Prices[2] = new(199));
        group.MakeLeader(old);

        Assert.Contains("until migration 1 has begun", Assert.IsType<CommandNotSupported>(lossy).Reason);
        Assert.Equal([new(0), new(6), new(2)], ValuesOf<Euros>(group)[..3]);

        group.Deploy(static () => new Migrated(), old);
        group.Advance(seconds: 10);
        group.Do(static (Migrated release) => release.Prices[2] = new(199));

        Assert.Equal([new(0), new(600), new(199), new(300)], ValuesOf<Cents>(group)[..4]);
        Assert.All(group.RowsOf(RowKind.Table), static row => Assert.Equal(1, RowValue.Decode(row.Value).Version));
    }

    [Fact]
    public void Migration_that_is_held_back_can_be_rolled_back()
    {
        var group = Start(servers: 1, rows: 2);
        group.Configure = ScriptedGroup.With(static settings => settings with { StateMachineMaxVersion = 0 });
        group.Deploy(static () => new Migrated());
        group.Advance(seconds: 10);
        group.Do(static (Migrated release) => release.Prices[0] = new(700));

        group.Deploy(static () => new Release<Euros>());

        Assert.Equal([new(7), new(1)], ValuesOf<Euros>(group));
    }

    [Fact]
    public void Rows_of_an_older_backup_pass_all_migrations_after_its_restore()
    {
        var group = Start(servers: 1, rows: 3);
        var backup = group.BackUp();
        group.Deploy(static () => new MigratedTwice());
        group.Advance(seconds: 10);
        group.Do(static (MigratedTwice release) => release.Prices[1] = new(7));

        group.Restore(backup);
        group.Advance(seconds: 10);

        Assert.Equal([0, 1000, 2000], ValuesOf<Mills>(group).Select(static row => row.Count));
        Assert.All(group.RowsOf(RowKind.Table), static row => Assert.Equal(2, RowValue.Decode(row.Value).Version));
    }

    [Fact]
    public void Row_that_cannot_be_migrated_fails_only_its_requests_and_shows_in_health()
    {
        var group = Start(servers: 1, rows: 3);
        group.Do(static (Release<Euros> release) => release.Prices[1] = new(int.MaxValue));
        group.Deploy(static () => new Migrated());
        group.Advance(seconds: 5);

        Assert.Contains($"cannot read the row {Fingerprint.Of(1)} of Prices", group.Status.ReleaseConflict);
        Assert.Equal(200, group.Get(static (Migrated release) => release.Prices[2].Value));

        group.Do(static (Migrated release) => release.Prices.Remove(1));
        group.Advance(seconds: 15);

        Assert.Null(group.Status.ReleaseConflict);
    }

    [Fact]
    public void Migration_of_the_root_converts_it_once()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<int>());
        group.Do(static (Scripted<int> machine) => machine.Data = 7);
        group.Deploy(static () => new Grown());
        group.Advance(seconds: 5);

        group.Do(static (Grown grown) => grown.Data.Notes.Add("total", $"{++grown.Data.Total}"));

        Assert.Equal((71, "71"), group.Get(static (Grown grown) => (grown.Data.Total, grown.Data.Notes["total"])));
    }

    [Fact]
    public void Migrated_type_of_a_table_that_never_had_a_row_is_recorded()
    {
        var group = new ScriptedGroup(1, static () => new Migrated());
        group.Advance(seconds: 10);

        var recorded = ((TypedStateMachine)group.Leader.StateMachine!).Rows.Catalog.Entries;

        Assert.Contains(recorded, static entry => entry is { Name: "Prices", Version: 1 });
    }

    [Fact]
    public void Gap_in_the_migrations_is_refused_at_startup() =>
        Assert.Contains("number them 1, 2, 3", Assert.Throws<RaftConfigurationException>(new Migrated(2).Validate).Message);

    private static ScriptedGroup Start(int servers, int rows)
    {
        var group = new ScriptedGroup(servers, static () => new Release<Euros>());
        group.Do((Release<Euros> release) => release.Add(rows, static key => new Euros(key)));
        return group;
    }

    private static void AwaitCheck(ScriptedGroup group) =>
        group.RunUntil(() => group.Group.Leader?.StateMachine is TypedStateMachine { Rows.Check.IsComplete: true });

    private static List<TRow> ValuesOf<TRow>(ScriptedGroup group)
        where TRow : notnull => group.Get(static (Release<TRow> release) => release.Prices.Values.ToList());

    private enum Before
    {
        Open,
        Closed,
    }

    private enum After
    {
        Open,
        InProgress,
        Closed,
    }

    private sealed record Wrapped<T>(T Value);

    private sealed record Stamped(int Amount)
    {
        public Guid Token { get; init; } = Guid.NewGuid();
    }

    private sealed record Euros(int Amount);

    private sealed record Noted(int Amount, string? Note);

    [PayloadName("Order")]
    private sealed record Order(string Buyer, int Amount, List<Line> Lines);

    [PayloadName("Order")]
    private sealed record NotedOrder(string Buyer, int Amount, List<NotedLine> Lines, string? Note);

    [PayloadName("Line")]
    private sealed record Line(string Item, int Count);

    [PayloadName("Line")]
    private sealed record NotedLine(string Item, int Count, string? Note);

    private sealed record Cents(int Value);

    private sealed record Mills(int Count);

    private sealed class Books<TKey, TRow>
        where TKey : notnull
        where TRow : notnull
    {
        public Table<TKey, TRow> Prices { get; } = new();

        public Table<int, List<Euros>> Archive { get; } = new();
    }

    [RemovedProperty("Archive")]
    private sealed class Renamed
    {
        [PayloadName("Prices")]
        public Table<int, Euros> Tariffs { get; } = new();

        public Table<int, Euros> Added { get; } = new();
    }

    [RemovedProperty("Prices")]
    [RemovedProperty("Archive")]
    [RemovedProperty("Added")]
    private sealed class Replaced
    {
        public Table<int, Euros> Tariffs { get; } = new();
    }

    private class Release<TRow> : Scripted<Books<int, TRow>>
        where TRow : notnull
    {
        public Table<int, TRow> Prices => Data.Prices;

        public void Add(int count, Func<int, TRow> create) =>
            Enumerable.Range(0, count).ToList().ForEach(key => Prices.Add(key, create(key)));
    }

    private sealed class WithoutTables
    {
        public long Total { get; set; }
    }

    private class Indexed : Release<Euros>
    {
        public Indexed() => ByAmount = Index(static books => books.Prices, "by-amount", static row => row.Amount, unique: true);

        public TableIndex<int, int, Euros> ByAmount { get; }
    }

    private sealed class Forgetful : Release<Euros>
    {
        public Forgetful(bool isLossy) => Migrate(
            static books => books.Prices,
            version: 1,
            up: static (Noted old) => new Euros(old.Amount),
            down: static row => new Noted(row.Amount, null),
            lossy: isLossy);
    }

    private sealed class Rescaled : Indexed
    {
        public Rescaled() => Migrate(
            static books => books.Prices,
            version: 1,
            up: static (Euros old) => new Euros(100 * old.Amount),
            down: static row => new Euros(row.Amount / 100));
    }

    private sealed class Migrated : Release<Cents>
    {
        public Migrated(int version = 1) => Migrate(
            static books => books.Prices,
            version,
            up: static (Euros old) => new Cents(checked(100 * old.Amount)),
            down: static cents => new Euros(cents.Value / 100));
    }

    private sealed class MigratedTwice : Release<Mills>
    {
        public MigratedTwice()
        {
            Migrate(
                static books => books.Prices,
                version: 1,
                up: static (Euros old) => new Cents(100 * old.Amount),
                down: static cents => new Euros(cents.Value / 100));
            Migrate(
                static books => books.Prices,
                version: 2,
                up: static (Cents old) => new Mills(10 * old.Value),
                down: static mills => new Cents(mills.Count / 10));
        }
    }

    private sealed class Grown : Scripted<Shelves>
    {
        public Grown() => Migrate(1, static (int old) => new Shelves { Total = 10 * old }, static all => (int)all.Total / 10);
    }
}
