using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Hosting.Health;
using Raft.Tables;
using Raft.Tables.Queries;
using Raft.Tables.Rows;
using Raft.TestKit.Servers;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Releases;

/// <summary>Tests that a new build checks all data before it is ready, and that this never makes all servers unready.</summary>
public sealed class DataCheckTests
{
    [Fact]
    public void Unconvertible_row_stops_the_rollout_at_its_first_server_until_it_is_repaired()
    {
        var group = Start(servers: 3);
        group.Do(static (Registry old) => old.Register(50, Registry.Unconvertible));
        var first = FollowersOf(group)[0];

        Deploy(group, static () => new SplitRegistry(), first);
        Assert.Contains(
            $"cannot read the row {Fingerprint.Of(50)} of State: a name must have two parts", FindReadinessProblem(group, first));

        group.Do(static (Registry old) => old.Register(50));
        group.Advance(seconds: 1);
        Assert.Null(FindReadinessProblem(group, first));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Release_on_all_servers_serves_the_other_rows_and_migrates_only_after_the_repair(int servers)
    {
        var group = Start(servers);
        group.Do(static (Registry old) => Array.ForEach([50, 60], key => old.Register(key, Registry.Unconvertible)));

        Deploy(group, static () => new SplitRegistry());

        AssertAllReady(group);
        Assert.EndsWith("(one of 2 findings)", group.Status.ReleaseConflict);
        Assert.Equal(7, group.Get(static (SplitRegistry next) => next.ByEmail["7@shop.test"].Keys.Single()));
        var incomplete = group.Fail(static (SplitRegistry next) => Record.Exception(() => next.ByLast.Contains("Lee")));
        Assert.Contains($"by-last lacks a row, because this release cannot read the row {Fingerprint.Of(50)}", incomplete.Reason);
        Assert.Contains("by-last lacks a row", group.Fail(static (SplitRegistry next) => next.Register(500)).Reason);

        group.Do(static (SplitRegistry next) => next.Register(50));
        group.Advance(seconds: 5);
        Assert.Equal(0, group.Status.Configuration.StateMachineVersion);

        group.Do(static (SplitRegistry next) => next.Data.Remove(60));
        group.Advance(seconds: 5);
        Assert.Equal((1, null), (group.Status.Configuration.StateMachineVersion, group.Status.ReleaseConflict));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Slow_check_of_the_same_build_does_not_keep_the_other_servers_unready()
    {
        const int Rows = 6000;
        var group = Start(servers: 3, rows: Rows);
        var slow = FollowersOf(group)[0];
        var checkedRows = 0;
        static void RefuseLast(Person person) => Assert.NotEqual($"Ann {Rows - 1}", person.Name);
        IndexedRegistry CreateCounting() => new(person =>
        {
            checkedRows++;
            RefuseLast(person);
        });

        // One server starts again and again, so it never reaches the bad row.
        group.Deploy(static () => new IndexedRegistry(RefuseLast));
        for (var start = 0; start < 6; start++)
        {
            checkedRows = 0;
            group.Deploy(CreateCounting, slow);
            group.RunUntil(() => checkedRows > Rows * 2 / 3);
        }

        Assert.All(group.Group.Servers.Except([slow]), server => Assert.Null(FindReadinessProblem(group, server)));
    }

    [Fact]
    public void Bad_row_of_the_last_old_leader_prevents_the_migration_but_leaves_all_servers_ready()
    {
        var group = Start(servers: 3);
        var last = group.Leader;
        Array.ForEach(FollowersOf(group), follower => Deploy(group, static () => new SplitRegistry(), follower));

        group.Do(static (Registry old) => old.Register(50, Registry.Unconvertible));
        group.Advance(seconds: 5);
        AssertAllReady(group);
        Assert.All(FollowersOf(group), server => Assert.Contains(Fingerprint.Of(50), StatusOf(group, server).ReleaseConflict));

        Deploy(group, static () => new SplitRegistry(), last);
        AssertAllReady(group);
        Assert.Equal(0, group.Status.Configuration.StateMachineVersion);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("Ann 7")]
    public void Hotfix_is_refused_only_if_it_adds_findings(string? alsoRefused)
    {
        var group = Start(servers: 3);
        group.Do(static (Registry old) => old.Register(50, Registry.Unconvertible));
        Deploy(group, static () => new SplitRegistry());
        var first = FollowersOf(group)[0];

        Deploy(group, () => new Hotfix(alsoRefused), first);

        Assert.Equal(alsoRefused is not null, StatusOf(group, first).IsReleaseRefused);
    }

    [Fact]
    public void Rollback_is_ready_although_the_later_release_has_left_data_that_it_cannot_use()
    {
        var group = Start(servers: 3);
        Deploy(group, static () => new Scripted<Table<int, Person>>());
        group.Do(static (Scripted<Table<int, Person>> later) => later.Data[500] = new Person("Bob", "7@shop.test"));
        var first = FollowersOf(group)[0];

        Deploy(group, static () => new Registry(), first);

        Assert.Null(FindReadinessProblem(group, first));
        Assert.Contains($"{Fingerprint.Of(7)} and {Fingerprint.Of(500)} of State", StatusOf(group, first).ReleaseConflict);
    }

    [Fact]
    public void Rollback_is_ready_even_if_its_build_has_always_had_a_finding()
    {
        var group = Start(servers: 3);
        group.Do(static (Registry old) => old.Register(1, "Ann 2"));
        Deploy(group, static () => new IndexedRegistry());
        Deploy(group, static () => new Registry());

        Deploy(group, static () => new IndexedRegistry(), FollowersOf(group)[0]);

        AssertAllReady(group);
    }

    [Fact]
    public void Migration_that_exceeds_the_quota_waits_until_rows_are_removed_also_after_a_restart()
    {
        var group = Start(servers: 1);
        group.Configure = ScriptedGroup.With(static all => all with { Transactions = all.Transactions with { Quota = 80_000 } });

        Deploy(group, static () => new Padded(width: 1000));
        Deploy(group, static () => new Padded(width: 1000));
        Assert.Equal(0, group.Status.Configuration.StateMachineVersion);
        Assert.Contains("migrations of this release", group.Status.ReleaseConflict);

        group.Do(static (Padded next) => next.Data.From(40).Keys.ToList().ForEach(key => next.Data.Remove(key)));
        group.Advance(seconds: 5);
        Assert.Equal(1, group.Status.Configuration.StateMachineVersion);
    }

    [Theory]
    [InlineData(300_000, 0)]
    [InlineData(600_000, 1)]
    public void Migrations_of_replicas_that_share_their_memory_must_fit_together(int limit, int version)
    {
        var group = Start(servers: 3);
        var memory = new RowMemory(limit);
        group.Configure = environment => environment with { Layer = new TypedLayer { RowMemory = memory } };

        Deploy(group, static () => new Padded(width: 1000));

        Assert.Equal(version, group.Status.Configuration.StateMachineVersion);
        Assert.InRange(memory.Used, 0, limit);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Refused_release_leaves_the_election_to_a_fit_one(int follower)
    {
        var group = Start(servers: 3);
        group.Do(static (Registry old) => old.Register(50, Registry.Unconvertible));
        var refused = FollowersOf(group)[follower];
        Deploy(group, static () => new SplitRegistry(), refused);

        for (var round = 0; round < 5; round++)
        {
            var leader = group.Leader;
            group.Group.Kill(leader);
            Assert.NotSame(refused, group.Leader);
            group.Group.Start(leader);
            group.Advance(seconds: 10);
        }
    }

    [Fact]
    public void Admitted_release_reports_a_later_finding_and_is_not_refused()
    {
        var group = Start(servers: 3);
        var first = FollowersOf(group)[0];
        Deploy(group, static () => new SplitRegistry(), first);
        Assert.Null(StatusOf(group, first).ReleaseConflict);

        group.Do(static (Registry old) => old.Register(50, Registry.Unconvertible));
        group.Advance(seconds: 1);

        Assert.True(StatusOf(group, first) is { ReleaseConflict: not null, IsReleaseRefused: false });
    }

    [Fact]
    public void Row_that_grows_nearly_to_the_limit_is_migrated()
    {
        var group = Start(servers: 1, rows: 2);

        Deploy(group, static () => new Padded(width: (1 << 20) - 2048));

        Assert.All(group.RowsOf(RowKind.Table), static row => Assert.InRange(row.Length, 1_000_000, int.MaxValue));
    }

    [Fact]
    public void Row_that_the_backfill_has_skipped_is_visited_once_its_finding_is_gone()
    {
        var group = Start(servers: 1);

        Deploy(group, static () => new IndexedRegistry(static person => Assert.NotEqual("Ann 7", person.Name)));
        Deploy(group, static () => new IndexedRegistry());

        Assert.Equal(200, group.RowsOf(RowKind.Index).Count);
    }

    [Fact]
    public void Index_that_exceeds_the_quota_is_worse_than_any_finding_of_the_old_release()
    {
        var group = Start(servers: 3, rows: 1000);
        Deploy(group, static () => new Scripted<Table<int, Person>>());
        group.Do(static (Scripted<Table<int, Person>> plain) => plain.Data[-1] = new Person("Bob", "7@shop.test"));
        Deploy(group, static () => new Registry());
        var quota = group.Metrics.Quota!.UsedBytes + 10_000;
        var first = FollowersOf(group)[0];
        group.Configure = ScriptedGroup.With(all => all with { Transactions = all.Transactions with { Quota = quota } });

        Deploy(group, static () => new IndexedRegistry(), first);

        Assert.True(StatusOf(group, first).IsReleaseRefused);
    }

    [Fact]
    public void Duplicates_in_a_new_unique_index_stop_the_rollout_until_the_last_is_changed()
    {
        var group = Start(servers: 3);
        group.Do(static (Registry old) => Array.ForEach([1, 2, 3], key => old.Register(key, "Bob")));
        var first = FollowersOf(group)[0];
        Deploy(group, static () => new IndexedRegistry(), first);

        group.Do(static (Registry old) => old.Data.Remove(2));
        group.Advance(seconds: 1);
        Assert.Contains(
            $"{Fingerprint.Of(1)} and {Fingerprint.Of(3)} of State have the same value in the unique index by-name",
            FindReadinessProblem(group, first));

        group.Do(static (Registry old) => old.Register(3));
        group.Advance(seconds: 1);
        Assert.Null(FindReadinessProblem(group, first));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void New_build_computes_each_index_value_once_and_a_restart_computes_none(bool takesSnapshot)
    {
        var calls = 0;
        var group = Start(servers: 1);

        Deploy(group, () => new IndexedRegistry(_ => calls++));
        group.Ask(takesSnapshot ? new TakeSnapshot() : new ApplyBarrier());
        Deploy(group, () => new IndexedRegistry(_ => calls++));

        AssertAllReady(group);
        Assert.Equal((100, 200), (calls, group.RowsOf(RowKind.Index).Count));
    }

    [Fact]
    public void Index_whose_text_has_changed_but_not_its_values_is_not_built_again()
    {
        var group = Start(servers: 1, rows: 3000);
        var before = group.Status.LastLogIndex;

        Deploy(group, static () => new Reworded());

        // The new term's first entry, and the stamp.
        Assert.Equal(before + 2, group.Status.LastLogIndex);
    }

    [Fact]
    public void Status_shows_the_check_and_the_backfill_while_queries_wait_only_for_the_check()
    {
        var group = Start(servers: 1, rows: 3000);
        group.Deploy(static () => new IndexedRegistry());
        group.RunUntil(() => group.Group.Leader?.Observe() is { } node && node.LastApplied == node.Log.LastIndex);
        var command = group.Try(static (IndexedRegistry next) => next.ByName.Contains("Ann 2999"));
        var checking = group.Status;

        Assert.True(group.Get(static (IndexedRegistry next) => next.ByName.Contains("Ann 2999")));

        Assert.Contains("until this server has checked the rows", Assert.IsType<Unavailable>(command).Message);
        Assert.Matches(@"checking the data \(\d+ of 3000 rows\)", HealthRules.FindReadinessProblem(checking));
        Assert.Contains("In progress: checking the data", new ClusterHealth([GroupHealth.Of("test", [checking])]).Verdict);
        group.Advance(seconds: 5);
        Assert.Empty(group.Status.DataProgress);
    }

    [Fact]
    public void New_leader_uses_its_index_at_once_and_reports_the_build()
    {
        var group = Start(servers: 3, rows: 3000);
        var first = FollowersOf(group)[0];
        Deploy(group, static () => new IndexedRegistry(), first);
        group.Do(static (Registry old) => old.Register(2999, "Bob"));

        group.Ask(new TransferLeadership(first.Id));
        var duplicate = group.Fail(static (IndexedRegistry next) => next.Register(-1, "Bob"));

        Assert.Contains("would have the same value in the unique index", duplicate.Reason);
        Assert.Equal(new(DataActivity.IndexBuild, "State", 0, 3000), Assert.Single(group.Status.DataProgress) with { Rows = 0 });
    }

    [Fact]
    public void Index_that_exceeds_the_quota_is_a_finding()
    {
        var group = Start(servers: 3, rows: 1000);
        var quota = group.Metrics.Quota!.UsedBytes + 10_000;
        var first = FollowersOf(group)[0];
        group.Configure = ScriptedGroup.With(all => all with { Transactions = all.Transactions with { Quota = quota } });

        Deploy(group, static () => new IndexedRegistry(), first);
        Assert.Contains("raise raft.transactions.quota", FindReadinessProblem(group, first));

        group.Do(static (Registry old) => old.Data.From(100).Keys.ToList().ForEach(key => old.Data.Remove(key)));
        group.Advance(seconds: 5);
        Assert.Null(FindReadinessProblem(group, first));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Row_on_which_the_code_hangs_is_a_finding_and_can_be_removed()
    {
        var release = new TaskCompletionSource();
        var group = Start(servers: 1);
        group.Configure = static environment => environment with { RunHandlers = HandlerThread.TryRun };

        Deploy(group, () => new IndexedRegistry(person => release.Task.Wait(person.Name == "Ann 7" ? Timeout.Infinite : 0)));
        Assert.Contains(
            $"cannot check the row {Fingerprint.Of(7)} of State, because its code did not return", group.Status.ReleaseConflict);

        group.Do(static (IndexedRegistry next) => next.Data.Remove(7));
        release.SetResult();
        Assert.Equal(99, group.Get(static (IndexedRegistry next) => next.ByName.Keys.Count()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Spare_threads_save_the_check_work_but_change_no_result(bool canCreateMachine)
    {
        var group = Start(servers: 1);
        Assert.IsNotAssignableFrom<RaftFailure>(group.Ask(new TakeSnapshot()));
        var isSpare = false;
        var ownChecks = 0;
        var spareChecks = 0;
        var workers = new QueryWorkers { Scans = new() { RowsPerPart = 20, TryStart = RunAhead } };
        group.Configure = environment => environment with { Layer = new TypedLayer { Queries = workers } };

        Deploy(group, Create);

        Assert.Contains($"cannot compute the index by-name for the row {Fingerprint.Of(50)}", group.Status.ReleaseConflict);
        Assert.Equal(canCreateMachine ? 100 : 0, spareChecks);

        // The scan repeats only the finding. Because of that finding, the other 99 rows are checked again after their backfill.
        Assert.Equal(canCreateMachine ? 1 + 99 : 100 + 99, ownChecks);
        Assert.Contains("by-name lacks a row", group.Fail(static (IndexedRegistry next) => next.ByName.Contains("Ann")).Reason);
        group.Do(static (IndexedRegistry next) => next.Data.Remove(50));
        Assert.Equal(99, group.Get(static (IndexedRegistry next) => next.ByName.Keys.Count()));

        IndexedRegistry Create()
        {
            var isOwn = !isSpare;
            Assert.True(isOwn || canCreateMachine);
            return new(person =>
            {
                _ = isOwn ? ownChecks++ : spareChecks++;
                Assert.NotEqual("Ann 50", person.Name);
            });
        }

        bool RunAhead(Action work)
        {
            isSpare = true;
            work();
            isSpare = false;
            return true;
        }
    }

    [Fact]
    public void Row_whose_check_has_timed_out_once_is_checked_again()
    {
        var group = Start(servers: 3);
        var timeouts = 1;
        group.Configure = environment => environment with
        {
            RunHandlers = (work, watch, limit) => timeouts-- <= 0 && environment.RunHandlers(work, watch, limit),
        };
        var first = FollowersOf(group)[0];

        Deploy(group, static () => new IndexedRegistry(), first);

        Assert.Contains(group.Log, static entry => $"{entry.Message}".Contains("did not return", StringComparison.Ordinal));
        Assert.Null(FindReadinessProblem(group, first));
    }

    [Fact]
    public void Index_that_does_not_fit_into_memory_waits_for_its_backfill_and_the_others_work()
    {
        var group = Start(servers: 3, rows: 400);
        Deploy(group, static () => new IndexedRegistry());
        var quota = group.Metrics.Quota!.UsedBytes * 11 / 10;
        group.Configure = ScriptedGroup.With(all => all with { Transactions = all.Transactions with { Quota = quota } });
        var first = FollowersOf(group)[0];

        Deploy(group, static () => new Shouting(), first);
        var check = ((TypedStateMachine)first.StateMachine!).Rows.Check!;
        Assert.Null(FindReadinessProblem(group, first));
        var table = ((TypedStateMachine)first.StateMachine!).Schema.Tables[0];
        Assert.Equal([true, false], table.Indexes.Select(index => check.FindDelay(table, index) is null));

        group.MakeLeader(first);
        Assert.Equal(400, group.Get(static (Shouting next) => next.ByName.StartsWith("ANN").Keys.Count()));
    }

    [Fact]
    public void Row_that_a_release_would_alter_is_refused_by_an_admitted_server()
    {
        var group = new ScriptedGroup(1, static () => new Scripted<Table<string, Person>>());
        group.Do(static (Scripted<Table<string, Person>> old) =>
        {
            old.Data["a"] = new Person("Ann", "a");
            old.Data["b"] = new Person("Bob ", "b");
            old.Data["c "] = new Person("Cy", "c");
        });

        Deploy(group, static () => new Scripted<Table<TrimmedKey, TrimmedPerson>>());

        AssertAllReady(group);
        Assert.Equal([true, false, false], "abc".Select(key => IsServed(rows => _ = rows.From(new($"{key}")).First())));

        bool IsServed(Action<Table<TrimmedKey, TrimmedPerson>> request)
        {
            Action<Scripted<Table<TrimmedKey, TrimmedPerson>>> handler = release => request(release.Data);
            Assert.Equal(group.TryRead(handler) is ReadResult, group.Try(handler) is Applied);
            return group.Try(handler) is Applied;
        }
    }

    [Fact]
    public void Migration_that_gives_another_result_each_time_fails_the_check()
    {
        var group = Start(servers: 3);
        var first = FollowersOf(group)[0];

        Deploy(group, static () => new Randomizing(), first);

        Assert.Contains("gives 'Email' another value each time", FindReadinessProblem(group, first));
    }

    [Fact]
    public void Rollback_is_ready_and_loses_only_the_table_that_it_would_misread()
    {
        var group = new ScriptedGroup(3, static () => new Scripted<Unpaired>());
        group.Advance(seconds: 5);
        var beforeTheTable = group.BackUp();
        Deploy(group, static () => new Scripted<Pair<int>>());
        Deploy(group, static () => new Scripted<Unpaired>());
        group.Restore(beforeTheTable);
        Deploy(group, static () => new Scripted<Pair<string>>());
        group.Do(static (Scripted<Pair<string>> later) => later.Data.Changed[1] = "a");

        Deploy(group, static () => new Scripted<Pair<int>>());

        AssertAllReady(group);
        group.Do(static (Scripted<Pair<int>> old) => old.Data.Same[1] = 1);
        Assert.Contains("is stored as string", group.Fail(static (Scripted<Pair<int>> old) => _ = old.Data.Changed[1]).Reason);
    }

    [Fact]
    public void Restore_of_a_backup_that_this_release_would_misread_is_refused()
    {
        var source = new ScriptedGroup(1, static () => new Scripted<Pair<string>>());
        source.Do(static (Scripted<Pair<string>> other) => other.Data.Changed[1] = "a");
        var backup = source.BackUp();
        var group = new ScriptedGroup(3, static () => new Scripted<Pair<int>>());
        group.Do(static (Scripted<Pair<int>> own) => own.Data.Changed[1] = 7);

        var id = Assert.IsType<RestoreBegun>(group.Ask(new BeginRestore(backup.Length, Crc32C.Of(backup)))).RestoreId;
        group.Ask(new RestoreBlock(id, 0, backup));

        Assert.Contains("would misread this backup", Assert.IsType<RestoreRefused>(group.Ask(new CompleteRestore(id))).Message);
        Assert.Equal(7, group.Get(static (Scripted<Pair<int>> own) => own.Data.Changed[1]));
    }

    [Fact]
    public void Finding_beyond_the_first_ones_gets_its_cause_once_those_are_repaired()
    {
        var group = Start(servers: 1);
        group.Do(static (Registry old) => old.Data.Keys.ToList().ForEach(key => old.Register(key, Registry.Unconvertible)));
        Deploy(group, static () => new SplitRegistry());

        group.Do(static (SplitRegistry next) => next.Data.Before(99).Keys.ToList().ForEach(key => next.Data.Remove(key)));
        group.Advance(seconds: 1);

        Assert.Contains($"{Fingerprint.Of(99)} of State: a name must have two parts", group.Status.ReleaseConflict);
    }

    private static ScriptedGroup Start(int servers, int rows = 100)
    {
        var group = new ScriptedGroup(servers, static () => new Registry());
        group.Do((Registry old) => Enumerable.Range(0, rows).ToList().ForEach(key => old.Register(key)));
        return group;
    }

    private static void Deploy(ScriptedGroup group, Func<TypedStateMachine> release, params SimulatedServer[] servers)
    {
        group.Deploy(release, servers);
        group.Advance(seconds: 15);
    }

    private static SimulatedServer[] FollowersOf(ScriptedGroup group) => [.. group.Group.Servers.Except([group.Leader])];

    private static RaftStatus StatusOf(ScriptedGroup group, SimulatedServer server)
    {
        RaftStatus? status = null;
        group.Group.Ask(server, new GetStatus(), response => status = (RaftStatus)response);
        group.RunUntil(() => status is not null);
        return status!;
    }

    private static string? FindReadinessProblem(ScriptedGroup group, SimulatedServer server) =>
        HealthRules.FindReadinessProblem(StatusOf(group, server));

    private static void AssertAllReady(ScriptedGroup group) =>
        Assert.All(group.Group.Servers, server => Assert.Null(FindReadinessProblem(group, server)));

    private sealed record TrimmedKey(string Value)
    {
        public string Value { get; } = Value.Trim();
    }

    private sealed record TrimmedPerson(string Name, string Email)
    {
        public string Name { get; } = Name.Trim();
    }

    private sealed class Pair<T>
        where T : notnull
    {
        public Table<int, int> Same { get; } = new();

        public Table<int, T> Changed { get; } = new();
    }

    private sealed class Unpaired
    {
        public Table<int, int> Same { get; } = new();
    }

    private sealed class Shouting : Registry
    {
        public Shouting() => ByName = Index(static all => all, "by-name", one => one.Name.ToUpperInvariant(), unique: true);

        public TableIndex<string, int, Person> ByName { get; }
    }

    private sealed class Randomizing : Scripted<Table<int, Person>>
    {
        public Randomizing() => Migrate(
            static all => all, version: 1, up: (Person old) => old with { Email = $"{Guid.NewGuid()}" },
            down: static one => one, lossy: true);
    }

    private sealed class Hotfix(string? alsoRefused) : SplitRegistry(alsoRefused);

    private sealed class Padded : Scripted<Table<int, Person>>
    {
        public Padded(int width) => Migrate(
            static all => all,
            version: 1,
            up: (Person old) => old with { Name = old.Name.PadRight(width) },
            down: static person => person with { Name = person.Name.TrimEnd() });
    }

    private sealed class Reworded : Scripted<Table<int, Person>>
    {
        public Reworded() => Index(static all => all, "by-email", static person => person.Email.Trim(), unique: true);
    }
}
