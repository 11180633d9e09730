using Akka.Cluster.Sharding;
using Akka.Cluster.Sharding.Delivery;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Delivery;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence.Delivery;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence;

/// <summary>Tests that Akka's own timeouts do not abort a write or a recovery that is waiting for an election.</summary>
public sealed class AkkaTimeoutTests
{
    private const string Sharding = "akka.cluster.sharding.updating-state-timeout";
    private const string Queue = "akka.reliable-delivery.producer-controller.durable-queue.request-timeout";
    private const string Recovery = "akka.persistence.journal.raft.recovery-event-timeout";

    private const string Client = """
        raft { client-only = on, servers = [{ id = a, address = "akka.tcp://raft@127.0.0.1:1" }] }
        akka { loglevel = OFF, stdout-loglevel = OFF, remote.dot-netty.tcp.hostname = 127.0.0.1 }
        """;

    [Fact]
    public async Task Default_sharding_and_durable_queue_timeouts_exceed_the_write_timeout()
    {
        await using var application = new Application(Client);
        var system = application.System;
        system.Settings.InjectTopLevelFallback(ClusterSharding.DefaultConfig().WithFallback(ClusterSingleton.DefaultConfig()));
        var producer = ProducerController.Settings.Create(system);

        TimeSpan[] timeouts =
        [
            ClusterShardingSettings.Create(system).TuningParameters.UpdatingStateTimeout,
            producer.DurableQueueRequestTimeout,
            ShardingProducerController.Settings.Create(system).ProducerControllerSettings.DurableQueueRequestTimeout,
        ];

        var writeTimeout = RaftPersistence.Get(system).Group.Settings.WriteTimeout;
        Assert.All(timeouts, timeout => Assert.True(timeout > writeTimeout, $"{timeout}"));
        Assert.Equal(10, producer.DurableQueueRetryAttempts);
    }

    [Fact]
    public async Task Overriding_one_durable_queue_setting_keeps_the_other_defaults()
    {
        await using var application = new Application(
            Client, "akka.reliable-delivery.producer-controller.event-sourced-durable-queue.keep-n-snapshots = 5");

        var settings = EventSourcedProducerQueue.Settings.Create(application.System);

        Assert.Equal((5, 1000), (settings.KeepNSnapshots, settings.SnapshotEvery));
    }

    [Theory]
    [InlineData("", 30, 30, 0)]
    [InlineData("raft.persistence { write-timeout = 40s, read-timeout = 45s }", 55, 55, 55)]
    [InlineData($"{Sharding} = 7s, {Queue} = 90s", 7, 90, 0)]
    [InlineData(
        "raft.persistence.read-timeout = 45s, akka.persistence.journal-plugin-fallback.recovery-event-timeout = 99s", 55, 55, 0)]
    public void Hosting_raises_Akka_default_timeouts_and_keeps_explicit_values(
        string hocon, int sharding, int queue, int recovery)
    {
        using var provider = new ServiceCollection()
            .AddLogging()
            .AddRaft(raft => raft.AddHocon(Client).AddHocon($"akka.loglevel = OFF\n{hocon}").AddPersistence())
            .BuildServiceProvider();
        var builder = new AkkaConfigurationBuilder(new ServiceCollection(), "application")
            .AddHocon($"akka.loglevel = OFF\n{hocon}", HoconAddMode.Prepend)
            .AddHocon(ClusterSharding.DefaultConfig(), HoconAddMode.Append);

        provider.GetRequiredService<HostedRuntime>().Configure(builder);

        // A key that is left unset reads as 0.
        Assert.Equal(
            [sharding, queue, recovery],
            new[] { Sharding, Queue, Recovery }.Select(key => (int)builder.Configuration.Value.GetTimeSpan(key).TotalSeconds));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(null)]
    [InlineData(Sharding)]
    [InlineData(Recovery)]
    [InlineData("akka.reliable-delivery.sharding.producer-controller.internal-ask-timeout")]
    [InlineData("akka.cluster.sharding.handoff-timeout")]
    public async Task Too_short_timeout_logs_a_warning_at_startup(string? key)
    {
        var log = new RecordedLog();
        var config = ConfigurationFactory.ParseString($$"""
            {{RecordedLog.Hocon}}
            {{(key is null ? string.Empty : $"{key} = 4s")}}
            """).WithFallback(RaftPersistence.Defaults).WithFallback(ClusterSharding.DefaultConfig());
        await using var entities = EntityProcess.Start(Client);
        await using var application = new Application(
            ActorSystem.Create("application", BootstrapSetup.Create().WithConfig(config).And(log).And(entities.Runtime)));

        RaftPersistence.Get(application.System);
        application.System.Log.Info("started");
        await Poll.UntilAsync(() => log.Events.Any(static logged => $"{logged.Message}" == "started"));

        Assert.Equal(
            key is null ? [] : [key], log.Events.OfType<Warning>().Select(static warning => $"{warning.Message}".Split(' ')[0]));
    }
}
