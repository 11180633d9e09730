using System.Diagnostics;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes.Applications;

namespace Raft.Tests.Processes;

/// <summary>Tests a server that is started twice on one machine from copied settings.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class SamePortTests(ITestOutputHelper output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task One_of_two_processes_on_the_same_port_serves_and_the_other_exits_with_a_port_in_use_error(bool hasOwnSystem)
    {
        using var directory = new TemporaryDirectory();
        var ports = HostGroup.FreePorts(3);
        HostProcess[] processes =
        [
            .. Enumerable.Range(0, 2).Select(number => new HostProcess(InvoiceApplication.Options(
                0, ports[..1], new Uri($"http://127.0.0.1:{ports[1 + number]}"), directory[$"{number}"], hasOwnSystem))),
        ];
        try
        {
            Array.ForEach(processes, static process => process.Start());
            var clock = Stopwatch.StartNew();
            while (!processes.Any(static process => process.HasExited)
                || !processes.Any(static process => process.Output.Contains("writes", StringComparison.Ordinal)))
            {
                Assert.True(clock.Elapsed < Timeout, "both processes are running, or neither is");
                await Task.Delay(TimeSpan.FromMilliseconds(50));
            }

            var refused = processes.Single(static process => process.HasExited);
            Assert.NotEqual(0, await refused.ExitAsync());
            Assert.Contains(
                $"failed to listen on 127.0.0.1:{ports[0]}: another process is using the port",
                refused.Output + refused.Error,
                StringComparison.Ordinal);
        }
        finally
        {
            Array.ForEach(processes, process =>
            {
                output.WriteLine($"{process.Output}\n{process.Error}");
                process.Dispose();
            });
        }
    }
}
