using System.Diagnostics;
using System.Threading.Channels;
using Raft.Persistence.Client;

namespace Raft.Tests.Persistence;

public sealed class ChangeSignalTests
{
    [Fact]
    public async Task Idle_group_is_probed_rarely_so_that_it_can_quiesce()
    {
        var interval = TimeSpan.FromMilliseconds(20);
        var unchanged = new ReadPoint(1, default);
        var clock = Stopwatch.StartNew();
        var probes = Channel.CreateUnbounded<TimeSpan>();
        var signal = new ChangeSignal([], ProbeAsync, interval);

        var query = signal.WaitAsync(topic: 0, unchanged, CancellationToken.None);

        var first = await probes.Reader.ReadAsync();
        Assert.InRange(await probes.Reader.ReadAsync() - first, 15 * interval, TimeSpan.MaxValue);
        Assert.False(query.IsCompleted);
        signal.Close();
        await query;

        async Task<ReadPoint?> ProbeAsync()
        {
            await probes.Writer.WriteAsync(clock.Elapsed);
            return unchanged;
        }
    }
}
