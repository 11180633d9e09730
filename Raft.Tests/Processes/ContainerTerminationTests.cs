using System.Diagnostics;
using System.Globalization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests SIGTERM for a host that is the first process of its PID namespace, as in a container.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ContainerTerminationTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly string HostPath = Path.Combine(AppContext.BaseDirectory, "Raft.Host.dll");

    [RootFact]
    public async Task Server_that_is_still_starting_exits_with_143()
    {
        using var directory = new TemporaryDirectory();
        var pipe = directory["node.conf"];
        Spawner.Run("mkfifo", pipe);
        using var container = Start("node", "--config", pipe);

        // Opening the pipe waits for the host, which then waits for its configuration.
        await using var writer = await Task.Run(() => new FileStream(pipe, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            .WaitAsync(Timeout);

        Assert.Equal(143, await TerminateAsync(container));
    }

    private static Process Start(params string[] arguments) => Spawner.Start(
        new ProcessStartInfo("unshare", ["--pid", "--kill-child", "--mount-proc", "dotnet", HostPath, .. arguments]));

    private static async Task<int> TerminateAsync(Process container)
    {
        var host = int.Parse(Spawner.Run("pgrep", "-P", $"{container.Id}"), CultureInfo.InvariantCulture);
        Spawner.Send(host, Signal.Terminate);
        await container.WaitForExitAsync().WaitAsync(Timeout);
        return container.ExitCode;
    }
}
