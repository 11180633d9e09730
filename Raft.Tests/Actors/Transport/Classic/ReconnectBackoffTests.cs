using Raft.Actors.Transport.Classic;

namespace Raft.Tests.Actors.Transport.Classic;

public sealed class ReconnectBackoffTests
{
    [Fact]
    public void Attempts_slow_down_while_they_recur_and_are_prompt_again_after_a_pause()
    {
        var backoff = new ReconnectBackoff();
        var peer = new Address("tcp", "raft", "n1", 1);
        var now = TimeSpan.Zero;
        var delays = new List<double>();

        for (var attempt = 0; attempt < 9; attempt++)
        {
            var delay = backoff.NextDelay(peer, now);
            delays.Add(delay.TotalMilliseconds);
            now += delay + TimeSpan.FromMilliseconds(100);
        }

        Assert.Equal([0, 0, 25, 50, 100, 200, 400, 400, 400], delays);
        Assert.Equal(TimeSpan.Zero, backoff.NextDelay(peer.WithPort(2), now));
        Assert.Equal(TimeSpan.Zero, backoff.NextDelay(peer, now + TimeSpan.FromSeconds(1)));
    }
}
