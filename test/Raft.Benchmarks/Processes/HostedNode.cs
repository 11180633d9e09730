using System.Globalization;
using Akka.Actor;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Protocol;
using Raft.Benchmarks.Load;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Benchmarks.Processes;

/// <summary>
/// A server process that hosts one group through <c>AddRaft</c>. It accepts the <see cref="BenchmarkNode"/> commands that a
/// comparison needs.
/// </summary>
internal sealed class HostedNode(RaftRuntime runtime)
{
    private const string Name = "bench";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(1);

    private readonly RaftClient _client = runtime.GetClient(Name);

    public static async Task<int> RunAsync(string[] settings)
    {
        SlowSync.UsePreloadedLibrary();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Configuration.AddCommandLine(settings);
        builder.Services.AddRaft(static raft => raft.AddGroup(Name, static () => new CountingStateMachine()));
        using var host = builder.Build();
        await host.StartAsync();
        var node = new HostedNode(host.Services.GetRequiredService<RaftRuntime>());
        while (await Console.In.ReadLineAsync() is { } commandLine && commandLine != "quit")
        {
            Console.WriteLine(await node.HandleCommandAsync(commandLine.Split(' ')));
        }

        await host.StopAsync();
        return 0;
    }

    private static int Parse(string number) => int.Parse(number, CultureInfo.InvariantCulture);

    private static async Task<bool> TryAsync(Task request)
    {
        try
        {
            await request;
            return true;
        }
        catch (RaftRequestException)
        {
            return false;
        }
    }

    private async Task<string> HandleCommandAsync(string[] command) => command switch
    {
        ["status"] => (await StatusAsync()).Encode(),
        ["calls", var clients, var bytes, var reads, var warmUp, var seconds] =>
            (await AwaitingClients.RunAsync(
                Parse(clients),
                Parse(bytes),
                Parse(reads),
                Parse(warmUp),
                Parse(seconds),
                () => TryAsync(_client.ReadAsync(ReadOnlyMemory<byte>.Empty)),
                write => TryAsync(_client.ApplyAsync(write)))).Encode(),
        [ResourceUsage.Command] => ResourceUsage.OfThisProcess(),
        _ => $"unknown command {command[0]}",
    };

    /// <summary>Returns this server's role. A comparison uses no other part of the status.</summary>
    private async Task<NodeStatus> StatusAsync()
    {
        var path = runtime.ActorSystem.ActorSelection($"/user/{ServerPath.NameOf(Name)}");
        var isLeader = (await path.Ask<ActorIdentity>(new Identify(null), RequestTimeout)).Subject is { } server
            && await server.Ask<object>(new GetStatus(), RequestTimeout) is RaftStatus { Role: RaftRole.Leader };
        return new NodeStatus(isLeader ? "Leader" : "Follower", 0, 0, 0, 0, 0);
    }
}
