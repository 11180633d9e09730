using Akka.Actor;
using Raft;
using Raft.Messages;

namespace Shop;

public sealed record Look;
public sealed record Shown(string? Leader, IReadOnlyDictionary<string, int>? Stock);

/// <summary>Runs in every process, and keeps the current stock and leader at hand without asking the group.</summary>
public sealed class Display : ReceiveActor
{
    private string? _leader;
    private IReadOnlyDictionary<string, int>? _stock;

    public Display(IActorRef stock, IActorRef server)
    {
        stock.Tell(new FollowTable<string, int>(Self, nameof(Books.Stock)));
        Receive<WatchStarted>(_ => { });
        Receive<TableUpdate<string, int>>(update =>
        {
            _stock = update.Rows;
            Sender.Tell(new ContinueWatch());
        });
        Receive<WatchEnded>(_ => _stock = null);

        server.Tell(new Observe(Self, ObservationKinds.Leaders));
        Receive<ObservedState>(state => _leader = state.LeaderAddress);
        Receive<LeaderChanged>(changed => _leader = changed.LeaderAddress);

        Receive<Look>(_ => Sender.Tell(new Shown(_leader, _stock)));
    }
}
