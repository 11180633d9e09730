using Raft.Actors.StateMachine;

namespace Raft.Tests.Actors.StateMachine;

public sealed class HeldMessagesTests
{
    [Fact]
    public void Messages_behind_one_that_throws_stay_held()
    {
        var held = new HeldMessages(null!);

        Assert.Throws<IOException>(() => held.HandleUntil(static () => false, [1, 2, 3], static _ => throw new IOException()));

        Assert.Equal([2, 3], held.TakeAll());
    }
}
