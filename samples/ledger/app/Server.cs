using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Raft;
using Raft.Messages;

namespace Ledger;

/// <summary>An actor system with one Raft server and a teller. In production, each would have a machine of its own.</summary>
public sealed class Server
{
    /// <summary>Starts a server. It continues from what an earlier one with this ID has left in the directory.</summary>
    /// <param name="id">This server's ID.</param>
    /// <param name="addresses">The addresses of all servers, by ID.</param>
    /// <param name="directory">The directory for the databases.</param>
    /// <param name="overrides">HOCON that takes precedence over ledger.conf.</param>
    public Server(string id, IReadOnlyDictionary<string, string> addresses, string directory, string overrides = "")
    {
        var servers = addresses.Select(server => $$"""{ id = {{server.Key}}, address = "{{server.Value}}" }""");

        // HOCON has no escapes between triple quotes, so a Windows path keeps its backslashes.
        var config = ConfigurationFactory.ParseString($$""""
            raft.server-id = {{id}}
            raft.servers = [{{string.Join(", ", servers)}}]
            raft.storage.directory = """{{directory}}"""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{new Uri(addresses[id]).Port}} }
            {{overrides}}
            """").WithFallback(ConfigurationFactory.FromResource<Server>("ledger.conf"));

        System = RaftSystem.Create("ledger", config);
        Raft = System.StartRaft(() => new Accounts());

        // The client finds the leader, and retries without applying a command twice.
        var settings = new RaftClientSettings { Group = "ledger", Contacts = [.. addresses.Values], Timeout = Timeout };
        var client = RaftClient.Start(System, settings);
        Teller = System.ActorOf(Props.Create(() => new Teller(client.Actor)), "teller");

        Id = id;
        JournalFile = Path.Combine(directory, "ledger", id, "journal.db");
    }

    /// <summary>How long a request may take. It includes a cold start and an election on a busy machine.</summary>
    public static TimeSpan Timeout { get; } = TimeSpan.FromSeconds(60);

    public string Id { get; }

    public ActorSystem System { get; }

    /// <summary>The Raft server's actor. It accepts <see cref="Apply"/> only while it leads.</summary>
    public IActorRef Raft { get; }

    public IActorRef Teller { get; }

    /// <summary>The SQLite database with this server's log.</summary>
    public string JournalFile { get; }

    /// <summary>Returns addresses with free ports for the servers n1, n2 and n3.</summary>
    public static Dictionary<string, string> ChooseAddresses(string scheme = "akka.tcp")
    {
        // The listeners stay open until all have a port, so that no port is chosen twice.
        using TcpListener first = Listen(), second = Listen(), third = Listen();
        return new()
        {
            ["n1"] = $"{scheme}://ledger@{first.LocalEndpoint}",
            ["n2"] = $"{scheme}://ledger@{second.LocalEndpoint}",
            ["n3"] = $"{scheme}://ledger@{third.LocalEndpoint}",
        };

        static TcpListener Listen()
        {
            var listener = new TcpListener(IPAddress.Loopback, port: 0);
            listener.Start();
            return listener;
        }
    }

    /// <summary>Waits until one of the servers confirms with a majority that it leads, and returns that one.</summary>
    /// <exception cref="OperationCanceledException">None did so within <see cref="Timeout"/>.</exception>
    public static async Task<Server> FindLeaderAsync(IEnumerable<Server> servers)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        while (true)
        {
            foreach (var server in servers)
            {
                if (await server.Raft.Ask(new VerifyLeader(), deadline.Token) is LeaderVerified)
                {
                    return server;
                }
            }

            await Task.Delay(TimeSpan.FromMilliseconds(100), deadline.Token);
        }
    }

    /// <summary>Stops the server, and closes its databases.</summary>
    public async Task StopAsync()
    {
        await System.Terminate();
        await System.WhenTerminated;
    }
}
