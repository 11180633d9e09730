using Raft.Hosting.Health;

namespace Raft.Tests.Hosting;

/// <summary>Tests the checks of files on a mount that hangs.</summary>
public sealed class NextStartCheckTests
{
    [Fact]
    public async Task Hung_read_fails_every_request_on_one_thread_and_passes_once_it_ends()
    {
        using var mount = new ManualResetEventSlim();
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var reads = 0;
        var check = new NextStartCheck("the key file", () =>
        {
            Interlocked.Increment(ref reads);
            entered.TrySetResult();
            mount.Wait();
            return null;
        });

        for (var request = 0; request < 10; request++)
        {
            Assert.Contains("the key file could not be read", await check.FindProblemAsync(TimeSpan.Zero, default));
            await entered.Task;
        }

        Assert.Equal(1, reads);
        mount.Set();
        Assert.Null(await check.FindProblemAsync(Timeout.InfiniteTimeSpan, default));
    }
}
