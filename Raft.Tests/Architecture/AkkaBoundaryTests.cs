using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Akka.Annotations;
using Akka.Configuration;
using Raft.Actors.Common;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.FastPath;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using static Raft.Tests.Documentation.CounterExample;

namespace Raft.Tests.Architecture;

/// <summary>Tests what the library assumes of Akka.NET, and that it also runs on Akka.NET's own parts.</summary>
public sealed class AkkaBoundaryTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("1.5.74.0")]
    [InlineData("1.6.0.0")]
    public void Unsupported_Akka_version_is_refused(string version)
    {
        var refusal = Assert.Throws<RaftConfigurationException>(() =>
            AkkaVersion.RequireSupported(new($"Akka, Version={version}")));

        Assert.StartsWith($"Akka {version} is not supported", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_the_approved_internal_types_of_Akka_are_used()
    {
        const string Approved = "Raft.Tests/Packages/Approved/akka-internals.txt";

        var used = LayerTests.Libraries.SelectMany(InternalTypesUsedBy).Order(StringComparer.Ordinal).ToArray();

        if (Environment.GetEnvironmentVariable("RAFT_APPROVE_API") == "1")
        {
            File.WriteAllText(Path.Combine(RepositoryFiles.Root, Approved), string.Join('\n', used) + '\n');
        }

        Assert.NotEmpty(used);
        Assert.Equal(RepositoryFiles.Lines(Approved), used);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Group_on_plain_Akka_keeps_its_writes_when_the_leader_fails()
    {
        using var directory = new TemporaryDirectory();
        var ports = HostGroup.FreePorts(3);
        var addresses = ports.Select(static port => $"akka.tcp://raft@127.0.0.1:{port}").ToArray();
        var servers = string.Join(", ", addresses.Select(static (address, id) => $"{{ id = {id}, address = \"{address}\" }}"));
        var plain = string.Join('\n', RepositoryFiles.Lines("hocon/standard-akka.conf"));
        var systems = ports.Select(Create).ToArray();
        try
        {
            var nodes = Array.ConvertAll(systems, static system => system.StartRaft(static () => new Counter()));
            var settings = new RaftClientSettings { Group = "default", Contacts = [.. addresses] };
            var clients = Array.ConvertAll(systems, system => RaftClient.Start(system, settings));
            var first = await clients[0].ApplyAsync((object)new Add(5), Timeout);
            var statuses = await Poll.ReadUntilAsync(
                () => Task.WhenAll(nodes.Select(static node => node.Ask<RaftStatus>(new GetStatus(), Timeout))),
                static all => all.Count(static status => status.Role == RaftRole.Leader) == 1);
            var leader = Array.FindIndex(statuses, static status => status.Role == RaftRole.Leader);

            await systems[leader].Terminate();
            var survivor = (leader + 1) % systems.Length;
            var second = await clients[survivor].ApplyAsync((object)new Add(2), Timeout);

            Assert.Equal(7L, second.Result);
            Assert.True(second.Term > first.Term);
            Assert.True(File.Exists(directory["default", $"{survivor}", "journal.db"]));
            Assert.Equal(PayloadFormat.Hyperion, RaftSerialization.CodecOf(systems[survivor]).Encode(new Add(1)).Format);
            Assert.All(addresses, address => Assert.Null(FastPathConnections.Of(systems[survivor]).Find(Address.Parse(address))));
        }
        finally
        {
            await Task.WhenAll(systems.Select(static system => system.Terminate()));
        }

        ActorSystem Create(int port, int id)
        {
            // Without the coordinated shutdown, a terminated leader does not transfer its leadership. The timeouts are
            // long, because Akka.NET's own dispatchers share the thread pool with all tests that run in parallel.
            var config = ConfigurationFactory.ParseString($$"""
                raft { server-id = {{id}}, servers = [{{servers}}], storage.directory = {{HoconText.Quote(directory.Path)}} }
                raft { heartbeat-timeout = 3s, election-timeout = 3s, leader-lease-timeout = 3s, journal.stall-timeout = 30s }
                akka { loglevel = OFF, coordinated-shutdown.run-by-actor-system-terminate = off }
                akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
                """);
            return RaftSystem.Create<Counter>("raft", config.WithFallback(plain));
        }
    }

    private static string[] InternalTypesUsedBy(string library)
    {
        var assembly = Assembly.Load(library);
        using var file = new PEReader(File.OpenRead(assembly.Location));
        return
        [
            .. file.GetMetadataReader().TypeReferences
                .Select(handle => assembly.ManifestModule.ResolveType(MetadataTokens.GetToken(handle)))
                .Where(static type => type.IsDefined(typeof(InternalApiAttribute), inherit: false)
                    || type.Namespace?.Split('.') is ["Akka", .., "Internal"])
                .Select(type => $"{library} {type.FullName}"),
        ];
    }
}
