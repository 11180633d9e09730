using System.CommandLine;
using System.Runtime.InteropServices;
using Akka.Configuration;
using Raft.Commands;
using Raft.Host.Settings;

namespace Raft.Host.Commands;

/// <summary>The <c>dev</c> and <c>node</c> commands, which run servers until a signal stops them.</summary>
internal static class HostCommand
{
    private static readonly TimeSpan LeaderPollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(30);

    public static IEnumerable<CliCommand> Create(IReadOnlyDictionary<string, string> environment)
    {
        var files = CommandHelpers.ConfigFiles();
        var insecure = new Option<bool>("--insecure")
        {
            Description = "Allow listening on non-loopback addresses without TLS. Anyone who can reach the ports can then "
                + "read and change all data (host.insecure = on)",
        };
        var dev = new CliCommand("dev", "Run three servers in this process: HTTP on 127.0.0.1:8080 to 8082, data in ./data")
        {
            files, insecure,
        };
        var node = new CliCommand("node", "Run one server, configured by files and the environment") { files, insecure };
        yield return dev.WithAction(parsed => RunDevelopmentAsync(parsed.All(files), parsed.GetValue(insecure)));
        yield return node.WithAction(parsed => RunNodeAsync(parsed.All(files), parsed.GetValue(insecure), environment));
    }

    private static async Task<int> RunNodeAsync(string[] files, bool isInsecure, IReadOnlyDictionary<string, string> environment)
    {
        foreach (var unknown in EnvironmentOverrides.Unknown(environment))
        {
            await Console.Error.WriteLineAsync(
                $"ignored the unknown environment variable {unknown} (--help lists the supported ones)");
        }

        var config = NodeConfiguration.WithFiles(NodeConfiguration.Defaults(), files);
        var configuration = NodeConfiguration.Create(WithOption(EnvironmentOverrides.Apply(config, environment), isInsecure));
        await RequireProtectionAsync([configuration]);
        return await RunAsync([configuration], welcome: null);
    }

    private static async Task<int> RunDevelopmentAsync(string[] files, bool isInsecure)
    {
        var defaults = NodeConfiguration.Development().WithFallback(NodeConfiguration.Defaults());
        var config = WithOption(NodeConfiguration.WithFiles(defaults, files), isInsecure);
        var configurations = DevelopmentGroup.Configurations(config);
        await RequireProtectionAsync(configurations);
        RunningNode.RequireFreePorts(configurations);
        Console.WriteLine(DevelopmentGroup.StartupMessage(configurations));
        return await RunAsync(configurations, DevelopmentGroup.WelcomeMessage(configurations));
    }

    private static Config WithOption(Config config, bool isInsecure) =>
        isInsecure ? ConfigurationFactory.ParseString("host.insecure = on").WithFallback(config) : config;

    private static async Task RequireProtectionAsync(IReadOnlyList<NodeConfiguration> configurations)
    {
        if (ExposureCheck.Require(configurations) is { } warning)
        {
            await Console.Error.WriteLineAsync(warning);
        }
    }

    private static async Task<int> RunAsync(IReadOnlyList<NodeConfiguration> configurations, string? welcome)
    {
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, signal => StopOn(signal, stop));
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal => StopOn(signal, stop));
        var nodes = new List<RunningNode>();
        try
        {
            foreach (var configuration in configurations)
            {
                nodes.Add(await RunningNode.StartAsync(configuration));
            }

            var end = Task.WhenAny(nodes.Select(static node => node.Terminated).Prepend(stop.Task));
            await AnnounceAsync(nodes, welcome, end);
            if (await end == stop.Task)
            {
                return ExitCode.Success;
            }

            await Console.Error.WriteLineAsync(nodes.First(static node => node.Terminated.IsCompleted).TerminationReason);
            return ExitCode.Failure;
        }
        finally
        {
            await Task.WhenAll(nodes.Select(static node => node.StopAsync()));
        }
    }

    private static void StopOn(PosixSignalContext signal, TaskCompletionSource stop)
    {
        // The first signal starts a graceful shutdown. The second keeps its default effect and terminates the process.
        signal.Cancel = stop.TrySetResult();
    }

    /// <summary>Prints the servers' addresses once every server has a known leader.</summary>
    private static async Task AnnounceAsync(List<RunningNode> nodes, string? welcome, Task end)
    {
        var timeout = Task.Delay(LeaderTimeout);
        while (!end.IsCompleted && !await AllKnowLeaderAsync(nodes))
        {
            if (timeout.IsCompleted)
            {
                await Console.Error.WriteLineAsync(
                    $"no leader was elected within {LeaderTimeout.TotalSeconds:0} s; is a majority of the servers running? "
                    + "Still waiting.");
                timeout = Task.Delay(Timeout.InfiniteTimeSpan);
            }

            await Task.WhenAny(end, Task.Delay(LeaderPollInterval));
        }

        if (!end.IsCompleted)
        {
            foreach (var node in nodes)
            {
                Console.WriteLine(node.Description);
            }

            if (welcome is not null)
            {
                Console.WriteLine(welcome);
            }
        }
    }

    private static async Task<bool> AllKnowLeaderAsync(List<RunningNode> nodes)
    {
        foreach (var node in nodes)
        {
            if (!await node.HasLeaderAsync())
            {
                return false;
            }
        }

        return true;
    }
}
