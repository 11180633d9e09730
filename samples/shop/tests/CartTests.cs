using Akka.Actor;
using Raft.TestKit;
using Xunit;

namespace Shop.Tests;

public sealed class CartTests() : Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 30s")
{
    [Fact]
    public async Task The_last_item_is_sold_once_across_a_network_partition()
    {
        await using var cluster = RaftTestCluster.Start(3, raft => raft.AddGroup<Warehouse>("stock"));
        var cutOff = Sys.ActorOf(Props.Create<Cart>(cluster[0].GetClient("stock").Actor));
        var connected = Sys.ActorOf(Props.Create<Cart>(cluster[1].GetClient("stock").Actor));
        await cluster[0].GetClient("stock").ApplyAsync(new Restock("tea", 1, Token: 1), TimeSpan.FromSeconds(30));

        await cluster.IsolateAsync(0);
        cutOff.Tell(new Buy("ann", "order-1", "tea"));
        await ExpectMsgAsync<BuyFailed>();
        connected.Tell(new Buy("bob", "order-2", "tea"));
        await ExpectMsgAsync(new Bought(IsReserved: true));

        await cluster.HealAsync();
        cutOff.Tell(new Buy("ann", "order-1", "tea"));
        await ExpectMsgAsync(new Bought(IsReserved: false));
    }
}
