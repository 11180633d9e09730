using Raft.Benchmarks.Lifecycle;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Orders;

/// <summary>The processes of one side of a comparison with PostgreSQL.</summary>
internal abstract class ShopProcesses(string directory, int count) : ProcessGroup(directory, count)
{
    private static readonly TimeSpan IdleWindow = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// The runtime settings of a web project without dynamic PGO, as arguments of <c>env</c>. The environment overrides them.
    /// </summary>
    protected static string[] RuntimeSettings { get; } = [Variable("DOTNET_gcServer", "1"), Variable("DOTNET_TieredPGO", "0")];

    /// <summary>The name of the application, in the commands that start its processes.</summary>
    public string Workload { get; init; } = "shop";

    /// <summary>The process that runs the clients.</summary>
    public abstract NodeProcess Clients { get; }

    public abstract Task StartAsync();

    /// <summary>Runs a load, and waits for the background work that it has caused, which would slow the next turn.</summary>
    public async Task<WorkloadResult> LoadAsync(string command)
    {
        var result = WorkloadResult.Decode(await Clients.AskAsync(command));
        await HttpHosts.UntilAsync(IsIdleAsync);
        return result;
    }

    private static string Variable(string name, string defaultValue) =>
        $"{name}={Environment.GetEnvironmentVariable(name) ?? defaultValue}";

    private async Task<bool> IsIdleAsync()
    {
        var before = ProcessorTime;
        await Task.Delay(IdleWindow);
        return ProcessorTime - before < IdleWindow / 5;
    }
}
