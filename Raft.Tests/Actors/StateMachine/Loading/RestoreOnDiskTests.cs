using System.Collections.Concurrent;
using System.Text;
using Raft.Actors.Node;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Actors.StateMachine.Verifying;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Documentation.VisitsExample;

namespace Raft.Tests.Actors.StateMachine.Loading;

/// <summary>
/// Tests the manual restore of a SQLite state step by step, with real files. The simulations add crashes at random steps.
/// </summary>
public sealed class RestoreOnDiskTests(ITestOutputHelper output) : IntegrityTest(output)
{
    private const int ChunkBytes = 50_000;

    // It takes many chunks, and several steps to prepare.
    private static readonly byte[] Content = ContentOf(
        [.. Enumerable.Range(0, 250).Select(static page => $"[\"{page}{new string('x', 10_000)}\",1]"), """["/restored",7]"""]);

    private volatile Func<ServerId, IStateMachine> _createMachine = static _ => new Visits();

    [Fact]
    public async Task Upload_survives_a_checkpoint_and_a_restart_of_all_servers()
    {
        TrailingEntries = 0;
        var (leader, _, _) = await StartWithOldStateAsync();
        var id = await UploadAsync(leader, Content, end: Content.Length / 2);
        await CheckpointAllAsync();

        await Deploy(0, isGraceful: false, [.. Servers.Select(static server => server.Id)]);
        leader = await Leader();
        Assert.Equal(id, await UploadAsync(leader, Content));
        await CompleteAsync(leader, id);

        await AwaitVisitsAsync(old: 0, restored: 7);
        await CheckpointAllAsync();
        Assert.All(Servers, server => Assert.Empty(Directory.GetFileSystemEntries(PathOf(server.Id), "restore-*")));
    }

    [Fact]
    public async Task Follower_that_gets_the_leaders_state_during_an_upload_gets_the_upload_too()
    {
        TrailingEntries = 0;
        var (leader, follower, _) = await StartWithOldStateAsync();
        await StopAsync(follower);
        var id = await UploadAsync(leader, Content);
        var uploadedAt = (await StatusOf(leader)).LastLogIndex;
        await Eventually(async () =>
        {
            await VisitAsync(leader, "/meanwhile");
            await Ask<SnapshotTaken>(leader, new TakeSnapshot());
            Assert.True((await StatusOf(leader)).FirstLogIndex > uploadedAt);
        });

        follower = StartServer(follower.Settings);

        Assert.IsType<RestorePrepared>(await PrepareAsync(follower, id));
        await CompleteAsync(leader, id);
        await AwaitVisitsAsync(old: 0, restored: 7);
    }

    [Fact]
    public async Task Upload_in_a_snapshot_survives_the_move_of_the_state_to_disk()
    {
        TrailingEntries = 0;
        _createMachine = static _ => new OneVisitInMemory();
        var (leader, _, _) = await StartWithOldStateAsync();
        var id = await UploadAsync(leader, Content);
        await CheckpointAllAsync();
        _createMachine = static _ => new Visits();

        for (var restarts = 0; restarts < 2; restarts++)
        {
            await Deploy(0, isGraceful: false, [.. Servers.Select(static server => server.Id)]);
            await AwaitVisitsAsync(old: 1, restored: 0);
            await CheckpointAllAsync();
        }

        await CompleteAsync(await Leader(), id);
        await AwaitVisitsAsync(old: 0, restored: 7);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Follower_with_a_lost_upload_refuses_to_prepare_and_gets_the_leaders_state_after_a_completion(bool isDeleted)
    {
        var (leader, follower, _) = await StartWithOldStateAsync();
        var id = await UploadAsync(leader, Content);
        await CheckpointAllAsync();
        var file = PathOf(follower.Id, $"restore-{id}.upload");
        if (isDeleted)
        {
            File.Delete(file);
        }
        else
        {
            File.WriteAllBytes(file, [.. Content.Select(static one => one == '7' ? (byte)'9' : one)]);
        }

        Assert.Contains("is lost", Assert.IsType<RestoreRefused>(await PrepareAsync(follower, id)).Reason);
        await AwaitVisitsAsync(old: 1, restored: 0);

        await CompleteAsync(leader, id);
        await AwaitVisitsAsync(old: 0, restored: 7);
    }

    [Fact]
    public async Task State_that_the_database_rejects_is_refused_and_changes_nothing()
    {
        var (leader, _, _) = await StartWithOldStateAsync();
        var id = await UploadAsync(leader, ContentOf("""["/restored",7]""", """["/restored",8]"""));

        var refusal = await Ask<RestoreRefused>(leader, new CompleteRestore(id));

        Assert.Contains("UNIQUE constraint", refusal.Reason);
        Assert.False(Directory.Exists(PathOf(leader.Id, "restore-trial")));
        await VisitAsync(leader, "/old");
        await AwaitVisitsAsync(old: 2, restored: 0);
    }

    [Fact]
    public async Task State_that_would_take_the_disk_reserve_is_refused()
    {
        var (leader, follower, _) = await StartWithOldStateAsync();
        var id = await UploadAsync(leader, Content);
        FreeBytes[follower.Id] = follower.Settings.Admission.DiskReserve + 1000;

        Assert.Contains("does not fit on the disk", Assert.IsType<RestoreRefused>(await PrepareAsync(follower, id)).Reason);
        Assert.Equal(3000, (await Ask<RestoreRoom>(follower, new CheckRestore(1000, null))).NeededBytes);
    }

    [Fact]
    public async Task Factory_that_returns_the_running_instance_is_refused()
    {
        var instances = new ConcurrentDictionary<ServerId, Visits>();
        _createMachine = server => instances.GetOrAdd(server, static _ => new Visits());
        var (leader, _, _) = await StartWithOldStateAsync();

        var refusal = await Ask<RestoreRefused>(leader, new CompleteRestore(await UploadAsync(leader, Content)));

        Assert.Contains("the running instance", refusal.Reason);
        await VisitAsync(leader, "/old");
        await AwaitVisitsAsync(old: 2, restored: 0);
    }

    [Fact]
    public async Task State_machine_that_ignores_its_directory_is_refused()
    {
        _createMachine = server => new VisitsIn(PathOf(server, "state"));
        var (leader, _, _) = await StartWithOldStateAsync();
        var id = await UploadAsync(leader, Content);
        await CheckpointAllAsync();

        Assert.Contains("uses files elsewhere", (await Ask<RestoreRefused>(leader, new CompleteRestore(id))).Reason);
        await AwaitVisitsAsync(old: 1, restored: 0);
    }

    [Fact]
    public async Task Trial_that_a_crash_has_left_is_deleted_at_the_start()
    {
        var trial = Directory.CreateDirectory(PathOf(Id(1), "restore-trial"));
        File.WriteAllText(Path.Combine(trial.FullName, "visits.db"), "half");

        await StartWithOldStateAsync();

        Assert.False(Directory.Exists(trial.FullName));
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) => _createMachine(server);

    private protected override RaftEnvironment Customize(RaftEnvironment environment) =>
        base.Customize(environment) with { RestoreResources = RestoreResources.In(PathOf(environment.Settings.ServerId)) };

    private static byte[] ContentOf(params string[] rows) =>
    [
        .. SnapshotFrames.Write([], [], rows.Select(static row => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(row)))
            .SelectMany(static frame => frame.ToArray()),
    ];

    private async Task<(TestServer Leader, TestServer Follower, TestServer Other)> StartWithOldStateAsync()
    {
        var servers = await StartThree();
        await VisitAsync(servers.Leader, "/old");
        await AwaitVisitsAsync(old: 1, restored: 0);
        return servers;
    }

    private Task<Applied> VisitAsync(TestServer leader, string page) => Ask<Applied>(leader, new Apply(page));

    private async Task<long> UploadAsync(TestServer leader, byte[] content, int? end = null)
    {
        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(content.Length, Crc32C.Of(content)));
        var offset = begun.Offset;
        foreach (var chunk in content[(int)offset..(end ?? content.Length)].Chunk(ChunkBytes))
        {
            offset = (await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, offset, chunk))).Offset;
        }

        return begun.RestoreId;
    }

    private async Task<object> PrepareAsync(TestServer server, long id)
    {
        object? response = null;
        await Eventually(async () =>
        {
            response = await Ask<object>(server, new PrepareRestore(id));
            Assert.True(response is RestorePrepared or RestoreRefused, $"{response}");
        });
        return response!;
    }

    private Task<SnapshotRestored> CompleteAsync(TestServer leader, long id) =>
        Ask<SnapshotRestored>(leader, new CompleteRestore(id));

    private async Task CheckpointAllAsync()
    {
        var applied = await VisitAsync(await Leader(), "/meanwhile");
        foreach (var server in Servers)
        {
            await AwaitStatus(server, status => status.LastApplied >= applied.Index);
            await Ask<SnapshotTaken>(server, new TakeSnapshot());
        }
    }

    private Task AwaitVisitsAsync(long old, long restored) => Eventually(async () =>
    {
        foreach (var server in Servers)
        {
            foreach (var (page, count) in new[] { ("/old", old), ("/restored", restored) })
            {
                var response = await Ask<object>(server, new Read(page, ReadConsistency.Stale));
                Assert.Equal(count, Assert.IsType<ReadResult>(response).Result);
            }
        }
    });

    private sealed class OneVisitInMemory : IStateMachine
    {
        public object? Apply(in Command command) => null;

        public object? Query(object query) => query is "/old" ? 1L : 0L;

        public IStateMachineSnapshot TakeSnapshot() => new StreamSnapshot(static stream => stream.Write("""["/old",1]"""u8));

        public IStateMachineRestore BeginRestore() =>
            StreamRestore.Of(static stream => stream.Seek(0, SeekOrigin.End), static _ => { });
    }

    private sealed class VisitsIn(string fixedDirectory) : IDurableStateMachine
    {
        private readonly Visits _visits = new();

        public ReadOnlyMemory<byte> Open(string directory) => _visits.Open(fixedDirectory);

        public object? Apply(in Command command) => _visits.Apply(command);

        public object? Query(object query) => _visits.Query(query);

        public void Commit(ReadOnlyMemory<byte> bookmark) => _visits.Commit(bookmark);

        public void Sync() => _visits.Sync();

        public IStateMachineSnapshot TakeSnapshot() => _visits.TakeSnapshot();

        public IStateMachineRestore BeginRestore() => _visits.BeginRestore();

        public void Dispose() => _visits.Dispose();
    }
}
