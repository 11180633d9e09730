using Raft.Actors.StateMachine.Replica;

namespace Raft.Tests.Actors.StateMachine.Replica;

/// <summary>Tests when a state transfer that ran out of disk space is tried again.</summary>
public sealed class RepairSpaceTests
{
    [Theory]
    [InlineData(10, true)]
    [InlineData(1000, false)]
    public void Transfer_is_retried_once_space_is_free_unless_it_filled_the_disk_itself(long received, bool isRetried)
    {
        var free = 1000L;
        var space = new RepairSpace(configured: 100, () => (free, 2000), new TransientReplicaFiles(static () => { }));
        Assert.Null(space.TryBegin(TimeSpan.Zero));
        free = 0;
        Assert.NotNull(space.FindShortage(received, TimeSpan.Zero));
        Assert.NotNull(space.TryBegin(TimeSpan.FromSeconds(1)));

        free = 1000;

        Assert.Equal(isRetried, space.TryBegin(TimeSpan.FromSeconds(2)) is null);
    }
}
