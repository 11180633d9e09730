using System.Text.Json;
using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Locks;

/// <summary>
/// Tests the coordinator's rules for locks, leases, elections and semaphores, by example and with random commands.
/// </summary>
public sealed class CoordinatorTests
{
    private const long TimeToLive = 10_000;
    private Coordinator _coordinator = new();
    private long _index;
    private long _now = 1_000_000;
    private long _ticket;
    private int _level;

    [Fact]
    public void Lock_is_granted_to_one_owner_and_then_to_the_first_waiter()
    {
        EnterAll("a", "b", "c");
        var first = Token(new Acquire("file", "a", 1));
        Assert.Equal(new Held("a"), Send(new Acquire("file", "b", 1)));
        Assert.Equal(new Waiting(0, TimeToLive), Send(new Acquire("file", "b", 2, IsWaiting: true)));
        Assert.Equal(new Waiting(1, TimeToLive), Send(new Acquire("file", "c", 1, IsWaiting: true)));
        Assert.Equal(first, Token(new Acquire("file", "a", 1)));

        Send(new Release("file", "a", 1));
        var second = Token(new Acquire("file", "b", 2));
        Assert.True(second > first);
        Assert.Equal(new Waiting(0, TimeToLive), Send(new Acquire("file", "c", 1)));
    }

    [Theory]
    [InlineData(GroupLevel.EnteringAcquire - 1, 3)]
    [InlineData(GroupLevel.EnteringAcquire, 1)]
    public async Task Claim_of_a_new_owner_takes_one_command_if_the_level_allows(int level, int commands)
    {
        _level = level;
        var claim = new RequestClaim(group: null!, new("file", "a", 0), TimeToLive, command => Task.FromResult(Send(command)));

        Assert.IsType<Granted>(await claim.AcquireAsync(TimeSpan.Zero, TimeProvider.System, default));

        Assert.Equal((commands, "a"), (_index, Assert.Single(Inspect("file").Holders).Claim.Owner));
        Send(claim.Leave);
        Assert.Empty(Inspect("file").Holders);
    }

    /// <summary>The previous release skips the property that it does not know.</summary>
    [Fact]
    public void Entering_claim_below_its_level_acts_like_one_without_the_property()
    {
        _level = GroupLevel.EnteringAcquire - 1;
        var (random, previous) = (new Random(7), new Coordinator());
        for (var step = 0; step < 2000; step++)
        {
            _now += random.Next(100);
            var request = ReadCommand(AnyCommand(random));
            var (plain, entering) = request is Acquire acquire && random.Next(2) == 0
                ? (acquire with { Incarnation = Acquire.NoIncarnation },
                    acquire with { Incarnation = Acquire.NoIncarnation, EnterFor = TimeToLive })
                : (request, request);
            var command = CommandOf(CoordinationJson.Write(entering));
            var expected = Read(previous.Apply(command with { Bytes = CoordinationJson.Write(plain) }));

            Assert.Equal(expected, Read(_coordinator.Apply(command)));
        }

        Assert.Equal(StateMachineCheck.WriteSnapshot(previous), StateMachineCheck.WriteSnapshot(_coordinator));
    }

    [Fact]
    public void List_pages_through_a_prefix_and_counts_the_waiters_that_it_leaves_out()
    {
        string[] owners = [.. Enumerable.Range(10, 30).Select(static number => $"owner {number}")];
        EnterAll(owners);
        foreach (var (ticket, name) in ((string[])["other", "job/c", "job/a", "job/b"]).Index())
        {
            Array.ForEach(owners, owner => Send(new Acquire(name, owner, ticket + 1, IsWaiting: true)));
        }

        var first = List(new ListResources("job/", Limit: 2));
        var second = List(new ListResources("job/", Limit: 2, After: "job/b"));

        Assert.Equal(["job/a", "job/b", "job/c"], first.Resources.Concat(second.Resources).Select(static one => one.Name));
        Assert.Equal((true, false), (first.HasMore, second.HasMore));
        Assert.Equal((1, 29), (first.Resources[0].HolderCount, first.Resources[0].WaiterCount));
        Assert.Equal(owners[1..21], first.Resources[0].First.Waiting.Select(static claim => claim.Owner));

        ResourcePage List(ListResources query) => JsonSerializer.Deserialize(
            (byte[])_coordinator.Query(new ReadOnlyMemory<byte>(CoordinationJson.Write(query)))!,
            CoordinationJson.Default.ResourcePage)!;
    }

    /// <summary>
    /// Simulates a group that was lost, along with the locks granted after its last backup, and was bootstrapped again from
    /// that backup.
    /// </summary>
    [Fact]
    public void Fencing_tokens_keep_increasing_after_a_backup_is_imported()
    {
        EnterAll("a");
        var backup = StateMachineCheck.WriteSnapshot(_coordinator);
        _index = 10_000;
        var lost = Token(new Acquire("file", "a", 1));

        (_coordinator, _index) = (new Coordinator(), 5);
        Import(backup);
        EnterAll("a");
        var next = Token(new Acquire("file", "a", 1));
        Assert.True(next > lost);
        Assert.True(Token(new Acquire("window", "a", 2)) > next);
    }

    /// <summary>
    /// The coordinator retains a lock owner for a minute after each release, but a lock that the owner acquires in that
    /// period still expires on time.
    /// </summary>
    [Fact]
    public void Reacquired_lock_expires_after_the_most_recently_requested_time_to_live()
    {
        var worker = new Acquire("file", "worker", 0, TimeToLive: TimeToLive);
        var incarnation = Enter("worker");
        Send(new Release("file", "worker", 0, Token(worker with { Incarnation = incarnation, TimeToLive = 10 * TimeToLive })));
        Enter("worker");
        Token(worker with { Incarnation = incarnation });

        _now += TimeToLive;
        Enter("other");
        Send(new Release("file", "other", 1, Token(new Acquire("file", "other", 1))));
        Assert.Equal(new Expired(), Send(worker with { Incarnation = incarnation }));
        Token(worker with { Incarnation = Enter("worker") });
        Assert.IsType<Refused>(Send(new Release("file", "worker", 0)));
    }

    /// <summary>
    /// Over HTTP, each lock acquisition may register its own owner, so there can be hundreds of new owners per second.
    /// </summary>
    [Fact]
    public void Owners_retained_only_after_a_release_are_evicted_for_new_owners()
    {
        _coordinator = new Coordinator(new CoordinationLimits { Owners = 20 });
        EnterAll("idle", "holder");
        var held = Token(new Acquire("window", "holder", 0));
        for (var number = 0; number < 100; number++, _now++)
        {
            EnterAll($"{number}");
            Send(new Release("file", $"{number}", 0, Token(new Acquire("file", $"{number}", 0))));
        }

        Assert.IsType<KeptAlive>(Send(new KeepAlive("idle")));
        Assert.IsType<KeptAlive>(Send(new KeepAlive("holder", Token: held)));
    }

    /// <summary>A lock holder is unaware that a backup was imported, and keeps working under the lock.</summary>
    [Fact]
    public void Lock_stays_with_its_holder_when_an_older_state_is_imported()
    {
        EnterAll("a", "b");
        Token(new Acquire("file", "b", 1));
        Send(new Add("invoices", 1));
        var backup = StateMachineCheck.WriteSnapshot(_coordinator);
        Send(new Release("file", "b", 1));
        Send(new Add("invoices", 1));
        var held = Token(new Acquire("file", "a", 1));

        Import(backup);
        Assert.Equal(new Held("a"), Send(new Acquire("file", "b", 2)));
        Assert.Equal(held, Token(new Acquire("file", "a", 1)));
        Assert.Equal(new Counted(1), Send(new Add("invoices", 0)));
        Send(new Release("file", "a", 1));
        Assert.True(Token(new Acquire("file", "b", 3)) > held);
    }

    /// <summary>
    /// Akka's shards release their leases in the background, so a release may arrive after the owner has reacquired the lock.
    /// </summary>
    [Fact]
    public void Delayed_release_does_not_end_a_later_grant()
    {
        EnterAll("a");
        var first = Token(new Acquire("file", "a", 1));
        Send(new Release("file", "a", 1));
        var second = Token(new Acquire("file", "a", 2));
        Assert.True(second > first);
        Send(new Release("file", "a", 1));
        Assert.Equal(second, Token(new Acquire("file", "a", 2)));
    }

    /// <summary>
    /// HTTP clients do not number their lock requests with tickets, so without a fencing token the coordinator cannot
    /// determine which grant a release refers to.
    /// </summary>
    [Fact]
    public void Release_without_a_token_never_ends_a_later_grant_even_after_expiry_and_a_restore()
    {
        EnterAll("a");
        var token = Token(new Acquire("file", "a", 0));
        Assert.IsType<Refused>(Send(new Release("file", "a", 0)));
        Assert.Equal(new Done(), Send(new Release("file", "a", 0, token)));
        EnterAll("a");
        var snapshot = StateMachineCheck.WriteSnapshot(_coordinator);
        _coordinator = new Coordinator();
        Restore(snapshot);

        _now += 3 * TimeToLive;
        EnterAll("a");
        Assert.IsType<Granted>(Send(new Acquire("file", "a", 0)));
        Assert.IsType<Refused>(Send(new Release("file", "a", 0)));
    }

    /// <summary>
    /// The network may deliver an acquire command after the release or rejection of the same request. A lock granted then
    /// would never be released.
    /// </summary>
    [Fact]
    public void Delayed_acquire_of_an_ended_claim_is_rejected_as_outdated()
    {
        EnterAll("a", "b");
        Send(new Release("file", "a", 1));
        Assert.Equal(new Outdated(), Send(new Acquire("file", "a", 1)));
        Assert.IsType<Granted>(Send(new Acquire("file", "b", 1)));
        Assert.Equal(new Held("b"), Send(new Acquire("file", "a", 2)));
        Send(new Release("file", "b", 1));
        Assert.Equal(new Outdated(), Send(new Acquire("file", "a", 2, IsWaiting: true)));
    }

    [Fact]
    public void Process_restarted_at_the_same_address_reacquires_its_lock_immediately()
    {
        Enter("a1", "10.0.0.1:4053");
        Enter("b", "10.0.0.2:4053");
        var old = Token(new Acquire("file", "a1", 1));
        Assert.IsType<Granted>(Send(new Acquire("window", "a1", 2)));
        Assert.Equal(new Waiting(0, TimeToLive), Send(new Acquire("file", "b", 1, IsWaiting: true)));

        var incarnation = Enter("a2", "10.0.0.1:4053");
        Assert.True(Token(new Acquire("file", "a2", 1, Incarnation: incarnation)) > old);
        Assert.Equal(new Waiting(0, TimeToLive), Send(new Acquire("file", "b", 1, IsWaiting: true)));

        // A lock that the new process does not request stays with the dead owner until it expires; other processes may rely
        // on that.
        Assert.Equal(new Held("a1"), Send(new Acquire("window", "b", 2)));
        _now += TimeToLive / 2;
        Send(new KeepAlive("a2"));
        Send(new KeepAlive("b"));
        _now += TimeToLive / 2;
        Assert.IsType<Granted>(Send(new Acquire("window", "b", 3)));
        Assert.Equal(new Held("a2"), Send(new Acquire("file", "b", 4)));
    }

    /// <summary>The network may deliver a dead process's message after its successor has started.</summary>
    [Fact]
    public void Delayed_message_from_a_dead_process_does_not_take_its_successors_lock()
    {
        var dead = Enter("a1", "10.0.0.1:4053");
        var incarnation = Enter("a2", "10.0.0.1:4053");
        var held = Token(new Acquire("file", "a2", 1, Incarnation: incarnation));
        Assert.Equal(new Held("a2"), Send(new Acquire("file", "a1", 1, Incarnation: dead)));

        // All of the dead process's messages are delivered again after the group has removed its owner.
        Send(new Leave("a1"));
        Assert.NotEqual(dead, Enter("a1", "10.0.0.1:4053"));
        Assert.Equal(new Expired(), Send(new Acquire("file", "a1", 1, Incarnation: dead)));
        Assert.Equal(held, Token(new Acquire("file", "a2", 1, Incarnation: incarnation)));
    }

    /// <summary>Two claims of one owner occur when, for example, two tasks in one process request the same lock.</summary>
    [Fact]
    public void Two_claims_of_the_same_owner_are_mutually_exclusive()
    {
        EnterAll("a");
        Assert.IsType<Granted>(Send(new Acquire("file", "a", 1)));
        Assert.IsType<Waiting>(Send(new Acquire("file", "a", 2, IsWaiting: true)));
        Send(new Release("file", "a", 1));
        Assert.IsType<Granted>(Send(new Acquire("file", "a", 2)));
    }

    [Fact]
    public void Owner_that_is_not_renewed_loses_all_its_locks()
    {
        EnterAll("a", "b");
        var old = Token(new Acquire("file", "a", 1));
        Send(new Acquire("window", "a", 2));
        Send(new Acquire("file", "b", 1, IsWaiting: true));
        _now += TimeToLive - 1;
        Assert.Equal(new KeptAlive(TimeToLive), Send(new KeepAlive("b")));
        Assert.Equal("a", Assert.Single(Inspect("file").Holders).Claim.Owner);

        _now++;
        Assert.Equal(new Expired(), Send(new KeepAlive("a")));
        Assert.Equal(new Expired(), Send(new Acquire("window", "a", 2)));
        Assert.True(Token(new Acquire("file", "b", 1)) > old);
        Assert.Empty(Inspect("window").Holders);
    }

    [Fact]
    public void One_renewal_extends_all_locks_of_an_owner()
    {
        EnterAll("a");
        var tokens = Enumerable.Range(1, 1000).Select(number => Token(new Acquire($"shard-{number}", "a", number))).ToArray();
        for (var time = 0; time < 5; time++)
        {
            _now += TimeToLive / 2;
            Send(new KeepAlive("a"));
        }

        Assert.Equal(tokens, Enumerable.Range(1, 1000).Select(number => Token(new Acquire($"shard-{number}", "a", number))));
    }

    /// <summary>A manual restore may install the state of a group whose log time was further ahead.</summary>
    [Fact]
    public void Owners_expire_on_time_after_the_log_time_moves_backwards()
    {
        EnterAll("a");
        _now = 5;
        Assert.IsType<Granted>(Send(new Acquire("file", "a", 1)));
        Assert.Equal(_now + TimeToLive, ((ITimedStateMachine)_coordinator).Next?.LogTime);
        _now += TimeToLive;
        Assert.Equal(new Expired(), Send(new KeepAlive("a")));
    }

    [Fact]
    public void Semaphore_admits_as_many_holders_as_it_has_permits()
    {
        EnterAll("a", "b", "c");
        Assert.IsType<Granted>(Send(new Acquire("seats", "a", 1, Permits: 2)));
        Assert.IsType<Granted>(Send(new Acquire("seats", "b", 1, Permits: 2)));
        Assert.Equal(new Held("a"), Send(new Acquire("seats", "c", 1, Permits: 2)));
        Assert.IsType<Refused>(Send(new Acquire("seats", "c", 2, Permits: 3)));
    }

    /// <summary>A process may hold several permits of a semaphore, which are all freed when it deregisters.</summary>
    [Fact]
    public void Each_freed_permit_is_granted_to_one_waiter()
    {
        EnterAll("a", "b", "c", "d");
        Assert.IsType<Granted>(Send(new Acquire("seats", "a", 1, Permits: 2)));
        Assert.IsType<Granted>(Send(new Acquire("seats", "a", 2, Permits: 2)));
        Assert.All(["b", "c", "d"], next =>
            Assert.IsType<Waiting>(Send(new Acquire("seats", next, 1, IsWaiting: true, Permits: 2))));
        Send(new Leave("a"));
        Assert.Equal(["b", "c"], Inspect("seats").Holders.Select(static holder => holder.Claim.Owner));
        Assert.Equal("d", Assert.Single(Inspect("seats").Waiting).Owner);
    }

    /// <summary>A waiter polls again when the first holder expires, because it may then have been granted a permit.</summary>
    [Fact]
    public void Waiting_result_reports_the_time_until_the_first_holder_expires()
    {
        EnterAll("a");
        _now += 1_000;
        EnterAll("b", "c");
        Assert.IsType<Granted>(Send(new Acquire("seats", "a", 1, Permits: 2)));
        Assert.IsType<Granted>(Send(new Acquire("seats", "b", 1, Permits: 2)));
        Assert.Equal(new Waiting(0, TimeToLive - 1_000), Send(new Acquire("seats", "c", 1, IsWaiting: true, Permits: 2)));
    }

    [Fact]
    public void Lock_holder_can_publish_a_value_until_its_grant_ends()
    {
        EnterAll("a", "b");
        var token = Token(new Acquire("leader", "a", 1));
        Assert.Equal(new Done(), Send(new Proclaim("leader", token, "http://a")));
        Assert.Equal(new Holder(new LockClaim("a", 1), token, "http://a"), Assert.Single(Inspect("leader").Holders));
        Send(new Acquire("leader", "b", 1, IsWaiting: true));
        Send(new Leave("a"));
        Assert.Equal(new Expired(), Send(new Proclaim("leader", token, "http://a")));
        Assert.Null(Assert.Single(Inspect("leader").Holders).Value);
    }

    /// <summary>
    /// HTTP clients do not number their requests with tickets, so each repeated acquire gives them a new fencing token.
    /// </summary>
    [Fact]
    public void Proclaimed_value_belongs_to_one_holder_and_survives_its_reacquisition()
    {
        EnterAll("a", "b");
        var first = Token(new Acquire("seats", "a", 0, Permits: 2));
        Assert.IsType<Granted>(Send(new Acquire("seats", "b", 0, Permits: 2)));
        Send(new Proclaim("seats", first, "http://a"));
        Assert.NotEqual(first, Token(new Acquire("seats", "a", 0, Permits: 2)));
        Assert.Equal(
            [("b", null), ("a", "http://a")],
            Inspect("seats").Holders.Select(static holder => (holder.Claim.Owner, holder.Value)));
    }

    [Fact]
    public void Counter_returns_the_sum_of_its_increments()
    {
        Assert.Equal(new Counted(5), Send(new Add("visits", 5)));
        Assert.Equal(new Counted(3), Send(new Add("visits", -2)));
    }

    [Theory]
    [InlineData(GroupLevel.CheckedCounters - 1, long.MaxValue, 1, long.MinValue)]
    [InlineData(GroupLevel.CheckedCounters, long.MaxValue, 1, long.MaxValue)]
    [InlineData(GroupLevel.CheckedCounters, long.MinValue, -1, long.MinValue)]
    public void Overflow_of_a_counter_is_refused_if_the_level_allows(int level, long value, long delta, long expected)
    {
        _level = level;
        Send(new Add("visits", value));

        Assert.Equal(level >= GroupLevel.CheckedCounters, Send(new Add("visits", delta)) is Refused);

        Assert.Equal(new Counted(expected), Send(new Add("visits", 0)));
    }

    [Fact]
    public void Commands_that_exceed_a_limit_are_rejected_and_existing_state_is_kept()
    {
        _coordinator = new Coordinator(new CoordinationLimits
        {
            Owners = 2,
            Resources = 1,
            PermitsPerResource = 2,
            WaitingPerResource = 0,
            Counters = 1,
            NameLength = 9,
            ValueLength = 2,
        });
        EnterAll("a", "b");
        Assert.IsType<Refused>(Send(new Enter("c", TimeToLive)));
        Assert.IsType<Refused>(Send(new Acquire("file", "a", 1, Permits: 3)));
        var token = Token(new Acquire("file", "a", 2));
        Assert.IsType<Refused>(Send(new Acquire("window", "a", 3)));
        Assert.IsType<Refused>(Send(new Acquire("file", "b", 1, IsWaiting: true)));
        Assert.IsType<Refused>(Send(new Proclaim("file", token, "abc")));
        Assert.IsType<Refused>(Send(new Acquire("0123456789", "a", 4)));
        Send(new Add("one", 1));
        Assert.IsType<Refused>(Send(new Add("two", 1)));

        Assert.IsType<Entered>(Send(new Enter("a", TimeToLive)));
        Assert.Equal(token, Token(new Acquire("file", "a", 2)));
        Assert.Equal(new Counted(3), Send(new Add("one", 2)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("null")]
    [InlineData("""{"$type":"acquire"}""")]
    [InlineData("""{"$type":"acquire","name":null,"owner":"a"}""")]
    [InlineData("""{"$type":"deleteEverything"}""")]
    public void Malformed_command_is_rejected(string text)
    {
        var result = _coordinator.Apply(CommandOf(System.Text.Encoding.UTF8.GetBytes(text)));
        Assert.IsType<Refused>(Read(result));
    }

    /// <summary>
    /// The coordinator is deterministic, its snapshots are complete, and no resource has more holders than permits.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Random_commands_preserve_the_invariants()
    {
        new StateMachineCheck(() => new Coordinator()) { Queries = [.. Names.Select(AsQuery)] }.Run(AnyCommand, count: 500);

        var random = new Random(1);
        var last = 0L;
        for (var step = 0; step < 20_000; step++)
        {
            _now += random.Next(500);
            Send(ReadCommand(AnyCommand(random)));
            var all = Names.Select(Inspect).ToArray();
            Assert.All(all, static resource => Assert.True(resource.Holders.Count <= 2));
            Assert.All(all, static resource => Assert.True(resource.Waiting.Count == 0 || resource.Holders.Count > 0));
            var granted = all.SelectMany(resource => resource.Holders.Where(holder => holder.Token > last)).ToArray();
            Assert.All(granted, holder => Assert.True(holder.Token >= _index));
            last = granted.Select(static holder => holder.Token).Append(last).Max();
        }
    }

    /// <summary>The group is lost repeatedly, and each time a new group imports the latest backup.</summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Fencing_tokens_keep_increasing_across_repeated_group_losses()
    {
        var random = new Random(2);
        var (last, seenTokens, backup) = (0L, new HashSet<long>(), StateMachineCheck.WriteSnapshot(_coordinator));
        for (var step = 0; step < 20_000; step++)
        {
            _now += random.Next(500);
            Send(ReadCommand(AnyCommand(random)));
            var tokens = Names.SelectMany(name => Inspect(name).Holders).Select(static holder => holder.Token).ToArray();
            Assert.All(tokens.Where(seenTokens.Add), token => Assert.True(token > last, $"{token} after {last}"));
            last = tokens.Append(last).Max();
            switch (random.Next(200))
            {
                case 0:
                    backup = StateMachineCheck.WriteSnapshot(_coordinator);
                    break;
                case 1:
                    (_coordinator, _index) = (new Coordinator(), 0);
                    Import(backup);
                    break;
            }
        }
    }

    private static string[] Names => ["file", "window", "seats"];

    [Fact]
    public void Owner_from_before_a_rewind_cannot_renew_and_its_lock_is_free_after_one_time_to_live()
    {
        var incarnation = Enter("a");
        var token = Token(new Acquire("file", "a", 1));
        _now += TimeToLive / 2;
        EnterAll("waiter");
        Send(new Acquire("file", "waiter", 1, IsWaiting: true));

        new Epoch(EpochCause.Recovery, _index, _now, _now).StartIn(_coordinator);
        Restore(StateMachineCheck.WriteSnapshot(_coordinator));

        Assert.Equal(new Expired(), Send(new KeepAlive("a", incarnation)));
        Assert.Equal(new Expired(), Send(new KeepAlive("a", Token: token)));
        Assert.Equal(new Expired(), Send(new Acquire("window", "a", 2, Incarnation: incarnation)));
        Assert.Equal(new Expired(), Send(new Proclaim("file", token, "leader")));
        Assert.Empty(Inspect("file").Waiting);
        _now += TimeToLive - 1;
        EnterAll("b");
        Assert.Equal(new Held("a"), Send(new Acquire("file", "b", 1)));
        _now++;
        Assert.True(Token(new Acquire("file", "b", 2)) > token);
    }

    [Fact]
    public void Delayed_registration_does_not_revive_an_incarnation_from_before_a_rewind()
    {
        var incarnation = Enter("a");
        new Epoch(EpochCause.Recovery, _index, _now, _now).StartIn(_coordinator);

        Assert.NotEqual(incarnation, Enter("a"));
        Assert.Equal(new Expired(), Send(new KeepAlive("a", incarnation)));
    }

    [Fact]
    public void Growth_beyond_the_byte_limit_is_refused_until_something_is_released()
    {
        // The resource takes 208 bytes, and its holder 202.
        _coordinator = new Coordinator(new CoordinationLimits { Bytes = 410 });
        EnterAll("a", "b");
        var token = Token(new Acquire("file", "a", 1));
        CoordinationCommand[] growing =
        [
            new Acquire("gate", "b", 1), new Acquire("file", "b", 2, IsWaiting: true), new Proclaim("file", token, "x"),
            new Add("count", 1),
        ];

        Assert.All(growing, command => Assert.IsType<Refused>(Send(command)));
        Assert.IsType<KeptAlive>(Send(new KeepAlive("a")));
        Assert.Equal(token, Token(new Acquire("file", "a", 1)));
        Send(new Release("file", "a", 1));
        Token(new Acquire("hall", "b", 3));
    }

    [Fact]
    public void Usage_after_random_commands_equals_that_of_a_restored_snapshot()
    {
        _coordinator = new Coordinator(new CoordinationLimits { Bytes = 1500 });
        var (random, restored) = (new Random(1), new Coordinator());
        for (var step = 0; step < 2000; step++)
        {
            _now += random.Next(100);
            _coordinator.Apply(CommandOf((byte[])AnyCommand(random)));
            using var snapshot = _coordinator.TakeSnapshot();
            using var restore = restored.BeginRestore();
            foreach (var block in snapshot.Blocks())
            {
                restore.Add(block);
            }

            restore.Complete();
            Assert.Equal(UsageOf(restored), UsageOf(_coordinator));
            Assert.InRange(UsageOf(_coordinator), 0, 1500);
        }

        static long UsageOf(IQuotaReporter coordinator) => coordinator.Quota!.UsedBytes;
    }

    private object AnyCommand(Random random)
    {
        var owner = $"o{random.Next(5)}";
        _ticket += random.Next(3) / 2;
        var name = Names[random.Next(Names.Length)];
        return CoordinationJson.Write(random.Next(10) switch
        {
            0 or 1 => new Enter(owner, 1 + random.Next(5_000), random.Next(3) == 0 ? $"here {random.Next(3)}" : null),
            2 => new KeepAlive(owner),
            3 => new Leave(owner),
            4 or 5 => new Release(name, owner, random.Next(3) == 0 ? 0 : _ticket - random.Next(10), random.Next(2) * _index),
            6 => new Add(name, random.Next(-2, 3)),
            7 => new Proclaim(name, random.Next(200), "here"),
            _ => new Acquire(name, owner, random.Next(3) == 0 ? 0 : _ticket, random.Next(2) == 0, name == "seats" ? 2 : 1),
        });
    }

    private void Restore(ReadOnlyMemory<byte> snapshot)
    {
        using var restore = _coordinator.BeginRestore();
        foreach (var block in StateMachineCheck.BlocksOf(snapshot))
        {
            restore.Add(block);
        }

        restore.Complete();
    }

    private static object AsQuery(string name) =>
        new ReadOnlyMemory<byte>(CoordinationJson.Write(new Inspect(name)));

    private static CoordinationCommand ReadCommand(object bytes) => CoordinationJson.ReadCommand((byte[])bytes)!;

    private static CoordinationResult Read(object? result) =>
        JsonSerializer.Deserialize((byte[])result!, CoordinationJson.Default.CoordinationResult)!;

    private void Import(byte[] backup)
    {
        Restore(backup);
        new Epoch(EpochCause.Restore, _index, _now, _now).StartIn(_coordinator);
    }

    private void EnterAll(params string[] owners) =>
        Assert.All(owners, owner => Enter(owner));

    private long Enter(string owner, string? address = null) =>
        Assert.IsType<Entered>(Send(new Enter(owner, TimeToLive, address))).Incarnation;

    private long Token(Acquire acquire) => Assert.IsType<Granted>(Send(acquire)).Token;

    private CoordinationResult Send(CoordinationCommand command) =>
        Read(_coordinator.Apply(CommandOf(CoordinationJson.Write(command))));

    private Command CommandOf(byte[] bytes) => new(++_index, 1, bytes, null, default, 0) { LogTime = _now, Level = _level };

    private ResourceInfo Inspect(string name) =>
        JsonSerializer.Deserialize((byte[])_coordinator.Query(AsQuery(name))!, CoordinationJson.Default.ResourceInfo)!;
}
