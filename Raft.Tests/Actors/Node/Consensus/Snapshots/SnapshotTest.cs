using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Snapshots;

/// <summary>A group that stores its snapshots in small chunks.</summary>
public abstract class SnapshotTest(ITestOutputHelper output, TestTime time = TestTime.Virtual) : GroupTest(output, time)
{
    private protected SnapshotSettings SnapshotOptions { get; set; } = new() { TrailingEntries = 3, ChunkBytes = 64 };

    private protected override RaftSettings SettingsOf(int number, int size)
    {
        var settings = base.SettingsOf(number, size);
        return settings with
        {
            Snapshots = SnapshotOptions with { Plugin = $"test-snapshots.n{number}" },
            Replication = settings.Replication with { MaxBytesPerMessage = 40 },
        };
    }

    protected static ImmutableArray<string> Commands(int count) =>
        [.. Enumerable.Range(0, count).Select(static i => $"command {i}")];

    protected async Task ApplyMany(TestServer leader, int count)
    {
        foreach (var command in Commands(count))
        {
            await Apply(leader, command);
        }
    }

    protected async Task<SnapshotTaken> TakeSnapshot(TestServer server) =>
        Assert.IsType<SnapshotTaken>(await Ask<object>(server, new TakeSnapshot()));

    protected async Task AssertState(TestServer server, string[] expected) => Assert.Equal(expected, await State(server));

    protected async Task<string[]> State(TestServer server)
    {
        var result = Assert.IsType<ReadResult>(await Ask<object>(server, new Read(Bytes(""), ReadConsistency.Stale)));
        return Text(result.Result).Split(',');
    }

    protected async Task ApplyAndAwaitState(string[] expected, TestServer leader, string last)
    {
        await Apply(leader, last);
        await Eventually(async () =>
        {
            foreach (var server in Servers)
            {
                Assert.Equal(expected, await State(server));
            }
        });
    }

    protected static void Damage(TestServer server, long number, bool isLost) => server.Snapshots.Change(
        chunk => chunk.Number == number && chunk.Chunk == 2 && isLost ? null
            : chunk.Number == number
                && chunk.Chunk == 2 ? chunk with
                {
                    Bytes = chunk.Bytes.ToArray().Select(static octet => (byte)(octet ^ 1)).ToArray(),
                }
            : chunk);
}
