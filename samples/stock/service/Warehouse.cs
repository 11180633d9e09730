using Raft;

namespace Samples.Stock;

public sealed record Deliver(string Item, int Count) : IRaftCommand<Receipt>;

public sealed record Sell(string Item, int Count) : IRaftCommand<Receipt>;

/// <summary>A command that takes the day's inventory. It carries the date, so that a repeat is refused.</summary>
public sealed record CloseDay(DateOnly Day) : IRaftCommand<Receipt>;

public sealed record GetStock(string Item) : IRaftQuery<long>;

/// <summary>The result of a command: the quantity in stock, and the reason if the command was refused.</summary>
public sealed record Receipt(long Count, string? Refusal = null);

public sealed class Books
{
    public Table<string, long> Items { get; } = new();

    public DateOnly LastClosed { get; set; }
}

/// <summary>The state machine that holds the stock and enforces its rules. Each command is a transaction.</summary>
public sealed class Warehouse : TypedStateMachine<Books>
{
    public Warehouse()
    {
        Command<Deliver, Receipt>(deliver => deliver.Count > 0 ? Book(deliver.Item, deliver.Count) : InvalidCount);
        Command<Sell, Receipt>(sell => sell.Count > 0 ? Book(sell.Item, -sell.Count) : InvalidCount);
        Command<CloseDay, Receipt>(close => Close(close.Day));
        Query<GetStock, long>(query => State.Items.GetValueOrDefault(query.Item));
    }

    private static Receipt InvalidCount => new(0, "name an item, and a count above zero");

    private Receipt Book(string item, long change)
    {
        var count = State.Items.GetValueOrDefault(item);
        return count + change < 0 ? new(count, $"only {count} in stock") : new(State.Items[item] = count + change);
    }

    private Receipt Close(DateOnly day)
    {
        if (day <= State.LastClosed)
        {
            return new(0, "that day is closed already");
        }

        State.LastClosed = day;
        return new(State.Items.Values.Sum());
    }
}
