using System.Threading.Channels;
using Akka.Configuration;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// Tests that a process cannot mistake a late response to its predecessor at the same address for its own
/// (test/Workarounds/akka-ask-answered-by-a-previous-process.sh).
/// </summary>
public sealed class RestartedClientTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Restarted_client_reuses_no_response_address()
    {
        var senders = Channel.CreateUnbounded<(object Request, string Sender)>();
        var server = Start();
        server.ActorOf(Props.Create(() => new SilentServer(senders.Writer)), "raft-orders");
        var contact = ((ExtendedActorSystem)server).Provider.DefaultAddress.ToString();

        var (before, after) = (await RunClientAsync("before"), await RunClientAsync("after"));

        await server.Terminate();
        Assert.Empty(before.Intersect(after));

        async Task<List<string>> RunClientAsync(string query)
        {
            var system = Start();
            var client = RaftClient.Start(system, new RaftClientSettings { Group = "orders", Contacts = [contact] });
            var names = new List<string>();
            for (var i = 0; i < 10; i++)
            {
                client.Actor.Tell(new Read(query), ActorRefs.NoSender);
            }

            while (names.Count < 10)
            {
                var (request, sender) = await senders.Reader.ReadAsync().AsTask().WaitAsync(Timeout);
                if (request is Read read && query.Equals(read.Query))
                {
                    names.Add(sender);
                }
            }

            await system.Terminate();
            return names;
        }
    }

    private static ActorSystem Start()
    {
        var system = ActorSystem.Create("raft", ConfigurationFactory.ParseString("""
            akka { loglevel = OFF, actor.provider = remote, remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }
            """).WithFallback(RaftRemoting.Defaults));
        _ = RaftExtension.Get(system);
        return system;
    }

    private sealed class SilentServer(ChannelWriter<(object, string)> senders) : UntypedActor
    {
        protected override void OnReceive(object message) => senders.TryWrite((message, Sender.Path.Name));
    }
}
