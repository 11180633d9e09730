using System.Globalization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests hosts that start from hocon/discovery.conf, like those in docker-compose.yml: each is configured with only the seed
/// nodes and its own identity.
/// </summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DiscoveryTests(ITestOutputHelper output)
{
    /// <summary>
    /// The network partition lasts longer than the 20 s after which Akka.Cluster's split brain resolver, if it were enabled,
    /// would shut down the minority's actor system.
    /// </summary>
    [RootFact]
    public async Task Minority_partitioned_beyond_the_split_brain_resolver_timeout_rejoins_without_a_restart()
    {
        using var network = new NamespaceNetwork();
        using var group = new HostGroup(output, network);
        foreach (var host in group.Hosts)
        {
            Configure(host, group, NamespaceNetwork.Address(NumberOf(host)));
        }

        await group.StartAsync();
        var processes = group.Hosts.Select(static host => host.ProcessId).ToArray();
        var isolated = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != isolated).ToArray();
        network.Cut(NumberOf(isolated));
        await group.LeaderAsync(others);
        await Task.Delay(TimeSpan.FromSeconds(40));
        Assert.False(isolated.HasExited);
        Assert.NotEqual(0, (await others[0].Client.PutAsync("meanwhile", "x")).Index);
        network.Heal();
        await group.EventuallyAsync(async () => Assert.Equal(200, (await isolated.Client.ReadyAsync()).Status));
        await group.LeaderAsync();
        await group.ConvergedAsync();
        await group.EventuallyAsync(async () =>
        {
            var status = (await isolated.Client.AdministerAsync(HttpMethod.Get, "/status")).Text;
            Assert.DoesNotContain("\"reachable\": false", status, StringComparison.OrdinalIgnoreCase);
        });
        Assert.Equal(processes, group.Hosts.Select(static host => host.ProcessId));
        Assert.All(
            group.Hosts, static host => Assert.DoesNotContain("quarantine", host.Output, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>
    /// Follows the steps of docker-compose.yml: one command creates the certificates, and each host is configured only by
    /// environment variables. The servers host a lock group next to the key-value group.
    /// </summary>
    [Fact]
    public async Task Hosts_authenticated_by_certificates_bootstrap_a_group_and_admit_another_host()
    {
        using var group = new HostGroup(
            output, static options => options with
            {
                Files = [HoconFiles.PathOf("discovery.conf"), HoconFiles.PathOf("locks.conf")],
            }, size: 4, scheme: "akka.ssl.tcp", members: 3);
        Directory.CreateDirectory(group.Hosts[0].Options.Directory);
        var (code, printed) = group.Hosts[0].Run(
            "certificates", "--out", group.Path("certificates"), "--authority", group.Path("authority"),
            "--servers", "n1=127.0.0.1,n2=127.0.0.1,n3=127.0.0.1,n4=127.0.0.1",
            "--group", "kv,locks");
        Assert.True(code == 0, printed);
        var seeds = string.Join(',', group.Hosts.Take(3).Select(host => $"127.0.0.1:{group.AddressOf(host).Port}"));
        foreach (var host in group.Hosts)
        {
            host.Reconfigure("# the variables say all\n");
            host.SetEnvironment(new Dictionary<string, string>
            {
                ["Raft__ServerId"] = host.Id,
                ["Raft__Group"] = "kv",
                ["Host__Seeds"] = seeds,
                ["Raft__Discovery__BootstrapExpect"] = host == group.Hosts[3] ? "0" : "3",
                ["Raft__Address"] = $"127.0.0.1:{group.AddressOf(host).Port}",
                ["Raft__Listen"] = $"0.0.0.0:{group.AddressOf(host).Port}",
                ["Host__HttpUrl"] = $"http://*:{host.Options.Http.Port}",
                ["Raft__Storage__Directory"] = "./data",
                ["Host__Insecure"] = "http",
                ["Raft__Tls__Authority"] = group.Path("certificates/authority.pem"),
                ["Raft__Tls__Certificate"] = group.Path($"certificates/{host.Id}/{host.Id}.pfx"),
            }.ToImmutableDictionary());
        }

        await group.StartAsync();
        group.Hosts[3].Start();
        await WaitUntilAllAreVotersAsync(group);
        Assert.Equal(KnownOutcome.Done, (await group.Hosts[3].Client.PutAsync("a", "b")).Outcome);
        await group.ConvergedAsync();
        await group.EventuallyAsync(async () => Assert.Equal(
            200, (await group.Hosts[3].Client.AdministerAsync(HttpMethod.Post, "/locks/a?owner=me")).Status));
        Assert.All(
            group.Hosts, static host => Assert.DoesNotContain("sender's certificate", host.Output, StringComparison.Ordinal));
    }

    private static async Task WaitUntilAllAreVotersAsync(HostGroup group) => await group.EventuallyAsync(async () =>
    {
        var members = await group.Hosts[0].Client.AdministerAsync(HttpMethod.Get, "/members");
        Assert.All(group.Hosts, host => Assert.Contains($"\"{host.Id}\"", members.Text, StringComparison.Ordinal));
        Assert.DoesNotContain("nonvoter", members.Text, StringComparison.Ordinal);
    });

    private static int NumberOf(HostProcess host) => int.Parse(host.Id[1..], CultureInfo.InvariantCulture);

    private static void Configure(HostProcess host, HostGroup group, string hostname)
    {
        var seeds = string.Join(", ", group.Addresses.Take(3).Select(static address => $"\"{address}\""));
        host.Reconfigure(File.ReadAllText(HoconFiles.PathOf("discovery.conf")) + $$"""

            raft {
              group = kv
              server-id = {{host.Id}}
              storage { provider = sqlite, directory = "./data" }
              discovery.bootstrap-expect = 3
            }
            host.http-url = "{{host.Options.Http.ToString().TrimEnd('/')}}"
            akka.remote.dot-netty.tcp { hostname = "{{hostname}}", port = 4053 }
            akka.cluster.seed-nodes = [{{seeds}}]

            """);
    }
}
