using Raft;

namespace Shop;

public sealed record Reserve(string Order, string Item) : IRaftCommand<Verdict>;
public sealed record Hold(string Order, string Item) : IRaftCommand<bool>;
public sealed record EndHold(string Order) : IRaftCommand;
public sealed record Restock(string Item, int Count, long Token) : IRaftCommand<bool>;
public sealed record GetInventory : IRaftQuery<Inventory>;

public sealed record Verdict(bool IsReserved, int Left);
public sealed record HoldExpired(string Order);
public sealed record Inventory(int Delivered, int InStock, List<string> Orders, long Token);

public sealed class Books
{
    public Table<string, int> Stock { get; } = new();
    public Table<string, string> Reservations { get; } = new();
    public Table<string, string> Holds { get; } = new();
    public int Delivered { get; set; }
    public long HighestToken { get; set; }
}

public sealed class Warehouse : TypedStateMachine<Books>
{
    public Warehouse()
    {
        Command<Reserve, Verdict>(reserve =>
        {
            PutBack(reserve.Order);
            var left = State.Stock.GetValueOrDefault(reserve.Item);
            if (left == 0)
            {
                return new Verdict(IsReserved: false, Left: 0);
            }

            State.Stock[reserve.Item] = left - 1;
            State.Reservations[reserve.Order] = reserve.Item;
            return new Verdict(IsReserved: true, left - 1);
        });

        // Sets an item aside for two minutes, while its customer pays.
        Command<Hold, bool>((hold, context) =>
        {
            if (State.Stock.GetValueOrDefault(hold.Item) == 0 || !State.Holds.TryAdd(hold.Order, hold.Item))
            {
                return false;
            }

            State.Stock[hold.Item]--;
            context.Schedule($"hold/{hold.Order}", TimeSpan.FromMinutes(2), new EndHold(hold.Order));
            return true;
        });

        Command<EndHold>((end, context) =>
        {
            if (PutBack(end.Order))
            {
                context.Send(new HoldExpired(end.Order));
            }
        });

        Command<Restock, bool>(restock =>
        {
            // The sender is a singleton that has been replaced, and does not know it yet.
            if (restock.Token < State.HighestToken)
            {
                return false;
            }

            State.HighestToken = restock.Token;
            State.Stock[restock.Item] = State.Stock.GetValueOrDefault(restock.Item) + restock.Count;
            State.Delivered += restock.Count;
            return true;
        });

        Query<GetInventory, Inventory>(_ =>
            new Inventory(State.Delivered, State.Stock.Values.Sum(), [.. State.Reservations.Keys], State.HighestToken));
    }

    private bool PutBack(string order)
    {
        if (!State.Holds.TryGetValue(order, out var item))
        {
            return false;
        }

        State.Holds.Remove(order);
        State.Stock[item]++;
        return true;
    }
}
