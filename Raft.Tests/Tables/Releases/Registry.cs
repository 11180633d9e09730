using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Releases;

internal sealed record Person(string Name, string Email);

internal sealed record SplitPerson(string First, string Last, string Email);

/// <summary>The first release of an application. It stores each name as one string.</summary>
internal class Registry : Scripted<Table<int, Person>>
{
    public const string Unconvertible = "Mary Ann Lee";

    public Registry() => ByEmail = Index(static all => all, "by-email", static person => person.Email, unique: true);

    public TableIndex<string, int, Person> ByEmail { get; }

    public void Register(int key, string? name = null) => Data[key] = new Person(name ?? $"Ann {key}", $"{key}@shop.test");
}

/// <summary>A release that adds a unique index.</summary>
internal sealed class IndexedRegistry : Registry
{
    public IndexedRegistry(Action<Person>? onIndexing = null) => ByName = Index(
        static all => all,
        "by-name",
        person =>
        {
            onIndexing?.Invoke(person);
            return person.Name;
        },
        unique: true);

    public TableIndex<string, int, Person> ByName { get; }
}

/// <summary>A release that splits the names in two, and adds an index.</summary>
internal class SplitRegistry : Scripted<Table<int, SplitPerson>>
{
    public SplitRegistry(string? alsoRefused = null)
    {
        ByEmail = Index(static all => all, "by-email", static person => person.Email, unique: true);
        ByLast = Index(static all => all, "by-last", static person => person.Last, unique: true);
        Migrate(
            static all => all,
            version: 1,
            up: (Person old) => old.Name != alsoRefused && old.Name.Split(' ') is [var first, var last]
                ? new SplitPerson(first, last, old.Email)
                : throw new FormatException("a name must have two parts"),
            down: static person => new Person($"{person.First} {person.Last}", person.Email));
    }

    public TableIndex<string, int, SplitPerson> ByEmail { get; }

    public TableIndex<string, int, SplitPerson> ByLast { get; }

    public void Register(int key) => Data[key] = new SplitPerson("Ann", $"{key}", $"{key}@shop.test");
}
