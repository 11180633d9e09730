using Akka.Actor;
using Raft;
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

    [Fact]
    public async Task A_cart_buys_although_its_link_to_the_leader_is_cut()
    {
        await using var cluster = RaftTestCluster.Start(3, raft => raft.AddGroup<Warehouse>("stock"));
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Servers.First(server => server != leader);
        var stock = cluster[follower].GetClient("stock");
        await stock.ApplyAsync(new Restock("tea", 1, Token: 1));

        await cluster.CutAsync(follower, leader);
        Sys.ActorOf(Props.Create<Cart>(stock.Actor)).Tell(new Buy("ann", "order-1", "tea"));

        await ExpectMsgAsync(new Bought(IsReserved: true));
    }

    [Fact]
    public async Task An_order_is_reserved_once_although_the_leader_is_killed()
    {
        await using var cluster = RaftTestCluster.Start(3, raft => raft.AddGroup<Warehouse>("stock"));
        var leader = await cluster.LeaderAsync();
        var stock = cluster[await cluster.StartClientAsync()].GetClient("stock");
        var cart = Sys.ActorOf(Props.Create<Cart>(stock.Actor));
        await stock.ApplyAsync(new Restock("tea", 2, Token: 1));

        cart.Tell(new Buy("ann", "order-1", "tea"));
        await cluster.KillAsync(leader);

        await ExpectMsgAsync(new Bought(IsReserved: true));
        Assert.Equal(1, (await stock.ReadAsync(new GetInventory())).InStock);
    }

    [Fact]
    public async Task A_held_item_is_on_display_again_after_two_minutes()
    {
        var notifier = Sys.ActorOf(Props.Create<Notifier>());
        var outbox = new OutboxHandlers().Add<HoldExpired>(notifier);
        var group = new RaftTestGroup(3, () => new Warehouse()) { Outbox = outbox };
        var stock = group.ClientActor(Sys);
        var display = Sys.ActorOf(Props.Create<Display>(stock, ActorRefs.Nobody));
        group.Apply(new Restock("tea", 1, Token: 1));
        stock.TellApply(new Hold("order-1", "tea"), TestActor);
        await ExpectMsgAsync<Applied<bool>>(held => held.Result);
        await ExpectTeaAsync(0);

        group.Advance(TimeSpan.FromSeconds(121));

        Assert.Equal("order-1", Assert.Single(group.GetDelivered<HoldExpired>()).Body.Order);
        await ExpectTeaAsync(1);

        Task ExpectTeaAsync(int count) => AwaitAssertAsync(async () =>
            Assert.Equal(count, (await display.Ask<Shown>(new Look())).Stock?["tea"]));
    }
}
