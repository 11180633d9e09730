using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Actors.Transport.Identity;
using Raft.Host.Settings;
using Raft.Hosting;
using Raft.Tables.Formats;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests the roles of client certificates on the Raft port.</summary>
public sealed class ClientRoleTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Client_is_told_which_role_a_request_or_a_built_in_command_requires()
    {
        using var directory = new TemporaryDirectory();
        await HostCommands.RunAsync(
            "certificates", "--out", directory.Path, "--group", "plain,typed", "--servers", "n1=127.0.0.1",
            "--clients", "viewer=127.0.0.1,app=127.0.0.1,anna=127.0.0.1");
        var ports = HostGroup.FreePorts(4);
        await using var server = Start("n1", 0);
        await using var viewer = Start("viewer", 1);
        await using var app = Start("app", 2);
        await using var anna = Start("anna", 3);
        Func<RaftRuntime, Task>[] administration =
        [
            static client => client.GetDictionary<string, int>("plain").SetQuotaAsync(1 << 20),
            static client => client.GetClient("typed").ReadAsync(DataFormat.WriteQuery(new(DataSubject.Outbox))),
            static client => client.Backups.WriteAsync(Stream.Null),
        ];

        await app.GetDictionary<string, int>("plain").SetAsync("a", 1);
        await RefusedAsync("write", viewer.GetDictionary<string, int>("plain").SetAsync("a", 2));
        Assert.Equal(1, (await viewer.GetDictionary<string, int>("plain").GetAsync("a"))!.Value);

        await app.GetClient("typed").ApplyAsync(new Commands.DataCommandTests.Put(1, "x", Width: 1_000_000));
        var rows = await anna.GetClient("typed").ReadAsync(DataFormat.WriteQuery(new(DataSubject.Rows) { Table = "Notes" }));
        Assert.True(DataFormat.BytesOf(rows.Result).Length > 1_000_000);
        var typed = viewer.GetClient("typed");
        Assert.NotEmpty(EffectFormat.ReadTables((await typed.ReadAsync(EffectFormat.TablesQuery)).Result)!);
        await RefusedAsync("operate", typed.ReadAsync(DataFormat.WriteQuery(new(DataSubject.Outbox))));
        foreach (var administer in administration)
        {
            await RefusedAsync("operate", administer(app));
            await administer(anna);
        }

        RaftRuntime Start(string name, int port)
        {
            var settings = new Dictionary<string, string?>
            {
                ["Raft:Servers"] = $"n1@127.0.0.1:{ports[0]}",
                ["Raft:Address"] = $"127.0.0.1:{ports[port]}",
                [port == 0 ? "Raft:ServerId" : "Raft:ClientOnly"] = port == 0 ? name : "true",
                ["Raft:Storage:Directory"] = directory["data"],
                ["Raft:Tls:Certificate"] = directory[name, $"{name}.pfx"],
                ["Raft:Tls:Authority"] = directory["authority.pem"],
                ["Raft:Tls:Roles:viewer"] = "Read",
                ["Raft:Tls:Roles:anna"] = "operate",
            };
            return RaftRuntime.Start(
                static raft => raft.AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }")
                    .ConfigureClients(static client => client with { Timeout = TimeSpan.FromMinutes(1) })
                    .AddDictionary<string, int>("plain", "plain")
                    .AddGroup<Commands.DataCommandTests.Shop>("typed"),
                new ConfigurationBuilder().AddInMemoryCollection(settings).Build());
        }

        static async Task RefusedAsync(string role, Task request) => Assert.Contains(
            $"requires the role {role}", (await Assert.ThrowsAnyAsync<Exception>(() => request)).Message);
    }

    [Fact]
    public void User_of_the_host_has_one_role_on_both_ports()
    {
        var config = ConfigurationFactory.ParseString("""
            raft { server-id = n1, servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:4053" }] }
            raft.tls.authority = authority.pem
            host.http.users { viewer { role = read, token = "0123456789abcdef" } }
            """).WithFallback(NodeConfiguration.Defaults());
        var contradiction = ConfigurationFactory.ParseString("raft.tls.roles.viewer = write").WithFallback(config);

        Assert.Equal(Role.Read, IdentitySettings.Create(NodeConfiguration.Create(config).System).Roles["viewer"]);
        Assert.Throws<RaftConfigurationException>(() => NodeConfiguration.Create(contradiction));
    }
}
