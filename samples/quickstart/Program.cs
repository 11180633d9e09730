using System.Diagnostics;
using Akka.Actor;
using Raft;
using Raft.Messages;

// A group of three processes keeps a running sum. This process starts them, writes a value, kills the leader, and reads the
// value back.
if (args is ["server", var id, var directory])
{
    await Server.RunAsync(id, directory);
    return 0;
}

var data = Directory.CreateTempSubdirectory("quickstart").FullName;
var servers = Server.Addresses.Keys.ToDictionary(server => server, server => Process.Start(
    new ProcessStartInfo(Environment.ProcessPath!, ["server", server, data]) { RedirectStandardInput = true })!);
try
{
    using var system = RaftSystem.CreateClient(
        "client", "akka { loglevel = ERROR, remote.dot-netty.tcp.hostname = \"127.0.0.1\" }", typeof(Add), typeof(GetSum));
    var client = RaftClient.Start(system, new RaftClientSettings { Group = "sum", Contacts = [.. Server.Addresses.Values] });
    var timeout = TimeSpan.FromSeconds(60);

    var written = await client.ApplyAsync(new Add(5), timeout);
    var leader = string.Empty;
    while (leader.Length == 0)
    {
        // Any server can respond, but one that does not know the leader yet returns an empty ID.
        leader = (await client.RequestAsync<LeaderInfo>(new GetLeader(), timeout)).LeaderId.Value;
    }

    servers[leader].Kill(); // kill -9
    var read = await client.ReadAsync(new GetSum(), timeout: timeout);

    Console.WriteLine($"Wrote {written}, killed the leader {leader}, and read {read}.");
    return written == 5 && read == 5 ? 0 : 1;
}
finally
{
    foreach (var server in servers.Values)
    {
        server.Kill();
        server.WaitForExit();
    }

    Directory.Delete(data, recursive: true);
}

internal sealed record Add(long Amount) : IRaftCommand<long>;

internal sealed record GetSum : IRaftQuery<long>;

/// <summary>Keeps a running sum. The leader runs each command, and all servers store what it wrote.</summary>
internal sealed class Sum : TypedStateMachine<long>
{
    public Sum()
    {
        Command<Add, long>(add => State += add.Amount);
        Query<GetSum, long>(_ => State);
    }
}

internal static class Server
{
    public static IReadOnlyDictionary<string, string> Addresses { get; } = new Dictionary<string, string>
    {
        ["n1"] = "akka.tcp://raft@127.0.0.1:4061",
        ["n2"] = "akka.tcp://raft@127.0.0.1:4062",
        ["n3"] = "akka.tcp://raft@127.0.0.1:4063",
    };

    /// <summary>
    /// Runs one server until it is shut down or its standard input closes, which means that the parent process has exited.
    /// </summary>
    public static async Task RunAsync(string id, string directory)
    {
        var servers = Addresses.Select(server => $$"""{ id = {{server.Key}}, address = "{{server.Value}}" }""");

        // HOCON has no escapes between triple quotes, so a Windows path keeps its backslashes.
        var system = RaftSystem.Create<Sum>("raft", $$""""
            raft {
              group = sum
              server-id = {{id}}
              servers = [ {{string.Join(", ", servers)}} ]
              storage.directory = """{{directory}}"""
            }
            akka.loglevel = ERROR
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{new Uri(Addresses[id]).Port}} }
            """");
        system.StartRaft(() => new Sum());

        await Task.WhenAny(Console.In.ReadToEndAsync(), system.WhenTerminated);
        await CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance);
    }
}
