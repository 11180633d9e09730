using Raft.Persistence.Messages;
using Raft.Tests.Groups;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Plugin;

/// <summary>The entities' server lives in the application's process, whatever that does to .NET's thread pool.</summary>
[Collection(ProcessWideFault.Name)]
public sealed class BusyApplicationTests(EntityGroup group) : IClassFixture<EntityGroup>
{
    private const string Server = "/user/raft-entities";

    [Fact]
    public async Task The_leader_goes_on_committing_while_the_pool_is_blocked()
    {
        using var answered = new ManualResetEventSlim();
        var systems = Enumerable.Range(0, 3).Select(server => group[server].ActorSystem).ToArray();
        var servers = await Task.WhenAll(
            systems.Select(static one => one.ActorSelection(Server).ResolveOne(EntityGroup.Patience)));

        // Connections are made on the pool, so all must stand.
        await Task.WhenAll(Enumerable.Range(0, 3).Select(
            server => group[server].Entities.ReadAsync<EntityStatistics>(new ReadStatistics())));

        // Longer than any election timeout, so the heartbeats' timers must have fired too.
        using var blocked = new BlockedPool();
        foreach (var (system, server) in systems.Zip(servers))
        {
            system.Scheduler.ScheduleTellOnce(TimeSpan.FromSeconds(3), server, new ApplyBarrier(), new Listener(answered));
        }

        Assert.True(answered.Wait(TimeSpan.FromSeconds(30)));
    }

    /// <summary>An actor would need the pool.</summary>
    private sealed class Listener(ManualResetEventSlim answered) : ActorRefBase
    {
        public override ActorPath Path => ActorRefs.Nobody.Path;

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (message is Applied)
            {
                answered.Set();
            }
        }
    }
}
