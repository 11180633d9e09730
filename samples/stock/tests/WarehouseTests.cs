using Raft.TestKit;
using Xunit;

namespace Samples.Stock.Tests;

public sealed class WarehouseTests
{
    [Fact]
    public void All_servers_come_to_the_same_stock_despite_random_faults() =>
        new RaftSimulation(() => new Warehouse()) { Queries = [new GetStock("item0")] }.Run(1, random => random.Next(3) switch
        {
            0 => new Deliver($"item{random.Next(2)}", random.Next(-1, 9)),
            1 => new Sell($"item{random.Next(2)}", random.Next(-1, 9)),
            _ => new CloseDay(DateOnly.FromDayNumber(random.Next(100))),
        });

    [Fact]
    public void A_new_leader_does_not_sell_the_same_pieces_again()
    {
        var group = new RaftTestGroup(3, () => new Warehouse());
        group.Apply(new Deliver("bolt", 3));
        Assert.Equal(new Receipt(1), group.Apply(new Sell("bolt", 2)));

        group.Kill(group.Leader);

        Assert.Equal(new Receipt(1, "only 1 in stock"), group.Apply(new Sell("bolt", 2)));
    }
}
