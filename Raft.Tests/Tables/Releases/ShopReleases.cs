using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Releases;

/// <summary>The requests that every release of the shop has, whatever its types.</summary>
internal interface IShop
{
    bool HasCityIndex { get; }

    void Add(int id);

    void Remove(int id);

    int Visit(int id);

    int Login(int id);

    /// <summary>Returns a user's tier; null if this release has none.</summary>
    string? TierOf(int id);

    int CountIn(int city);

    void WriteAside(int id);
}

/// <summary>The releases of a shop. Each combines a type of users, a second table and some indexes.</summary>
internal static class ShopReleases
{
    public const int Cities = 5;

    private static readonly Type[] Users =
    [
        typeof(User), typeof(User), typeof(BasicUser), typeof(GoldUser), typeof(OptionalUser), typeof(UserWithoutNote),
        typeof(NumberedUser),
    ];

    private static readonly Type[] States = [typeof(WithDrafts<>), typeof(WithNotes<>), typeof(WithDeclaredNotes<>)];

    public enum Indexes
    {
        None,
        Upper,
        Lower,
        UpperAndTags,
    }

    public static Release First { get; } = new(typeof(User), typeof(WithDrafts<>), Indexes.None);

    public static Release Edit(Release release, Random random) => random.Next(4) switch
    {
        0 => release with { User = Users[random.Next(Users.Length)] },
        1 => release with { State = States[random.Next(States.Length)] },
        _ => release with { Indexes = (Indexes)random.Next(4) },
    };

    public sealed record Release(Type User, Type State, Indexes Indexes)
    {
        public TypedStateMachine Create() => (TypedStateMachine)Activator.CreateInstance(
            typeof(Shop<,>).MakeGenericType(State.MakeGenericType(User), User), Indexes)!;

        public override string ToString() => $"{User.Name} {State.Name} {Indexes}";
    }

    private abstract class Account
    {
        public string Email { get; set; } = string.Empty;

        public int Visits { get; set; }

        public abstract string GetCity();

        public abstract void Move(int city);

        public virtual string? GetTier() => null;
    }

    private class UserWithoutNote : Account
    {
        public string City { get; set; } = string.Empty;

        public override string GetCity() => City;

        public override void Move(int city) => City = $"City {city}";
    }

    private class User : UserWithoutNote
    {
        public string Note { get; set; } = new('n', 60);
    }

    private sealed class BasicUser : User
    {
        public string Tier { get; set; } = "basic";

        public override string? GetTier() => Tier;
    }

    private sealed class GoldUser : User
    {
        public string Tier { get; set; } = "gold";

        public override string? GetTier() => Tier;
    }

    private sealed class OptionalUser : Account
    {
        public string? City { get; set; }

        public string? Note { get; set; } = new('n', 60);

        public override string GetCity() => City!;

        public override void Move(int city) => City = $"City {city}";
    }

    /// <summary>No other release's rows fit this type.</summary>
    private sealed class NumberedUser : Account
    {
        public int City { get; set; }

        public override string GetCity() => $"City {City}";

        public override void Move(int city) => City = city;
    }

    private abstract class Books<TUser>
        where TUser : notnull
    {
        public Table<int, TUser> Users { get; } = new();

        public abstract void WriteAside(int id);
    }

    private sealed class WithDrafts<TUser> : Books<TUser>
        where TUser : notnull
    {
        public Table<int, string> Drafts { get; } = new();

        // Every other write empties the table, after which a release may replace it without a declaration.
        public override void WriteAside(int id)
        {
            if (!Drafts.Remove(0))
            {
                Drafts.Add(0, $"{id}");
            }
        }
    }

    private class WithNotes<TUser> : Books<TUser>
        where TUser : notnull
    {
        public Table<string, int> Notes { get; } = new();

        public override void WriteAside(int id) => Notes["last"] = id;
    }

    [RemovedProperty("Drafts")]
    private sealed class WithDeclaredNotes<TUser> : WithNotes<TUser>
        where TUser : notnull;

    private sealed class Shop<TState, TUser> : Scripted<TState>, IShop
        where TState : Books<TUser>, new()
        where TUser : Account, new()
    {
        private readonly Indexes _indexes;
        private readonly TableIndex<string, int, TUser> _byEmail;
        private readonly TableIndex<string, int, TUser>? _byCity;

        public Shop(Indexes indexes)
        {
            _indexes = indexes;
            _byEmail = Index(static all => all.Users, "by-email", static user => user.Email, unique: true);
            _byCity = indexes switch
            {
                Indexes.None => null,
                Indexes.Lower => Index(static all => all.Users, "by-city", static user => user.GetCity().ToLowerInvariant()),
                _ => Index(static all => all.Users, "by-city", static user => user.GetCity().ToUpperInvariant()),
            };
            if (indexes == Indexes.UpperAndTags)
            {
                IndexMany(static all => all.Users, "by-tag", static user => user.Email.Split('@'));
            }
        }

        public bool HasCityIndex => _byCity is not null;

        public void Add(int id)
        {
            var user = new TUser { Email = $"user{id}@shop.test" };
            user.Move(id % Cities);
            Data.Users.Add(id, user);
        }

        public void Remove(int id) => Data.Users.Remove(id);

        public int Visit(int id) => ++Data.Users[id].Visits;

        public int Login(int id) => _byEmail[$"user{id}@shop.test"].Keys.Single();

        public string? TierOf(int id) => Data.Users[id].GetTier();

        public int CountIn(int city) => _byCity![_indexes == Indexes.Lower ? $"city {city}" : $"CITY {city}"].Keys.Count();

        public void WriteAside(int id) => Data.WriteAside(id);
    }
}
