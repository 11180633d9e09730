using System.Collections.Concurrent;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence;

/// <summary>
/// Tests that an entity server in the application's process keeps working when the application starves the .NET thread pool.
/// </summary>
[Collection(NonParallelTests.Name)]
[Trait("Category", LongTest.Category)]
public sealed class BusyApplicationTests(EntityGroup group) : IClassFixture<EntityGroup>
{
    private const string Server = "/user/raft-entities";

    [Fact]
    public async Task Leader_keeps_committing_while_the_thread_pool_is_blocked()
    {
        using var received = new BlockingCollection<object>();
        var systems = Enumerable.Range(0, 3).Select(server => group[server].ActorSystem).ToArray();
        var servers = await Task.WhenAll(
            systems.Select(static actorSystem => actorSystem.ActorSelection(Server).ResolveOne(EntityGroup.WaitTimeout)));

        // Connections are established on the thread pool, so all of them must exist before it is blocked.
        await Task.WhenAll(
            from system in systems
            from address in @group.Addresses
            select system.ActorSelection(address + Server).Ask<RaftStatus>(new GetStatus(), EntityGroup.WaitTimeout));
        await Task.WhenAll(Enumerable.Range(0, 3).Select(
            server => group[server].Group.ReadAsync<EntityStatistics>(new ReadStatistics())));

        // Block the thread pool for longer than any election timeout, to show that the heartbeat timers also keep firing.
        using var blocked = new BlockedPool();
        blocked.BlockFor(TimeSpan.FromSeconds(3));
        for (var round = 0; round < 50; round++)
        {
            // Send from a thread that no dispatcher controls, so that the server cannot reuse the sender's thread and needs
            // one of its own.
            Array.ForEach(servers, server => server.Tell(new ApplyBarrier(), new ResponseCollectorRef(received)));
            var responses = servers.Select(_ => received.TryTake(out var response, 10_000) ? response : "no response").ToList();
            Assert.Contains(responses, static response => response is Applied);
        }
    }

    /// <summary>Collects responses without an actor, which would need the thread pool.</summary>
    private sealed class ResponseCollectorRef(BlockingCollection<object> received) : ActorRefBase
    {
        public override ActorPath Path => ActorRefs.Nobody.Path;

        protected override void TellInternal(object message, IActorRef sender) => received.Add(message);
    }
}
