using Raft.Backups;
using Raft.TestKit.World;
using static Raft.Simulation.Product.RecoveryActions;

namespace Raft.Simulation.Product;

/// <summary>
/// Two or three operators who know nothing of one another, and run their commands at the same time, while the application
/// writes. Any command may fail, but none may lose a write (<see cref="SavedWrites"/>).
/// </summary>
internal sealed class RivalOperators(StepRun run, Service service, BackupFile backup)
{
    private readonly SavedWrites _saved = new(service, rewind: null) { SyncTime = run.PickDuration() / 2 };

    private SimulatedCluster Cluster => run.Cluster;

    public static async Task RunAsync(StepRun run)
    {
        if (PickService(run, static one => one is LedgerService { Archiving: null }) is not { } service)
        {
            return;
        }

        await ExclusivelyAsync(run, service, async () =>
        {
            var writing = BackupFile.WriteAsync(run.Cluster, [service]);
            if (!await run.Cluster.TryAsync(writing))
            {
                return;
            }

            var isLost = run.Random.Chance(0.5);
            await (isLost ? CloseAsync(service) : Task.CompletedTask);
            var rewind = BeginRewind(service, static _ => []);
            if (isLost)
            {
                service.Redeploy();
                await run.Cluster.UntilAsync(() => service.Group.Leader is not null);
                RequireWait(service);
                service.IsClosed = false;
            }

            await new RivalOperators(run, service, await writing).CompeteAsync();
            rewind.End = run.Cluster.Now;
        });
    }

    private async Task CompeteAsync()
    {
        Func<RaftClient, SeededRandom, Task>[] commands =
            [RestoreAsync, UndoAsync, InitAsync, InitAsync, CancelAsync, TransferAsync];
        var others = Enumerable.Range(0, run.Random.Pick(1, 2)).Select(_ => run.Random.Pick(commands));
        await Task.WhenAll(others.Prepend(RestoreAsync).Select(OperateAsync).ToList());

        // This also fences the last step of a restore that has given up waiting for it.
        while (!await Cluster.TryAsync(service.Backup.CancelRestoreAsync(default))
            || !await Cluster.TryAsync(service.Admin.InitializeAsync(new() { Force = true })))
        {
            await Cluster.PauseAsync();
        }

        await _saved.CheckAsync();
    }

    private async Task OperateAsync(Func<RaftClient, SeededRandom, Task> command)
    {
        var random = SeededRandom.Stream(run.Random.NextBits(), "operator");
        var client = service.StartFrontEnd();
        await Cluster.DelayAsync(random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(random.Pick(0.05, 0.5, 3))));
        await Cluster.TryAsync(command(client, random));
        Cluster.World.System.Stop(client.Actor);
    }

    private Task RestoreAsync(RaftClient client, SeededRandom random) => RestoreAsync(client, random, backup);

    private async Task UndoAsync(RaftClient client, SeededRandom random)
    {
        await run.AwaitAsync(() => _saved.Files.Count > 0);
        await RestoreAsync(client, random, _saved.Files.LastOrDefault() ?? backup);
    }

    private async Task RestoreAsync(RaftClient client, SeededRandom random, BackupFile file)
    {
        file.Divergences.ForEach(static divergence => divergence.IsAccepted = true);
        var group = new GroupBackup(Cluster.World.System, service.Name, () => client) { Replaced = _saved };
        var identity = random.Chance(0.7) ? service.Group.KnownConfiguration.Identity.ToString() : null;
        var options = new RestoreOptions { RetryTimeout = RetryTimeout, TargetIdentity = identity };
        using var whole = new MemoryStream(file.Bytes);
        var manifest = await BackupClient.VerifyAsync(whole);
        using var slow = new SlowStream(file.Bytes, Cluster, random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(0.3)));
        await new BackupClient([group]).RestoreAsync(manifest, slow, options, default);
        Cluster.Coverage.Count("restored beside other operators", service.Name);
    }

    private static Task<bool> InitAsync(RaftClient client, SeededRandom random) =>
        client.InitializeAsync(new() { Force = random.Chance(0.5) });

    private Task<bool> CancelAsync(RaftClient client, SeededRandom random) =>
        new GroupBackup(Cluster.World.System, service.Name, () => client).CancelRestoreAsync(default);

    private static Task<IRaftReply> TransferAsync(RaftClient client, SeededRandom random) =>
        client.RequestAsync<IRaftReply>(new TransferLeadership(default));

    /// <summary>A file behind a slow link.</summary>
    private sealed class SlowStream(byte[] bytes, SimulatedCluster cluster, TimeSpan delay) : MemoryStream(bytes)
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await cluster.DelayAsync(delay);
            return Read(buffer.Span);
        }
    }
}
