using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests that no way of starting a server or a client leaves its port unprotected by accident.</summary>
public sealed class PortProtectionTests : IDisposable
{
    private const string Quiet = "akka { loglevel = OFF, stdout-loglevel = OFF }";
    private const string Exposed = $$"""
        {{Quiet}}
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = "0.0.0.0", public-hostname = "127.0.0.1", port = 0 }

        """;

    private readonly TemporaryDirectory _directory = new();
    private readonly Certificates _authority = new("authority");
    private readonly int[] _ports = [.. HostGroup.FreePorts(3)];

    private string Authority => $"Tls:Authority={_authority.WriteAuthority(_directory["authority.pem"])}";

    public void Dispose()
    {
        _authority.Dispose();
        _directory.Dispose();
    }

    [Theory]
    [InlineData("ClientOnly=false")]
    [InlineData("ClientOnly=true")]
    public async Task Process_beyond_loopback_without_TLS_starts_only_if_insecure_is_set(string kind)
    {
        string[] settings = [kind, $"Address=127.0.0.1:{_ports[0]}", $"Listen=0.0.0.0:{_ports[0]}"];

        var refusal = Refuse(settings);

        Assert.StartsWith("Akka.Remote listens on 0.0.0.0", refusal);
        Assert.Contains("raftctl certificates --out DIR --group collections", refusal);
        Assert.Contains("Raft:Tls:Certificate", refusal);
        Assert.EndsWith("set Raft:Tls:Insecure = on", refusal);
        Assert.False(Directory.Exists(_directory["data"]));
        await using var allowed = Start(0, [.. settings, "Tls:Insecure=true"]);
    }

    [Theory]
    [InlineData("ssl.require-mutual-authentication = off")]
    [InlineData("ssl.suppress-validation = on")]
    public void Weakened_TLS_beyond_loopback_is_refused(string setting)
    {
        var tls = Certificates.Settings(_authority.WriteServer(_directory["own.pfx"])) + $"akka.remote.dot-netty.tcp.{setting}\n";
        var authority = setting.Contains("mutual")
            ? $"raft.tls {{ authority = \"{_authority.WriteAuthority(_directory["ca.pem"])}\", identities = off }}"
            : null;

        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftSystem.CreateClient("app", Exposed + tls + authority));

        Assert.Contains($"without mutual TLS ({setting.Split(' ')[0]} is", refusal.Message);
    }

    [Fact]
    public void Client_system_without_a_host_name_is_refused() => Assert.StartsWith(
        "Akka.Remote listens on all addresses",
        Assert.Throws<RaftConfigurationException>(() => RaftSystem.CreateClient("app", Quiet)).Message);

    [Fact]
    public void Own_actor_system_with_Rafts_transport_is_refused()
    {
        var config = ConfigurationFactory.ParseString(Exposed).WithFallback(RaftRemoting.Defaults);

        var failure = Assert.ThrowsAny<Exception>(() => ActorSystem.Create("app", config));

        Assert.Contains("raft.tls.insecure", RaftConfigurationException.FindIn(failure)?.Message);
    }

    [Fact]
    public async Task Application_actor_system_of_a_host_is_refused()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddAkka("raft", static akka => akka.AddHocon(Exposed, HoconAddMode.Prepend));
        builder.Services.AddRaft(static raft => raft.UseApplicationActorSystem("raft").AddLocks().AddHocon(
            "raft { client-only = on, servers = [{ id = n1, address = \"akka.tcp://raft@127.0.0.1:1\" }] }"));
        using var host = builder.Build();

        var failure = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());

        Assert.Contains("without mutual TLS", RaftConfigurationException.FindIn(failure)?.Message);
    }

    [Fact]
    public async Task Actor_system_with_Akkas_transport_gets_neither_a_server_nor_a_client()
    {
        using var system = ActorSystem.Create("raft", Exposed + "raft.server-id = n1");

        var server = Assert.Throws<RaftConfigurationException>(
            () => system.StartRaft(static () => new RecordingStateMachine([])));
        var client = Assert.Throws<RaftConfigurationException>(
            () => RaftClient.Start(system, new() { Group = "g", Contacts = ["akka.tcp://raft@127.0.0.1:1"] }));

        Assert.All([server, client], static refusal => Assert.Contains("without mutual TLS", refusal.Message));
        await system.Terminate();
    }

    [Theory]
    [InlineData("Tls:Insecure=false")]
    [InlineData("Tls:Insecure=true")]
    public void Certificate_without_an_authority_is_refused(string insecure) =>
        Assert.StartsWith("Raft:Tls:Authority is not set", Refuse([insecure, .. CertificateOf(0)]));

    [Theory]
    [InlineData("Tls:Roles:grafana=read", "Raft:Tls:Roles")]
    [InlineData("Tls:DefaultRole=read", "Raft:Tls:DefaultRole")]
    public void Roles_are_refused_where_no_identity_is_checked(string role, string name)
    {
        Assert.StartsWith($"{name} would be ignored", Refuse([role]));
        Assert.Contains("remove Raft:Tls:Identities = off", Refuse([role, Authority, "Tls:Identities=off", .. CertificateOf(0)]));
    }

    [Fact]
    public async Task Temporary_server_replaces_the_roles_of_production()
    {
        await using var runtime = RaftRuntime.Start(
            static raft => raft.UseTemporaryServer().AddDictionary<string, int>("d"),
            RaftConfigurationTests.Of("Tls:Roles:grafana=read", "Tls:DefaultRole=read"));

        await runtime.GetDictionary<string, int>("d").SetAsync("a", 1);

        Assert.Equal(1, (await runtime.GetDictionary<string, int>("d").GetAsync("a"))!.Value);
    }

    /// <param name="listsPeers">Whether the settings list the other members, as they may not after members were added.</param>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Group_gets_TLS_by_one_restart_of_all_servers(bool listsPeers)
    {
        await RunAsync(index => [ListOf(0, 1, 2)], static runtime => runtime.GetDictionary<string, int>("d").SetAsync("a", 1));

        await RunAsync(SecureSettingsOf, async runtime =>
        {
            Assert.Equal(1, (await runtime.GetDictionary<string, int>("d").GetAsync("a"))!.Value);
            await Poll.UntilPassedAsync(async () =>
            {
                var members = await runtime.GetClient("collections").RequestAsync<ConfigurationInfo>(new GetConfiguration());
                Assert.Equal(3, members.Configuration.Voters.Length);
                Assert.All(members.Configuration.Servers, static server => Assert.StartsWith("akka.ssl.tcp://", server.Address));
            });
        });

        string[] SecureSettingsOf(int index) =>
            [listsPeers ? ListOf(0, 1, 2) : ListOf(index), Authority, .. CertificateOf(index)];

        async Task RunAsync(Func<int, string[]> settings, Func<RaftRuntime, Task> use)
        {
            var all = Enumerable.Range(0, 3).Select(settings).ToList();
            await using var first = Start(0, all[0]);
            await using var second = Start(1, all[1]);
            await using var third = Start(2, all[2]);
            await use(first);
        }
    }

    private string ListOf(params int[] servers) =>
        "Servers=" + string.Join(',', servers.Select(index => $"n{index}@127.0.0.1:{_ports[index]}"));

    private string[] CertificateOf(int index) =>
    [
        $"Tls:Password={Certificates.Password}",
        "Tls:Certificate="
            + _authority.WriteServer(_directory[$"n{index}.pfx"], CertificateFault.None, $"raft://collections/server/n{index}"),
    ];

    private string Refuse(string[] settings) => Assert.Throws<RaftConfigurationException>(() => Start(0, settings)).Message;

    private RaftRuntime Start(int index, string[] settings) => RaftRuntime.Start(
        static raft => raft.AddHocon(Quiet).AddDictionary<string, int>("d")
            .ConfigureClients(static client => client with { Timeout = TimeSpan.FromMinutes(1) }),
        RaftConfigurationTests.Of([$"ServerId=n{index}", ListOf(index), $"Storage:Directory={_directory["data"]}", .. settings]));
}
