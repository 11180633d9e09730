using Akka.Cluster.Hosting;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Actors.Client;
using Raft.Cluster.Leases;
using Raft.Hosting;

namespace Raft.Tests.Processes.Members;

/// <summary>
/// What a test's process runs: a server of a group of locks, and beside it a member of an Akka.Cluster whose split brain resolver
/// keeps its lease in the group. When the member is downed it joins again, in a new actor system; the server goes on. It writes a
/// line for each change.
/// </summary>
internal static class ClusterMember
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Runs until its process is killed.</summary>
    /// <param name="file">What <see cref="MemberConfiguration"/> has written.</param>
    public static async Task<int> RunAsync(string file)
    {
        var config = ConfigurationFactory.ParseString(await File.ReadAllTextAsync(file));
        await using var server = RaftRuntime.Start(raft => raft.AddHocon(config).AddLocks());
        _ = TellLeaderAsync(server.GetClient(RaftBuilder.DefaultLockGroup));
        for (var life = 1; ; life++)
        {
            Console.WriteLine($"life {life}");

            // Only the first life of one member begins the cluster. Otherwise a member that is cut off would begin another one.
            var begins = life == 1 && config.GetBoolean("member.begins");
            using var member = BuildMember(config, config.GetStringList(begins ? "member.own" : "member.others"));
            await member.StartAsync();
            var system = member.Services.GetRequiredService<ActorSystem>();
            system.ActorOf(Props.Create(static () => new MemberCount()), "count");
            if (config.GetBoolean("member.works"))
            {
                await Work.StartAsync(system);
            }

            await system.WhenTerminated;
            await member.StopAsync();
        }
    }

    private static IHost BuildMember(Config config, IEnumerable<string> seeds)
    {
        var lease = new RaftLeaseOption { TimeToLive = TimeSpan.FromSeconds(5), RenewalInterval = TimeSpan.FromSeconds(1) };
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaft(raft => raft
            .AddHocon(config)
            .AddHocon("raft.client-only = on, akka.loglevel = WARNING, akka.remote.dot-netty.tcp.port = 0")
            .AddLocks()
            .AddAkkaLease(lease)
            .AddSplitBrainResolver());
        builder.Services.AddAkka("app", akka => akka
            .AddHocon(config.GetConfig("member.app"), HoconAddMode.Prepend)
            .WithClustering(new ClusterOptions { SeedNodes = [.. seeds] }));
        return builder.Build();
    }

    private static async Task TellLeaderAsync(RaftClient client)
    {
        var known = string.Empty;
        while (true)
        {
            await Task.Delay(LookInterval);
            try
            {
                var status = await client.RequestAsync<RaftStatus>(new GetStatus(), LookInterval);
                if (status.LeaderAddress is { } address && address != known)
                {
                    known = address;
                    Console.WriteLine($"leader {status.LeaderId}");
                }
            }
            catch (RaftRequestException)
            {
                // No leader, or no answer: the next look tells.
            }
        }
    }

    private sealed class MemberCount : UntypedActor, IWithTimers
    {
        private int _known;

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer(this, "look", LookInterval);

        protected override void OnReceive(object message)
        {
            var members = Akka.Cluster.Cluster.Get(Context.System).State.Members
                .Count(static member => member.Status == Akka.Cluster.MemberStatus.Up);
            if (members != _known)
            {
                _known = members;
                Console.WriteLine($"members {members}");
            }
        }
    }
}
