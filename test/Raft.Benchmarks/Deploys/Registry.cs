namespace Raft.Benchmarks.Deploys;

internal sealed record AddCustomers(long First, int Count) : IRaftCommand;

/// <summary>Counts a customer's visit. A release that has the index of phone numbers finds the customer by it.</summary>
internal sealed record Visit(long Customer) : IRaftCommand;

internal sealed record Rename(long Customer, string Name) : IRaftCommand;

internal sealed record CountVisits(long First, long End) : IRaftQuery<long>;

internal sealed record Contact(string Name, string Email, string Phone, string Address, long Visits)
{
    public static string PhoneOf(long id) => $"+44{id * 48_271 % int.MaxValue:D10}";

    public static Contact Sample(long id) =>
        new($"Ann Lee{id}", $"customer{id}@example.com", PhoneOf(id), $"{id % 1000} Station Avenue, Middletown", Visits: 0);
}

internal sealed record SplitContact(string First, string Last, string Email, string Phone, string Address, long Visits);

/// <summary>The first release, and the second one, which adds and uses a unique index.</summary>
internal sealed class Registry : TypedStateMachine<Table<long, Contact>>
{
    public Registry(bool hasPhoneIndex)
    {
        Index(all => all, "by-email", contact => contact.Email, unique: true);
        var byPhone = hasPhoneIndex ? Index(all => all, "by-phone", contact => contact.Phone, unique: true) : null;
        Command<AddCustomers>(add =>
        {
            for (var id = add.First; id < add.First + add.Count; id++)
            {
                State.Add(id, Contact.Sample(id));
            }
        });
        Command<Visit>(visit =>
        {
            var id = byPhone?[Contact.PhoneOf(visit.Customer)].Keys.Single() ?? visit.Customer;
            State[id] = State[id] with { Visits = State[id].Visits + 1 };
        });
        Command<Rename>(rename => State[rename.Customer] = State[rename.Customer] with { Name = rename.Name });
        Query<CountVisits, long>(count => State.From(count.First).Before(count.End).Values.Sum(contact => contact.Visits));
    }
}

/// <summary>The third release, which splits each name in two.</summary>
internal sealed class SplitRegistry : TypedStateMachine<Table<long, SplitContact>>
{
    public SplitRegistry()
    {
        var byEmail = Index(all => all, "by-email", contact => contact.Email, unique: true);
        Migrate<long, SplitContact, Contact, SplitContact>(all => all, version: 1, Split, Join);
        Command<AddCustomers>(add => State.Add(add.First, Split(Contact.Sample(add.First))));
        Command<Visit>(visit =>
        {
            var (id, contact) = byEmail[Contact.Sample(visit.Customer).Email].Single();
            State[id] = contact with { Visits = contact.Visits + 1 };
        });
        Command<Rename>(rename => State[rename.Customer] = Split(Join(State[rename.Customer]) with { Name = rename.Name }));
        Query<CountVisits, long>(count => State.From(count.First).Before(count.End).Values.Sum(contact => contact.Visits));
    }

    private static SplitContact Split(Contact old) => old.Name.Split(' ') is [var first, var last]
        ? new SplitContact(first, last, old.Email, old.Phone, old.Address, old.Visits)
        : throw new FormatException("a name must have two parts");

    private static Contact Join(SplitContact split) =>
        new($"{split.First} {split.Last}", split.Email, split.Phone, split.Address, split.Visits);
}
