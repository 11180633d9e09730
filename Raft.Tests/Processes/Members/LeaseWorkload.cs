using System.Diagnostics;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Coordination;
using Raft.Locks;

namespace Raft.Tests.Processes.Members;

/// <summary>
/// A cluster singleton and sixteen shards. Each prints a write with its fencing token for as long as it believes that it
/// holds its Akka lease. See <see cref="FencedLedger"/>.
/// </summary>
internal static class LeaseWorkload
{
    private const int Shards = 16;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    public static async Task StartAsync(ActorSystem system)
    {
        var name = $"{system.Name}-singleton-akka://{system.Name}/user/work";
        system.ActorOf(
            ClusterSingletonManager.Props(
                Props.Create(() => new Writer(name)),
                PoisonPill.Instance,
                ClusterSingletonManagerSettings.Create(system).WithSingletonName("singleton")),
            "work");
        var region = await ClusterSharding.Get(system).StartAsync(
            "work",
            static shard => Props.Create(() => new Writer($"app-shard-work-{shard}")),
            ClusterShardingSettings.Create(system),
            new ShardMessages());
        foreach (var shard in Enumerable.Range(0, Shards))
        {
            system.Scheduler.ScheduleTellRepeatedly(Interval, 10 * Interval, region, shard, ActorRefs.NoSender);
        }
    }

    private sealed class ShardMessages : IMessageExtractor
    {
        public string? EntityId(object message) => message is int shard ? $"{shard}" : null;

        public object? EntityMessage(object message) => message;

        public string? ShardId(object message) => EntityId(message);

        public string ShardId(string entityId, object? messageHint = null) => entityId;
    }

    private sealed class Writer(string name) : UntypedActor, IWithTimers
    {
        private readonly RaftLease _lease = (RaftLease)LeaseProvider.Get(Context.System).GetLease(
            name, "akka.coordination.lease.raft", Akka.Cluster.Cluster.Get(Context.System).SelfAddress.HostPort());

        // The UID is unique to an actor system, even among systems at the same address.
        private readonly int _systemUid = Akka.Cluster.Cluster.Get(Context.System).SelfUniqueAddress.Uid;

        private string? _pendingWrite;

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer("write", "write", TimeSpan.Zero, Interval);

        protected override void OnReceive(object message)
        {
            // Simulate a write that takes time to arrive. If this process is paused meanwhile, another one may hold the lease
            // by then.
            if (_pendingWrite is not null)
            {
                Console.WriteLine(_pendingWrite);
            }

            // If the token is the same before and after reading the clock, the lease was held at that time, however long the
            // process was paused in between.
            _pendingWrite = _lease.Token is { } token && Stopwatch.GetTimestamp() is var now && _lease.Token == token
                ? $"write {name} {token} {_systemUid} {now}"
                : null;
        }
    }
}
