using Raft.Tests.Groups;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Plugin;

/// <summary>The entities' server lives in the application's process, whatever that does to .NET's thread pool.</summary>
[Collection(ProcessWideFault.Name)]
public sealed class BusyApplicationTests(EntityGroup group) : IClassFixture<EntityGroup>
{
    [Fact]
    public async Task The_leader_goes_on_committing_while_the_pool_is_blocked()
    {
        using var answered = new ManualResetEventSlim();
        var leader = await group[0].Client.Actor.Ask<RaftStatus>(new GetStatus(), EntityGroup.Patience);
        var leading = group[int.Parse(leader.LeaderId.Value, provider: null)].ActorSystem;
        var server = await leading.ActorSelection("/user/raft-entities").ResolveOne(EntityGroup.Patience);

        // Longer than any election timeout, so the heartbeats' timers must have fired too.
        using var blocked = new BlockedPool();
        leading.Scheduler.ScheduleTellOnce(TimeSpan.FromSeconds(3), server, new ApplyBarrier(), new Listener(answered));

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
