using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Actors.Transport;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests what Raft does to the settings of the application's actor system.</summary>
public sealed class ApplicationSettingsTests : IDisposable
{
    private const string Hook = "akka.coordinated-shutdown.run-by-clr-shutdown-hook";
    private const string Tcp = "akka.remote.dot-netty.tcp";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Separate_system_changes_only_the_shutdown_hook() =>
        Assert.Equal([Hook], await FindReportedChangesAsync(static raft => raft.AddLocks().UseTemporaryServer()));

    [Fact]
    public async Task Shared_system_changes_only_what_an_actor_system_has_once()
    {
        string[] expected =
        [
            "akka.coordinated-shutdown.phases.before-service-unbind.timeout", Hook, $"{Tcp}.maximum-frame-size",
            $"{Tcp}.receive-buffer-size", $"{Tcp}.send-buffer-size", $"{Tcp}.transport-class", "akka.scheduler.implementation",
        ];

        Assert.Equal(expected, await FindReportedChangesAsync(AddSharedServer));
    }

    [Fact]
    public async Task Setting_of_the_application_is_kept_and_not_reported()
    {
        var changes = await FindReportedChangesAsync(AddSharedServer, $"{Tcp}.maximum-frame-size = 20MiB");

        Assert.DoesNotContain($"{Tcp}.maximum-frame-size", changes);
    }

    [Fact]
    public async Task Changes_of_features_are_reported()
    {
        var changes = await FindReportedChangesAsync(static raft =>
            raft.AddLocks().AddPersistence().AddSplitBrainResolver().UseTemporaryServer());

        Assert.Contains("akka.persistence.journal.plugin", changes);
        Assert.Contains("akka.cluster.sharding.updating-state-timeout", changes);
        Assert.Contains("akka.cluster.split-brain-resolver.active-strategy", changes);
    }

    [Fact]
    public async Task Secret_is_reported_without_its_value()
    {
        var log = new RecordedLog();
        using var host = await StartAsync(log, string.Empty, raft =>
            AddSharedServer(raft.AddHocon($"{Tcp}.ssl.certificate.password = hunter2")));

        var report = await ReadReportAsync(log);

        Assert.Contains("ssl.certificate.password = (hidden)", report, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", report, StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Fact]
    public async Task Servers_and_a_client_reconnect_while_the_applications_gate_is_closed()
    {
        const int Servers = 2;
        const int Processes = Servers + 1;
        var ports = HostGroup.FreePorts(2 * Processes);
        var addresses = ports.Take(Processes).Select(static port => Address.Parse($"akka.tcp://app@127.0.0.1:{port}")).ToList();
        var listed = addresses.Take(Servers).Select(static (one, id) => $"{{ id = n{id}, address = \"{one}\" }}");
        var servers = string.Join(", ", listed);
        var proxies = addresses.Select((_, index) => new TcpProxy(ports[index], ports[Processes + index])).ToList();
        var hosts = new List<IHost>();
        for (var index = 0; index < Processes; index++)
        {
            var hocon = $$"""
                akka.remote.retry-gate-closed-for = 1h
                {{Tcp}} { port = {{ports[Processes + index]}}, public-port = {{ports[index]}} }
                raft { server-id = n{{index}}, servers = [{{servers}}], client-only = {{(index < Servers ? "off" : "on")}} }
                """;
            hosts.Add(await StartAsync(new RecordedLog(), hocon, static raft =>
                raft.UseApplicationActorSystem("app").AddGroup("g", static () => new BinaryCounter())));
        }

        var total = 0L;
        for (var round = 0; round < 4; round++)
        {
            foreach (var client in hosts.Select(static host => host.Services.GetRequiredService<RaftClient>()))
            {
                Assert.Equal(++total, (await client.ApplyAsync(BitConverter.GetBytes(1), Timeout)).Result);
            }

            // One round cuts only the way to the client, which then has no reason to connect again.
            proxies.Skip(round == 2 ? Servers : 0).ToList().ForEach(static proxy => proxy.Reset());
        }

        await Task.WhenAll(hosts.Select(static host => host.StopAsync()));
        hosts.ForEach(static host => host.Dispose());
        proxies.ForEach(static proxy => proxy.Dispose());
    }

    private static async Task<string> ReadReportAsync(RecordedLog log)
    {
        await Poll.UntilAsync(() => log.Events.Any(IsReport), Timeout);
        return $"{Assert.Single(log.Events, IsReport).Message}";

        static bool IsReport(LogEvent logged) =>
            $"{logged.Message}".StartsWith("Raft changed these settings of actor system app ", StringComparison.Ordinal);
    }

    private static Dictionary<string, string> SettingsOf(IHost host)
    {
        // Akka.NET adds a module's defaults only when the module starts.
        var config = host.Services.GetRequiredService<ActorSystem>().Settings.Config
            .WithFallback(Akka.Persistence.Persistence.DefaultConfig());
        return config.Leaves()
            .Where(static leaf => !leaf.Path.Contains("raft", StringComparison.OrdinalIgnoreCase))
            .DistinctBy(static leaf => leaf.Path)
            .ToDictionary(static leaf => leaf.Path, static leaf => TextOf(leaf.Value));

        static string TextOf(HoconValue value) =>
            value.IsArray() ? string.Join(',', value.GetStringList()) : $"{value.GetString()}";
    }

    private static void AddSharedServer(RaftBuilder raft) => raft.UseApplicationActorSystem("app").AddLocks()
        .AddHocon("""raft { server-id = n1, servers = [{ id = n1, address = "akka.tcp://app@127.0.0.1:0" }] }""");

    /// <summary>Returns the effective settings that differ with Raft, and verifies that the log names each.</summary>
    private async Task<List<string>> FindReportedChangesAsync(Action<RaftBuilder> configure, string hocon = "")
    {
        var log = new RecordedLog();
        using var plain = await StartAsync(new RecordedLog(), hocon, configure: null);
        using var changed = await StartAsync(log, hocon, configure);
        var (before, after) = (SettingsOf(plain), SettingsOf(changed));

        var changes = after.Keys.Union(before.Keys)
            .Where(key => before.GetValueOrDefault(key) != after.GetValueOrDefault(key))
            .Order(StringComparer.Ordinal)
            .ToList();
        var report = await ReadReportAsync(log);
        var reported = report[(report.IndexOf("): ", StringComparison.Ordinal) + 3)..].Split("; ");
        Assert.Equal(changes, reported.Select(static change => change.Split(" = ")[0]));
        await Task.WhenAll(plain.StopAsync(), changed.StopAsync());
        return changes;
    }

    private async Task<IHost> StartAsync(RecordedLog log, string hocon, Action<RaftBuilder>? configure)
    {
        var config = ConfigurationFactory.ParseString($$"""
            {{RecordedLog.Hocon}}
            akka.actor.provider = remote
            {{Tcp}} { hostname = "127.0.0.1", port = 0 }
            {{hocon}}
            """);
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("app", akka => akka.AddHocon(config, HoconAddMode.Prepend).AddSetup(log));
        if (configure is not null)
        {
            var storage = $"raft {{ auto-init = on, storage.directory = {HoconText.Quote(_directory.Path)} }}";
            builder.Services.AddRaft(raft => configure(raft.AddHocon(storage)));
        }

        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
