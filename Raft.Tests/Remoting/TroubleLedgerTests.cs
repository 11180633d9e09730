using Raft.Actors.Remoting.Sockets.Troubles;

namespace Raft.Tests.Remoting;

public sealed class TroubleLedgerTests
{
    [Fact]
    public void The_same_trouble_is_news_once_a_minute_and_other_trouble_at_once()
    {
        var clock = new HandClock();
        var ledger = new TroubleLedger(clock);
        Assert.True(ledger.IsNews("n2", "expired"));
        Assert.False(ledger.IsNews("n2", "expired"));
        Assert.True(ledger.IsNews("n3", "expired"));
        Assert.True(ledger.IsNews("n2", "unknown issuer"));
        clock.Ticks += TroubleLedger.Interval.Ticks;
        Assert.True(ledger.IsNews("n2", "unknown issuer"));
    }

    [Fact]
    public void The_end_of_trouble_is_news_once()
    {
        var ledger = new TroubleLedger(new HandClock());
        Assert.False(ledger.IsMended("n2"));
        Assert.True(ledger.IsNews("n2", "expired"));
        Assert.True(ledger.IsMended("n2"));
        Assert.False(ledger.IsMended("n2"));
        Assert.True(ledger.IsNews("n2", "expired"));
    }

    /// <summary>Strangers may come from any number of addresses.</summary>
    [Fact]
    public void It_remembers_a_thousand_peers_and_begins_anew_for_another_one()
    {
        var ledger = new TroubleLedger(new HandClock());
        Assert.All(Enumerable.Range(0, 1000), number => Assert.True(ledger.IsNews($"n{number}", "expired")));
        Assert.True(ledger.IsNews("n1", "unknown issuer"));
        Assert.False(ledger.IsNews("n2", "expired"));
        Assert.True(ledger.IsNews("another", "expired"));
        Assert.True(ledger.IsNews("n2", "expired"));
    }

    private sealed class HandClock : TimeProvider
    {
        public long Ticks { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Ticks;
    }
}
