using System.Collections.Concurrent;
using System.Text;
using Raft.Tests.Actors.Storage;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Simulates power failures on a real file system during writes, snapshots and log compaction. The server must restart with
/// every write that it acknowledged.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class PowerLossTests(ITestOutputHelper output)
{
    private const int Writers = 8;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [LoopDiskFact]
    [Trait("Category", ProcessGroup.Gate)]
    public Task Repeated_power_failures_lose_no_write_in_segment_files() => CutPowerAsync(StorageProvider.Files, losses: 8);

    [LoopDiskFact]
    public Task Repeated_power_failures_lose_no_write_in_SQLite() => CutPowerAsync(StorageProvider.Sqlite, losses: 5);

    private async Task CutPowerAsync(StorageProvider journal, int losses)
    {
        var random = new Random(TestSeed.Value);
        using var disk = new LoopDisk();
        var settings = new RaftStorageSettings
        {
            Directory = Path.Combine(disk.Root, "data"),
            Provider = journal,
            SegmentSize = 256 * 1024,
        };
        string[] acknowledged = [];
        for (var loss = 0; loss <= losses; loss++)
        {
            await using (var harness = StorageHarness.Start(settings, "kv"))
            {
                var raft = Start(harness);
                var state = await StateAsync(raft);
                Assert.Equal(state.Length, state.Distinct(StringComparer.Ordinal).Count());
                Assert.Empty(acknowledged.Except(state));
                output.WriteLine($"{loss} power failures, {acknowledged.Length} writes acknowledged, {state.Length} present");

                var newlyAcknowledged = new ConcurrentQueue<string>();
                var wanted = random.Next(1, 400);
                var enough = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                var writers = Enumerable.Range(0, Writers).Select(writer => WriteAsync(
                    raft, $"{loss}-{writer}", new Random(random.Next()), text =>
                    {
                        newlyAcknowledged.Enqueue(text);
                        if (newlyAcknowledged.Count >= wanted)
                        {
                            enough.TrySetResult();
                        }
                    })).ToArray();
                await enough.Task.WaitAsync(Timeout);

                // Count only the writes acknowledged before the power failure. A real machine would stop responding, but this
                // process keeps running, and an fdatasync that is in progress at that moment may still report success.
                acknowledged = [.. acknowledged, .. newlyAcknowledged.ToArray()];
                disk.CutPower();
                await Task.WhenAll(writers);
            }

            disk.Restart();
        }
    }

    /// <summary>Applies commands one at a time until one is not acknowledged.</summary>
    private static async Task WriteAsync(IActorRef raft, string name, Random random, Action<string> onAcknowledged)
    {
        for (var number = 0; ; number++)
        {
            var text = $"{name}-{number}";

            // Some commands fit in one sector, and others span many pages.
            var padding = new byte[random.Next(4) == 0 ? random.Next(40_000) : random.Next(200)];
            random.NextBytes(padding);
            var apply = new Apply(Encoding.UTF8.GetBytes(text)) { Extensions = padding };
            if (await raft.Ask<object>(apply, Timeout) is not Applied)
            {
                return;
            }

            onAcknowledged(text);
        }
    }

    /// <summary>Waits until the server leads its single-server group, and returns all commands that it has applied.</summary>
    private static async Task<string[]> StateAsync(IActorRef raft)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        while (true)
        {
            if (await raft.Ask<object>(new Read(ReadOnlyMemory<byte>.Empty), timeout.Token) is ReadResult read)
            {
                return Encoding.UTF8.GetString((byte[])read.Result!).Split(',', StringSplitOptions.RemoveEmptyEntries);
            }

            await Task.Delay(20, timeout.Token);
        }
    }

    private static IActorRef Start(StorageHarness harness) => RaftExtension.Get(harness.System).Start(
        new RaftSettings
        {
            Group = "kv",
            ServerId = new ServerId("n1"),
            InitialConfiguration = new Configuration([new Server(new ServerId("n1"), "akka.tcp://raft@n1:1")]),
            HeartbeatTimeout = TimeSpan.FromMilliseconds(100),
            ElectionTimeout = TimeSpan.FromMilliseconds(100),
            LeaderLeaseTimeout = TimeSpan.FromMilliseconds(100),
            Snapshots = new SnapshotSettings
            {
                Interval = TimeSpan.FromMilliseconds(50),
                ThresholdEntries = 50,
                TrailingEntries = 20,
                ChunkBytes = 4096,
            },
        },
        static () => new RecordingStateMachine([]));
}
