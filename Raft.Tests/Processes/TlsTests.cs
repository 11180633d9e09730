using System.Diagnostics;
using System.Runtime.CompilerServices;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests mutual TLS between hosts, as configured by hocon/tls.conf.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class TlsTests(ITestOutputHelper output)
{
    private const long HighTerm = 1000;

    [Fact]
    public async Task Group_with_TLS_serves_writes_and_ignores_senders_without_a_certificate_from_its_CA()
    {
        using var directory = new TemporaryDirectory();
        using var authority = new Certificates("the group's authority");
        using var otherAuthority = new Certificates("another authority");
        var trusted = authority.WriteAuthority(directory["authority.pem"]);
        using var group = new HostGroup(
            output,
            options => options with
            {
                Files = [RepositoryFile("hocon/tls.conf")],
                Configuration = options.Configuration + Certificate(authority.WriteServer(directory[options.Id + ".pfx"]))
                    + $"raft.tls {{ authority = \"{trusted}\", identities = off }}\n",
            },
            scheme: "akka.ssl.tcp");
        await group.StartAsync();
        Assert.Matches("\"certificateDaysLeft\": [0-9]", (await group["n1"].Client.GetPathAsync("/health")).Text);
        await using var load = new WriteLoad(group.Hosts);
        await load.ProgressAsync(group);
        (await group.LeaderAsync()).Kill();
        await load.ProgressAsync(group);
        group.Hosts.Single(static host => host.HasExited).Start();
        await group.LeaderAsync();
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));

        // Each of these requests would depose the leader if it were delivered.
        var term = (await group.Hosts[0].Client.StatusAsync())!.Term;
        await CampaignAsync(group, TimeSpan.FromSeconds(3), "akka.tcp", string.Empty);
        await CampaignAsync(
            group, TimeSpan.FromSeconds(3), "akka.ssl.tcp",
            Tls + Certificate(otherAuthority.WriteServer(directory["stranger.pfx"])));
        foreach (var host in group.Hosts)
        {
            Assert.Equal(term, (await host.Client.StatusAsync())!.Term);
        }

        load.Resume();
        await load.ProgressAsync(group);

        // The same request does depose the leader when the sender has a valid certificate.
        await CampaignAsync(
            group, TimeSpan.FromSeconds(30), "akka.ssl.tcp", Tls + Certificate(authority.WriteServer(directory["member.pfx"])));
        Assert.True((await group.Hosts[0].Client.StatusAsync())!.Term >= HighTerm);
        await load.ProgressAsync(group);
    }

    // The attacker does not validate the host's certificate.
    private static string Tls => """
        akka.remote.dot-netty.tcp { enable-ssl = true, ssl { suppress-validation = true, require-mutual-authentication = true } }

        """;

    private static string Certificate(string path) =>
        $"akka.remote.dot-netty.tcp.ssl.certificate {{ path = \"{path}\", password = \"{Certificates.Password}\" }}\n";

    /// <summary>
    /// Sends n1 RequestVote messages with a high term in the name of n2, until n1 adopts that term or the timeout elapses.
    /// </summary>
    private static async Task CampaignAsync(HostGroup group, TimeSpan timeout, string scheme, string configuration)
    {
        using var system = ActorSystem.Create("raft", configuration + """
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              actor.provider = remote
              remote.retry-gate-closed-for = 200ms
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            """);
        _ = RaftExtension.Get(system);
        var address = Address.Parse(group.Addresses[0]);
        var target = system.ActorSelection($"{address.WithProtocol(scheme)}/user/raft-kv");
        using var status = System.Text.Json.JsonDocument.Parse((await group.Hosts[0].Client.GetPathAsync("/status")).Text);
        Assert.True(GroupIdentity.TryParse(status.RootElement.GetProperty("identity").GetString(), out var identity));
        var header = new PeerHeader(ProtocolVersion.Current, "kv", new ServerId("n2"), new ServerId("n1"), HighTerm)
        {
            Identity = new PeerIdentity(identity, new JournalIdentity(1), default),
        };
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < timeout && await group.Hosts[0].Client.StatusAsync() is not { Term: >= HighTerm })
        {
            target.Tell(new RequestVote(header, long.MaxValue / 2, HighTerm, LeadershipTransfer: true));
            await Task.Delay(100);
        }

        await system.Terminate();
    }

    private static string RepositoryFile(string name, [CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", name));
}
