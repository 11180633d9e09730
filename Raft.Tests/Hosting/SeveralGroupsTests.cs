using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests two groups in one Akka.Hosting application, each resolved by name.</summary>
public sealed class SeveralGroupsTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private static readonly Config Remoting = ConfigurationFactory.ParseString("""
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
        akka.loglevel = WARNING
        """);

    [Fact]
    public async Task Groups_with_separate_settings_and_journals_are_injected_by_name()
    {
        using var directory = new TemporaryDirectory();
        using var host = Build($$"""
            raft {
              server-id = n1
              servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:1" } ]
              storage.directory = {{HoconText.Quote(directory["slow"])}}
              groups.ledger.storage.provider = sqlite
              groups.locks { storage.directory = {{HoconText.Quote(directory["fast"])}}, heartbeat-timeout = 500ms }
            }
            """);
        await host.StartAsync();
        await host.Services.GetRequiredService<Worker>().Done.WaitAsync(Timeout);
        Assert.Equal(4L, (await Group(host, "locks").ApplyAsync(BitConverter.GetBytes(4), Timeout)).Result);
        Assert.Equal(3L, (await Group(host, "ledger").ReadAsync(ReadOnlyMemory<byte>.Empty)).Result);
        Assert.True(File.Exists(directory["slow", "ledger", "n1", "journal.db"]));
        Assert.True(Directory.Exists(directory["fast", "locks", "n1"]));
        Assert.False(File.Exists(directory["fast", "locks", "n1", "journal.db"]));
        var missing = Assert.Throws<InvalidOperationException>(
            () => host.Services.GetRequiredService<RaftRuntime>().GetClient("ledgr"));
        Assert.Contains("group 'ledgr', only ledger, locks", missing.Message, StringComparison.Ordinal);

        var address = ((ExtendedActorSystem)host.Services.GetRequiredService<ActorSystem>()).Provider.DefaultAddress.ToString();
        using var clientHost = Build($$"""raft { client-only = on, servers = [{ id = n1, address = "{{address}}" }] }""");
        await clientHost.StartAsync();
        await clientHost.Services.GetRequiredService<Worker>().Done.WaitAsync(Timeout);
        Assert.Equal(6L, (await Group(clientHost, "ledger").ReadAsync(ReadOnlyMemory<byte>.Empty)).Result);
        Assert.Equal(4L, (await Group(clientHost, "locks").ReadAsync(ReadOnlyMemory<byte>.Empty)).Result);
        await clientHost.StopAsync();
        await host.StopAsync();
    }

    private static RaftClient Group(IHost host, string group) =>
        host.Services.GetRequiredKeyedService<RaftClient>(group);

    private static IHost Build(Config hocon)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder();
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Services.AddSingleton<Worker>().AddHostedService(static provider => provider.GetRequiredService<Worker>());
        builder.Services.AddRaft(raft => raft
            .UseApplicationActorSystem("raft")
            .AddHocon(hocon)
            .AddGroup("ledger", static () => new BinaryCounter())
            .AddGroup("locks", static () => new BinaryCounter()));
        builder.Services.AddAkka("raft", static akka => akka.AddHocon(Remoting, HoconAddMode.Prepend));
        return builder.Build();
    }

    /// <summary>A hosted service that is constructed before the actor system has started any actors.</summary>
    private sealed class Worker([FromKeyedServices("ledger")] RaftClient ledger) : BackgroundService
    {
        private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Done => _done.Task;

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await ledger.ApplyAsync(BitConverter.GetBytes(3), Timeout, stoppingToken);
            _done.SetResult();
        }
    }
}
