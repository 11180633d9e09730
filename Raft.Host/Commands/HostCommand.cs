using System.CommandLine;
using Akka.Actor;
using Akka.Configuration;
using Raft.Commands;
using Raft.Commands.Settings;
using Raft.Host.Settings;
using Raft.Hosting;
using Raft.Messages;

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
            Description = "Allow listening without TLS or users. Anyone who can reach the ports can then read and change all "
                + "data (host.insecure = on)",
        };
        var dev = new CliCommand("dev", "Run three servers in this process: HTTP on 127.0.0.1:8080 to 8082, data in ./data")
        {
            files, insecure,
        };
        var node = new CliCommand("node", "Run one server, configured by files and the environment") { files, insecure };
        yield return dev.WithAction(parsed => RunDevelopmentAsync(parsed.All(files), parsed.GetValue(insecure), environment));
        yield return node.WithAction(parsed => RunNodeAsync(parsed.All(files), parsed.GetValue(insecure), environment));
    }

    private static async Task<int> RunNodeAsync(string[] files, bool isInsecure, IReadOnlyDictionary<string, string> environment)
    {
        var configuration = ServerConfiguration.Load(environment);
        var config = HostConfiguration.Apply(ServerConfiguration.WithFiles(NodeConfiguration.Defaults(), files), configuration);
        NodeConfiguration[] nodes = [NodeConfiguration.Create(WithOption(config, isInsecure))];
        await CheckPortsAsync(nodes);
        ExposureCheck.RequireUsers(nodes[0].Host);
        return await RunAsync(nodes, LoggingOf(configuration), welcome: null);
    }

    private static async Task<int> RunDevelopmentAsync(
        string[] files, bool isInsecure, IReadOnlyDictionary<string, string> environment)
    {
        var logging = LoggingOf(ServerConfiguration.Load(environment));
        var defaults = NodeConfiguration.Development().WithFallback(NodeConfiguration.Defaults());
        var config = HostConfiguration.Apply(ServerConfiguration.WithFiles(defaults, files), logging);
        var nodes = DevelopmentGroup.Configurations(WithOption(config, isInsecure));
        await CheckPortsAsync(nodes);
        Console.WriteLine(DevelopmentGroup.StartupMessage(nodes));
        return await RunAsync(nodes, logging, DevelopmentGroup.WelcomeMessage(nodes));
    }

    private static IConfiguration LoggingOf(IConfiguration configuration) =>
        new ConfigurationBuilder().AddInMemoryCollection(configuration.GetSection("Logging").AsEnumerable()).Build();

    private static async Task CheckPortsAsync(NodeConfiguration[] nodes)
    {
        if (ExposureCheck.Require(nodes) is { } warning)
        {
            await Console.Error.WriteLineAsync(warning);
        }

        PortCheck.RequireFree(nodes);
    }

    /// <summary>Runs servers until a signal arrives, or one of their actor systems terminates.</summary>
    private static async Task<int> RunAsync(NodeConfiguration[] nodes, IConfiguration logging, string? welcome)
    {
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var applications = new List<WebApplication>();
        try
        {
            foreach (var node in nodes)
            {
                if (await HostApplication.StartAsync(node, logging) is not { } application)
                {
                    return ExitCode.Success;
                }

                applications.Add(application);
                application.Lifetime.ApplicationStopping.Register(() => stop.TrySetResult());
            }

            var runtimes = applications.ConvertAll(HostApplication.RuntimeOf);
            var end = Task.WhenAny(runtimes.Select(static runtime => runtime.ActorSystem.WhenTerminated).Prepend(stop.Task));
            await AnnounceAsync(runtimes, nodes.Zip(runtimes, Describe).Append(welcome).OfType<string>(), end);
            if (await end == stop.Task)
            {
                return ExitCode.Success;
            }

            var ended = runtimes.FindIndex(static runtime => runtime.ActorSystem.WhenTerminated.IsCompleted);
            var reason = CoordinatedShutdown.Get(runtimes[ended].ActorSystem).ShutdownReason?.GetType().Name;
            await Console.Error.WriteLineAsync(
                $"{nodes[ended].Raft.ServerId}: the actor system has shut itself down, because of "
                + (reason ?? "a call of ActorSystem.Terminate"));
            return ExitCode.Failure;
        }
        finally
        {
            await Task.WhenAll(applications.Select(HostApplication.StopAsync));
        }
    }

    private static string Describe(NodeConfiguration node, RaftRuntime runtime) =>
        $"{node.Raft.ServerId}: {node.Host.Http}, {((ExtendedActorSystem)runtime.ActorSystem).Provider.DefaultAddress}, "
        + $"group{(node.Groups.Length > 1 ? "s" : "")} {string.Join(", ", node.Groups.Select(static group => group.Group))}";

    private static Config WithOption(Config config, bool isInsecure) =>
        isInsecure ? ConfigurationFactory.ParseString("host.insecure = on").WithFallback(config) : config;

    /// <summary>Prints the servers' addresses once every server has a known leader.</summary>
    private static async Task AnnounceAsync(List<RaftRuntime> runtimes, IEnumerable<string> lines, Task end)
    {
        var timeout = Task.Delay(LeaderTimeout);
        while (!end.IsCompleted && !await AllKnowLeaderAsync(runtimes))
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
            Console.WriteLine(string.Join(Environment.NewLine, lines));
        }
    }

    private static async Task<bool> AllKnowLeaderAsync(List<RaftRuntime> runtimes)
    {
        try
        {
            var responses = await Task.WhenAll(runtimes.SelectMany(static runtime => runtime.Servers)
                .Select(static server => server.Actor.Ask<object>(new GetStatus(), TimeSpan.FromSeconds(1))));
            return responses.All(static response => response is RaftStatus { LeaderId.IsNone: false });
        }
        catch (AskTimeoutException)
        {
            return false;
        }
    }
}
