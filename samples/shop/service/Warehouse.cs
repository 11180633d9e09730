using Raft;

namespace Shop;

public sealed record Reserve(string Order, string Item) : IRaftCommand<Verdict>;
public sealed record Restock(string Item, int Count, long Token) : IRaftCommand<bool>;
public sealed record GetInventory : IRaftQuery<Inventory>;

public sealed record Verdict(bool IsReserved, int Left);
public sealed record Inventory(int Delivered, int InStock, List<string> Orders, long Token);

public sealed class Books
{
    public Table<string, int> Stock { get; } = new();
    public Table<string, string> Reservations { get; } = new();
    public int Delivered { get; set; }
    public long HighestToken { get; set; }
}

public sealed class Warehouse : TypedStateMachine<Books>
{
    public Warehouse()
    {
        Command<Reserve, Verdict>(reserve =>
        {
            var left = State.Stock.GetValueOrDefault(reserve.Item);
            if (left == 0)
            {
                return new Verdict(IsReserved: false, Left: 0);
            }

            State.Stock[reserve.Item] = left - 1;
            State.Reservations[reserve.Order] = reserve.Item;
            return new Verdict(IsReserved: true, left - 1);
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
}
