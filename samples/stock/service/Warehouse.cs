using Raft;

namespace Samples.Stock;

public abstract record StockCommand;

public sealed record Deliver(string Item, int Count) : StockCommand;

public sealed record Sell(string Item, int Count) : StockCommand;

/// <summary>A command that takes the day's inventory. It carries the date, because the servers' clocks differ.</summary>
public sealed record CloseDay(DateOnly Day) : StockCommand;

/// <summary>The result of a command: the quantity in stock, and the reason if the command was refused.</summary>
public sealed record Receipt(long Count, string? Refusal = null);

public sealed record Books(Dictionary<string, long> Items, DateOnly LastClosed);

/// <summary>
/// The state machine that holds the stock and enforces its rules. Every server has an instance, and all instances apply the
/// same commands in the same order.
/// </summary>
public sealed class Warehouse : IStateMachine
{
    private Books _books = new([], DateOnly.MinValue);

    public object? Apply(in Command command) => command.Value switch
    {
        Deliver({ } item, > 0 and var count) => Book(item, count),
        Sell({ } item, > 0 and var count) => Book(item, -count),
        CloseDay(var day) => Close(day),
        _ => new Receipt(0, "name an item, and a count above zero"),
    };

    public object? Query(object query) => _books.Items.GetValueOrDefault((string)query);

    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_books);

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Books>(books => _books = books);

    private Receipt Book(string item, long change)
    {
        var count = _books.Items.GetValueOrDefault(item);
        return count + change < 0 ? new(count, $"only {count} in stock") : new(_books.Items[item] = count + change);
    }

    private Receipt Close(DateOnly day)
    {
        if (day <= _books.LastClosed)
        {
            return new(0, "that day is closed already");
        }

        _books = _books with { LastClosed = day };
        return new(_books.Items.Values.Sum());
    }
}
