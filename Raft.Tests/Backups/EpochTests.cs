using Raft.Actors.Client;
using Raft.Collections;
using Raft.Commands.Offline;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups;

/// <summary>Tests that nothing from a lost history is mistaken for current (docs/internals/recovery.md, Epochs).</summary>
public sealed class EpochTests : IAsyncLifetime, IDisposable
{
    private const long Now = 1_800_000_000_000;

    private readonly TemporaryDirectory _directory = new();
    private readonly string _address = $"akka.tcp://raft@127.0.0.1:{HostGroup.FreePorts(1)[0]}";
    private RaftRuntime? _runtime;

    private IReplicatedDictionary<string, string> Dictionary => _runtime!.GetDictionary<string, string>("names");

    private EntityClient Entities => RaftPersistence.Get(_runtime!).Group;

    /// <summary>Both rewinds start from the same state, so the second knows nothing of the first.</summary>
    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(EpochCause.Restore)]
    [InlineData(EpochCause.Recovery)]
    public async Task Repeated_rewinds_issue_no_number_twice_and_refuse_the_lost_ones(EpochCause cause)
    {
        Start("original");
        var kept = await WriteAsync(after: 0);
        await _runtime!.Backups.WriteAsync(_directory["backup"]);
        await StopAsync();
        DirectoryCopy.Create(_directory["original"], _directory["survivor"]);
        Start("original");
        var lost = await WriteAsync(after: 1);

        foreach (var name in new[] { "first", "second" })
        {
            await StopAsync();
            if (cause == EpochCause.Recovery)
            {
                DirectoryCopy.Create(_directory["survivor"], _directory[name]);
                await RecoverAsync(name);
                Start(name);
            }
            else
            {
                Start(name);
                await using var backup = File.OpenRead(_directory["backup"]);
                await _runtime!.Backups.RestoreAsync(backup);
            }

            Assert.False(await Dictionary.TryUpdateAsync("key", "stale", kept.Version));
            var listed = await Dictionary.GetAllAsync();
            var current = await WriteAsync(after: 1);

            Assert.True(current.Token > lost.Token, $"{current} after {lost}");
            Assert.True(current.Version > lost.Version, $"{current} after {lost}");
            Assert.True(current.Offset > lost.Offset, $"{current} after {lost}");
            Assert.Equal(current.Version, await NextChangeAsync(listed.Version));
            var watch = await Assert.ThrowsAsync<RaftRequestException>(() => NextChangeAsync(lost.Version));
            Assert.IsType<ChangesCompacted>(watch.Failure);
            Assert.Equal(current.Offset, Assert.Single((await ReadEventsAsync(kept.Offset)).Events).Position);
            var projection = await Assert.ThrowsAsync<RaftPersistenceException>(() => ReadEventsAsync(lost.Offset));
            Assert.Contains($"after offset {kept.Offset} ", projection.Message, StringComparison.Ordinal);
            lost = current;
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task New_group_issues_no_number_of_the_lost_one_and_refuses_them_all()
    {
        Start("lost");
        var lost = await WriteAsync(after: 0);
        await StopAsync();
        Start("new");

        var first = await WriteAsync(after: 0);

        // The new log outgrows the lost one.
        for (var events = 1; events < 5; events++)
        {
            await WriteAsync(events);
        }

        var watch = await Assert.ThrowsAsync<RaftRequestException>(() => NextChangeAsync(lost.Version));
        Assert.IsType<ChangesCompacted>(watch.Failure);
        await Assert.ThrowsAsync<RaftPersistenceException>(() => ReadEventsAsync(lost.Offset));
        Assert.True(first.Token > lost.Token, $"{first} after {lost}");
        Assert.True(first.Version > lost.Version, $"{first} after {lost}");
        Assert.True(first.Offset > lost.Offset, $"{first} after {lost}");
        Assert.Equal(first.Version, await NextChangeAsync(after: 0));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Recovery_ends_the_sessions_and_its_epoch_survives_a_snapshot()
    {
        Start("data");
        var session = await RequestAsync<SessionRegistered>(new RegisterSession());
        await WriteAsync(after: 0);
        await StopAsync();
        await RecoverAsync("data");
        Start("data");
        var first = await Dictionary.SetAsync("key", "first");
        await RequestAsync<SnapshotTaken>(new TakeSnapshot());
        await StopAsync();
        Start("data");

        var start = await RequestAsync<ChangesRead>(new ReadChanges(0, default));

        Assert.InRange(start.Next, first + 1, await Dictionary.SetAsync("key", "second"));
        var refusal = await Assert.ThrowsAsync<RaftRequestException>(
            () => RequestAsync<SessionKeptAlive>(new KeepSessionAlive(session.SessionId, 1)));
        Assert.IsType<SessionExpired>(refusal.Failure);

        Task<T> RequestAsync<T>(IRaftRequest request)
            where T : class, IRaftReply => _runtime!.GetClient("keys").RequestAsync<T>(request);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Log_time_of_a_new_group_continues_from_the_backup()
    {
        const long Day = 86_400_000;
        await using RaftRuntime old = StartClock(), fresh = StartClock();
        var checks = new RestoreChecks(Store.WaitTimeout, default);
        var aging = new GroupRestore(old.GetClient("clock"), default, checks, Store.WaitTimeout, default) { LogTime = Day };
        await aging.CheckAsync(stateMachine: null);
        await aging.PrepareAsync();
        await aging.CompleteAsync();
        using var backup = new MemoryStream();
        await old.Backups.WriteAsync(backup);
        backup.Position = 0;

        await fresh.Backups.RestoreAsync(backup);

        Assert.InRange((long)(await fresh.GetClient("clock").ApplyAsync(new byte[1])).Result!, Day, 2 * Day);

        static RaftRuntime StartClock() => RaftRuntime.Start(static raft => raft
            .UseTemporaryServer()
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }")
            .AddGroup("clock", static () => new Clock()));
    }

    [Fact]
    public void Rewinds_with_a_clock_behind_the_last_epoch_repeat_none_of_its_numbers()
    {
        var lastKnown = At(Now).ContinueAfter(7) + 100;

        var first = At(Now - 60_000).ContinueAfter(lastKnown);
        var second = At(Now - 50_000).ContinueAfter(lastKnown);

        Assert.True(first > lastKnown + 1_000_000_000);
        Assert.True(second > first + 1_000_000);
    }

    [Fact]
    public void Lost_offsets_stay_refused_after_a_restart_a_state_transfer_and_a_restore()
    {
        using Replica recovered = new(), follower = new(), restored = new();
        recovered.Apply(Replica.Append("a", 0, 2));
        At(Now).StartIn(recovered.Log);
        recovered.Apply(Replica.Append("a", 2, 2));
        recovered.Commit();

        recovered.Reopen();
        follower.Restore(recovered.Blocks(), recovered.Applied);
        restored.Restore(recovered.Blocks(), recovered.Applied);
        At(Now + 1000).StartIn(restored.Log);

        Assert.All([recovered, follower, restored], static replica =>
        {
            Assert.Equal(2, replica.Ask<EventPage>(EventsAfter(2)).Events.Length);
            replica.Ask<NotAccepted>(EventsAfter(3));
        });
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 4)]
    [InlineData(4, 3)]
    public void Offset_of_a_lost_event_is_refused_if_the_survivor_kept_the_entry_that_it_replaced(int keptTerm, int lostTerm)
    {
        using Replica survivor = new() { Term = 2 }, lost = new() { Term = 2 }, follower = new();
        survivor.Apply(Replica.Append("committed", 0, 2));
        lost.Apply(Replica.Append("committed", 0, 2));
        survivor.Term = keptTerm;
        lost.Term = lostTerm;
        survivor.Apply(Replica.Append("kept", 0, 3));
        lost.Apply(Replica.Append("lost", 0, 1));
        survivor.Commit();
        survivor.Reopen();
        follower.Restore(survivor.Blocks(), survivor.Applied);

        Assert.All([survivor, follower], replica =>
        {
            At(Now).StartIn(replica.Log);
            replica.Commit();

            replica.Ask<NotAccepted>(EventsAfter(lost.Store.Totals.LastPosition));
            Assert.Equal(3, replica.Ask<EventPage>(EventsAfter(2)).Events.Length);
        });
    }

    [Fact]
    public void New_group_that_repeats_an_import_refuses_the_offsets_of_the_lost_one()
    {
        using Replica lost = new(), fresh = new();
        var import = new StartImport(1);

        foreach (var (replica, timestamp) in new[] { (lost, Now), (fresh, Now + 1000) })
        {
            replica.Log.Apply(new Command(1, 1, EntityCodec.Encode(import), null, default, timestamp));
            replica.Apply(Replica.Append("a", 0, 2));
            replica.Commit();
        }

        fresh.Ask<NotAccepted>(EventsAfter(lost.Store.Totals.LastPosition));
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => StopAsync();

    public void Dispose() => _directory.Dispose();

    private static Epoch At(long timestamp) => new(EpochCause.Recovery, 1, timestamp, 0);

    private static ReadEvents EventsAfter(long offset) => new(null, offset, long.MaxValue, 1 << 16);

    private Task<EventPage> ReadEventsAsync(long after) => Entities.ReadAsync<EventPage>(EventsAfter(after));

    private async Task<long> NextChangeAsync(long after)
    {
        using var timeout = new CancellationTokenSource(Store.WaitTimeout);
        await using var changes = Dictionary.WatchAfterAsync(after).GetAsyncEnumerator(timeout.Token);
        Assert.True(await changes.MoveNextAsync());
        return changes.Current.Version;
    }

    private async Task<Numbers> WriteAsync(long after)
    {
        await Entities.ApplyAsync<EventsAppended>(Replica.Append("entity", after, 1));
        var page = await ReadEventsAsync(0);
        var token = await new Store(_runtime!).TokenOfAsync("lock");
        return new Numbers(token, await Dictionary.SetAsync("key", "value"), page.LastPosition);
    }

    private async Task RecoverAsync(string name)
    {
        var settings = new RaftStorageSettings { Directory = _directory[name] };
        foreach (var group in new DirectoryInfo(settings.Directory).GetDirectories())
        {
            using var stopped = StoppedServer.Open(settings, new ServerId("one"), group.Name);
            var plan = RecoveryPlan.Create(stopped.Server, stopped.Read(), new Configuration([new(stopped.Server, _address)]));
            await stopped.RecoverAsync(plan, TimeProvider.System);
        }
    }

    private void Start(string name) => _runtime = RaftRuntime.Start(raft => raft
        .AddHocon($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              persistence { write-timeout = 2m, read-timeout = 2m }
              server-id = one
              servers = [{ id = one, address = "{{_address}}" }]
              storage.directory = {{HoconText.Quote(_directory[name])}}
            }
            """)
        .AddDictionary<string, string>("names", "keys")
        .AddLocks()
        .ConfigureClients(static client => client with { Timeout = Store.WaitTimeout })
        .AddPersistence());

    private async Task StopAsync()
    {
        if (_runtime is { } runtime)
        {
            _runtime = null;
            await runtime.DisposeAsync();
        }
    }

    private sealed record Numbers(long Token, long Version, long Offset);

    private sealed class Clock : IStateMachine
    {
        public object? Apply(in Command command) => command.LogTime;

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(static stream => stream.WriteByte(0));

        public IStateMachineRestore BeginRestore() => StreamRestore.Of(static stream => stream.ReadByte(), static _ => { });
    }
}
