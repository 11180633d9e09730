using Raft.Backups;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;

namespace Raft.Tests.Backups;

/// <summary>Tests <see cref="BackupClient"/> between clusters of one server each.</summary>
[Trait("Category", LongTest.Category)]
public sealed class BackupTests : IAsyncLifetime
{
    private const string Settings = """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        raft.persistence { write-timeout = 2m, read-timeout = 2m }
        """;

    private static readonly string[] Keys = [.. Enumerable.Range(0, 40).Select(static key => $"key-{key:00}")];

    private readonly List<RaftRuntime> _runtimes = [];

    [Fact]
    public async Task Restore_into_a_new_cluster_has_every_kind_of_state_and_higher_tokens()
    {
        var (old, fresh) = (StartStore(), StartStore());
        var backup = await FillAndBackUpAsync(old);

        // The backup does not know this lock.
        var token = await old.TokenOfAsync("report");
        var restoredAfter = DateTimeOffset.UtcNow.AddMinutes(-1).ToUnixTimeMilliseconds() * TimeSpan.MicrosecondsPerMillisecond;
        var diary = fresh.Runtime.GetClient(Store.Diary);
        await diary.ApplyAsync(new Note("stray"));
        var target = (await diary.RequestAsync<RaftStatus>(new GetStatus())).Identity;
        await fresh.Runtime.Backups.RestoreAsync(backup, new() { TargetIdentity = $"{target}" });

        Assert.All(await fresh.ReadAsync(), static keys => Assert.Equal(Keys, keys));

        // The new log soon passes a low token by itself, so also require the jump that outruns any lost group.
        Assert.True(await fresh.TokenOfAsync("report") > Math.Max(token, restoredAfter));
    }

    [Fact]
    public async Task Restore_that_cannot_succeed_changes_nothing()
    {
        var (old, fresh) = (StartStore(), StartStore());
        var bytes = (await FillAndBackUpAsync(old)).ToArray();
        await fresh.WriteAsync("own");
        var damaged = bytes.ToArray();
        damaged[^200] ^= 1;

        await Assert.ThrowsAsync<InvalidDataException>(() => fresh.Runtime.Backups.RestoreAsync(new MemoryStream(damaged)));
        await Assert.ThrowsAsync<InvalidDataException>(() => fresh.Runtime.Backups.RestoreAsync(new MemoryStream(bytes[..^1])));
        await AssertRefusedAsync("no group 'other'", new() { Groups = ["other"] });
        await fresh.Runtime.Backups.RestoreAsync(new MemoryStream(bytes), new() { Groups = [Store.Diary], IsDryRun = true });
        Assert.All(await fresh.ReadAsync(), static keys => Assert.Equal(["own"], keys));

        async Task AssertRefusedAsync(string reason, RestoreOptions options)
        {
            var refusal = await Assert.ThrowsAsync<BackupException>(
                () => fresh.Runtime.Backups.RestoreAsync(new MemoryStream(bytes), options));
            Assert.Contains(reason, refusal.Message);
            Assert.Equal(RaftOutcome.NotDone, refusal.Outcome);
        }
    }

    [Fact]
    public async Task Entities_are_restored_into_a_group_with_a_smaller_command_limit_than_their_largest_event()
    {
        const string SmallCommands =
            "raft.groups.entities.admission.max-command-bytes = 64KiB, raft.persistence.page-bytes = 8KiB";
        var (old, fresh) = (StartStore(), StartStore(SmallCommands));
        await EntitiesOf(old).ApplyAsync<EventsAppended>(Replica.Append("large", 0, 1, bytes: 80_000));
        var backup = await FillAndBackUpAsync(old);

        await fresh.Runtime.Backups.RestoreAsync(backup);

        var page = await EntitiesOf(fresh).ReadAsync<HistoryPage>(new ReadHistory("large", 1, 1, 1, 8192));
        Assert.Equal(80_000, Assert.Single(page.Events).Data.Payload.Length);
        Assert.Equal(await old.ReadAsync(), await fresh.ReadAsync());
    }

    [Fact]
    public async Task Restore_of_one_group_leaves_all_other_state_unchanged()
    {
        var store = StartStore();
        var backup = await FillAndBackUpAsync(store);
        string[] later = [.. Keys.Select(static key => $"later-{key}")];
        await Task.WhenAll(later.Select(store.WriteAsync));

        await store.Runtime.Backups.RestoreAsync(backup, new() { Groups = [Store.Diary] });

        var state = await store.ReadAsync();
        Assert.Equal(Keys, state[0]);
        Assert.All(state[1..], keys => Assert.Equal([.. Keys, .. later], keys));
    }

    [Fact]
    public async Task Rollback_of_locks_keeps_their_current_holders()
    {
        var store = StartStore();
        var backup = await FillAndBackUpAsync(store);
        await using var held = await store.Runtime.Locks.AcquireAsync("report");

        await store.Runtime.Backups.RestoreAsync(backup, new() { Groups = ["locks"] });

        await using var other = store.Runtime.CreateLockClient(null);
        Assert.Null(await other.AcquireAsync("report", TimeSpan.Zero));
    }

    [Fact]
    public async Task Part_whose_export_breaks_off_is_written_again()
    {
        var (old, fresh) = (Start(new Blocks { Count = 100, Failures = 2 }), new Blocks());
        var backup = new MemoryStream();
        var manifest = await old.Backups.WriteAsync(backup);
        backup.Position = 0;
        await Start(fresh).Backups.RestoreAsync(backup);

        Assert.Equal(3, Assert.Single(manifest.Groups).Part.Number);
        Assert.Equal(100, fresh.Count);
    }

    [Fact]
    public async Task Quarantined_state_is_restored_into_a_group_of_another_name()
    {
        var target = new Blocks();
        var backup = new MemoryStream(SampleBackups.Of([1], "other", nameof(Blocks)));

        await Start(target).Backups.RestoreAsync(backup, new() { Groups = ["one"], SourceGroup = "other" });

        Assert.Equal(1, target.Count);
    }

    [Fact]
    public async Task Failed_backup_leaves_no_file_and_no_restorable_stream()
    {
        using var directory = new TemporaryDirectory();
        var (backups, stream) = (Start(new Blocks { Count = 100, Failures = 2 }).Backups, new MemoryStream());
        var options = new BackupOptions { RetryTimeout = TimeSpan.Zero };

        var failure = await Assert.ThrowsAsync<BackupException>(() => backups.WriteAsync(directory["a"], options));
        await Assert.ThrowsAsync<BackupException>(() => backups.WriteAsync(stream, options));

        Assert.Contains("the block is unreadable", failure.Message);
        Assert.Empty(Directory.GetFiles(directory.Path));
        stream.Position = 0;
        Assert.Contains(failure.Message, (await Assert.ThrowsAsync<InvalidDataException>(
            () => BackupClient.VerifyAsync(stream))).Message);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_runtimes.Select(static runtime => runtime.DisposeAsync().AsTask()));

    private static EntityClient EntitiesOf(Store store) => RaftPersistence.Get(store.Runtime).Group;

    private static async Task<MemoryStream> FillAndBackUpAsync(Store store)
    {
        await Task.WhenAll(Keys.Select(store.WriteAsync));
        var backup = new MemoryStream();
        await store.Runtime.Backups.WriteAsync(backup);
        backup.Position = 0;
        return backup;
    }

    private Store StartStore(string hocon = "") => new(Start(raft => Store.AddTo(raft.AddHocon($"{Settings}\n{hocon}"))));

    private RaftRuntime Start(IStateMachine stateMachine) => Start(raft => raft
        .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }")
        .AddGroup("one", () => stateMachine));

    private RaftRuntime Start(Action<RaftBuilder> configure)
    {
        _runtimes.Add(RaftRuntime.Start(raft => configure(raft.UseTemporaryServer())));
        return _runtimes[^1];
    }

    /// <summary>A state of equal blocks, whose first snapshots fail halfway.</summary>
    private sealed class Blocks : IStateMachine, IStateMachineSnapshot, IStateMachineRestore
    {
        private int _added;

        public int Count { get; set; }

        public int Failures { get; set; }

        public object? Apply(in Command command) => null;

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => this;

        IEnumerable<ReadOnlyMemory<byte>> IStateMachineSnapshot.Blocks()
        {
            for (var block = 0; block < Count; block++)
            {
                yield return block == Count / 2 && Failures-- > 0
                    ? throw new IOException("the block is unreadable") : new byte[9000];
            }
        }

        public IStateMachineRestore BeginRestore()
        {
            _added = 0;
            return this;
        }

        public void Add(ReadOnlyMemory<byte> block) => _added++;

        public void Check()
        {
        }

        public void Complete() => Count = _added;

        public void Dispose()
        {
        }
    }
}
