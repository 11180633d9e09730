using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Locks;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests that hosted services can use the group until they have stopped, regardless of registration order.</summary>
public sealed class StopOrderTests
{
    public enum Order
    {
        RaftThenAkka,
        AkkaThenRaft,
        OwnSystem,
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(Order.RaftThenAkka, false)]
    [InlineData(Order.RaftThenAkka, true)]
    [InlineData(Order.AkkaThenRaft, false)]
    [InlineData(Order.OwnSystem, false)]
    public async Task Group_stays_available_until_all_hosted_services_have_stopped(Order order, bool stopsConcurrently)
    {
        using var directory = new TemporaryDirectory();
        var port = HostGroup.FreePorts(1)[0];
        using (var host = Build(order, stopsConcurrently, directory.Path, port))
        {
            await host.StartAsync();
            Assert.NotNull(await host.Services.GetRequiredService<CoordinationClient>().AcquireAsync("left behind"));
            await host.StopAsync();
            Assert.Equal(1, host.Services.GetRequiredService<WriteOnStopService>().Count);
        }

        // When Raft shares the application's actor system, the servers stop before the application's actors, so locks expire
        // instead of being released. Only a dedicated actor system frees them at once.
        if (order == Order.OwnSystem)
        {
            using var next = Build(order, stopsConcurrently, directory.Path, port);
            await next.StartAsync();
            Assert.NotNull(await next.Services.GetRequiredService<CoordinationClient>().AcquireAsync("left behind"));
            await next.StopAsync();
        }
    }

    /// <summary>A host whose start fails in a later service is disposed without being stopped.</summary>
    [Fact]
    public async Task Host_that_is_disposed_without_a_stop_releases_its_storage()
    {
        using var directory = new TemporaryDirectory();
        using (var host = Build(Order.OwnSystem, stopsConcurrently: false, directory.Path, HostGroup.FreePorts(1)[0]))
        {
            await host.StartAsync();
        }

        var settings = new RaftStorageSettings { Directory = directory.Path };
        Assert.Null(Record.Exception(() => RaftStorage.Open(settings, new ServerId("n1"), "g").Dispose()));
    }

    [Fact]
    public async Task Stop_waits_for_a_termination_that_outlasts_its_shutdown_phase()
    {
        using var directory = new TemporaryDirectory();
        using var host = Build(
            Order.OwnSystem, stopsConcurrently: false, directory.Path, HostGroup.FreePorts(1)[0],
            "akka.coordinated-shutdown.phases.actor-system-terminate.timeout = 1ms");
        await host.StartAsync();
        var system = host.Services.GetRequiredService<RaftRuntime>().ActorSystem;
        var stopped = new TaskCompletionSource();

        // Simulates a slow disk. If StopAsync does not wait, the test ends this delay early.
        system.RegisterOnTermination(() => stopped.Task.Wait(TimeSpan.FromSeconds(1)));
        await host.StopAsync();
        var isTerminated = system.WhenTerminated.IsCompleted;
        stopped.SetResult();

        Assert.True(isTerminated);
    }

    private static IHost Build(Order order, bool stopsConcurrently, string directory, int port, string hocon = "")
    {
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              group = g
              server-id = n1
              auto-init = on
              servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:{{port}}" } ]
              storage.directory = {{HoconText.Quote(directory)}}
            }
            akka { loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
            {{hocon}}
            """);
        var builder = new HostApplicationBuilder();
        builder.Services.Configure<Microsoft.Extensions.Hosting.HostOptions>(
            options => options.ServicesStopConcurrently = stopsConcurrently);
        builder.Services.AddSingleton<WriteOnStopService>();
        builder.Services.AddHostedService(static provider => provider.GetRequiredService<WriteOnStopService>());
        _ = order switch
        {
            Order.RaftThenAkka => AddAkka(AddRaft(builder.Services)),
            Order.AkkaThenRaft => AddRaft(AddAkka(builder.Services)),
            _ => builder.Services.AddRaft(raft => raft.AddHocon(config).AddLocks("g")),
        };
        return builder.Build();

        static IServiceCollection AddRaft(IServiceCollection services) =>
            services.AddRaft(static raft => raft.UseApplicationActorSystem("raft").AddLocks("g"));

        IServiceCollection AddAkka(IServiceCollection services) =>
            services.AddAkka("raft", akka => akka.AddHocon(config, HoconAddMode.Prepend));
    }

    private sealed class WriteOnStopService(CoordinationClient coordination) : IHostedService
    {
        public long Count { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public async Task StopAsync(CancellationToken cancellationToken)
        {
            // Give the other services time to stop.
            await Task.Delay(TimeSpan.FromMilliseconds(300), cancellationToken);
            Count = await coordination.AddAsync("last words", 1, cancellationToken);
        }
    }
}
