using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Api.Json;
using Raft.Tests.Actors.StateMachine.Integrity;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Api.Json;

public sealed class CanonicalJsonTests
{
    [Fact]
    public void Hash_of_dictionaries_and_sets_depends_on_members_but_not_on_order()
    {
        AssertIgnoresOrder(static items => items.ToHashSet());
        AssertIgnoresOrder<ISet<int>>(static items => items.ToHashSet());
        AssertIgnoresOrder<IEnumerable<int>>(static items => items.ToHashSet());
        AssertIgnoresOrder<ICollection<int>>(static items => items.ToHashSet());
        AssertIgnoresOrder<IReadOnlyCollection<int>>(static items => items.ToHashSet());
        AssertIgnoresOrder(static items => new SortedSet<int>(items, OrderOf(items)));
        AssertIgnoresOrder(static items => items.ToImmutableSortedSet(OrderOf(items)));
        AssertIgnoresOrder<IImmutableSet<int>>(static items => items.ToImmutableSortedSet(OrderOf(items)));
        AssertIgnoresOrder(static items => items.ToImmutableHashSet(OneBucket()));
        AssertIgnoresOrder(Squares);
        AssertIgnoresOrder<IDictionary<int, int>>(Squares);
        AssertIgnoresOrder<IReadOnlyDictionary<int, int>>(Squares);
        AssertIgnoresOrder(static items => new ConcurrentDictionary<int, int>(Squares(items), OneBucket()));
        AssertIgnoresOrder(static items => Squares(items).ToImmutableDictionary(OneBucket()));
        AssertIgnoresOrder(static items => Squares(items).ToList());
        AssertIgnoresOrder(static items => items.ToDictionary(static item => (item, item), static item => new[] { item, 0 }));
        AssertIgnoresOrder(static items => new List<HashSet<int>> { items.ToHashSet() });
        AssertIgnoresOrder(static items => new Box<(int, HashSet<int>)>((1, items.ToHashSet())));
        AssertIgnoresOrder<Node>(static items => new Branch([new Branch([new Leaf([.. items])])]));
        AssertIgnoresOrder(static items => new Converted(new([.. items])));
        AssertIgnoresOrder(static items => JsonSerializer.SerializeToElement(Squares(items)));

        static Dictionary<int, int> Squares(int[] items) => items.ToDictionary(static item => item, static item => item * item);
        static Comparer<int> OrderOf(int[] items) => Comparer<int>.Create((x, y) => items.IndexOf(x) - items.IndexOf(y));
        static EqualityComparer<int> OneBucket() => EqualityComparer<int>.Create(static (x, y) => x == y, static _ => 0);
    }

    [Fact]
    public void Hash_of_lists_depends_on_order()
    {
        AssertDifferentHash<int[]>([1, 2], [2, 1]);
        AssertDifferentHash<List<int>>([1, 2], [2, 1]);
        AssertDifferentHash<IReadOnlyList<int>>([1, 2], [2, 1]);
        AssertDifferentHash<ImmutableArray<int>>([1, 2], [2, 1]);
        AssertDifferentHash(new Queue<int>([1, 2]), new Queue<int>([2, 1]));
        AssertDifferentHash(new Stack<int>([1, 2]), new Stack<int>([2, 1]));
        AssertDifferentHash<Dictionary<(int, int), int[]>>(new() { [(1, 1)] = [1, 2] }, new() { [(1, 1)] = [2, 1] });
        AssertDifferentHash<HashSet<List<int>>>([[1, 2]], [[2, 1]]);
        AssertDifferentHash<Node>(new Branch([new Leaf([1]), new Leaf([2])]), new Branch([new Leaf([2]), new Leaf([1])]));
    }

    [Fact]
    public void Hash_differs_when_a_value_moves_or_changes()
    {
        AssertDifferentHash<Dictionary<string, int>>(new() { ["a"] = 1, ["b"] = 2 }, new() { ["a"] = 2, ["b"] = 1 });
        AssertDifferentHash<Dictionary<string, string?>>(new() { ["a"] = null }, []);
        AssertDifferentHash<IEnumerable<int>>([1, 1, 2], [2, 3, 3]);
        AssertDifferentHash<List<HashSet<int>>>([[1], []], [[], [1]]);
        AssertDifferentHash<Node>(new Leaf([]), new Branch([]));
        AssertDifferentHash<Box<Node?>>(new(null), new(new Leaf([])));
        AssertDifferentHash<Box<int?>>(new(null), new(0));
        AssertDifferentHash((1, 2), (2, 1));
        AssertDifferentHash(10m, 100m);
        AssertDifferentHash(0.1 + 0.2, 0.3);
        AssertDifferentHash("1.0", "1");
        AssertDifferentHash(true, false);
        AssertDifferentHash(DateTime.UnixEpoch, DateTime.UnixEpoch.AddTicks(1));
    }

    [Fact]
    public void Equal_values_with_different_JSON_hash_equally()
    {
        AssertSameHash(1.50m, 1.5m);
        AssertSameHash(100.00m, 100m);
        AssertSameHash(0.0, -0.0);
        AssertSameHash(0f, -0f);
        AssertSameHash<Dictionary<decimal, int>>(new() { [1.50m] = 1 }, new() { [1.5m] = 1 });
        AssertSameHash(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(9)));
        AssertSameHash(DateTime.UnixEpoch, DateTime.SpecifyKind(DateTime.UnixEpoch, DateTimeKind.Unspecified));
        Assert.Equal(HashOfJson<string>("\"\\u00e4+\""), HashOfJson<string>("\"ä\\u002B\""));
        Assert.Equal(HashOfJson<int[][]>("[[1]]"), HashOfJson<int[][]>("""[{"@shared":1,"@value":[1]}]"""));
        Assert.Equal(HashOfJson<double>("1E+21"), HashOfJson<double>("1000000000000000000000"));
        Assert.Equal(HashOfJson<(int, int)>("""{"Item1":1,"Item2":2}"""), HashOfJson<(int, int)>("""{"Item2":2,"Item1":1}"""));
    }

    [Fact]
    public void State_with_nulls_hashes_like_one_with_empty_values() =>
        AssertSameHash(new Account(null!, null!, null!, null!), new Account(string.Empty, [], [], []));

    [Fact]
    public void Hash_ignores_extension_data_from_another_release() =>
        AssertSameHash(
            new Extensible(), new Extensible { Unknown = new() { ["New"] = JsonSerializer.SerializeToElement<int[]>([1]) } });

    [Fact]
    public void Format_depends_on_the_JSON_shape_but_not_on_type_names()
    {
        Assert.Equal(FormatOf<Box<HashSet<int>>>(), FormatOf<Crate<ISet<long>>>());
        Assert.Equal(FormatOf<(Box<int>, Box<int>)>(), FormatOf<(Box<int>, Crate<int>)>());
        string[] formats =
        [
            FormatOf<Box<int>>(), FormatOf<Box<string>>(), FormatOf<Box<double>>(), FormatOf<Box<int[]>>(),
            FormatOf<Box<HashSet<int>>>(), FormatOf<Box<Box<int>>>(), FormatOf<Box<Wider>>(), FormatOf<Box<Sparse>>(),
            FormatOf<Node>(), FormatOf<Leaf>(),
        ];
        Assert.Equal(formats, formats.Distinct());
    }

    /// <summary>
    /// Replicas that run different releases or .NET runtimes compare the format and hash of their JSON snapshots. If the hash
    /// changes, raise the version in <c>JsonDigest</c>.
    /// </summary>
    [Fact]
    public void Format_and_hash_are_pinned() => Assert.Equal(
        "json/1/ebce53b0581f5364 b408b8505b90086b",
        CanonicalHash.Of(JsonSnapshot.Of<(Node, Account, double, DateTime)>(
            (new Branch([new Leaf([1, 2])]), new("größe", [1], ["a"], new() { ["b"] = 1.5m }), 0.1, DateTime.UnixEpoch))));

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Large_state_is_hashed_in_small_steps_and_equals_its_restored_copy()
    {
        var random = new Random(1);
        var state = new Dictionary<string, Account>();
        for (var i = 0; i < 20_000; i++)
        {
            state[$"key\n{random.Next(10_000)}"] = new($"\"{i}", [], [$"{i}"], new() { ["a"] = i / 8m });
            state.Remove($"key\n{random.Next(10_000)}");
        }

        var restored = Restored(state);

        // The original dictionary reuses the slot of a removed key, whereas the restored one appends.
        state["new"] = restored["new"] = new("new", [], [], []);

        AssertSameHash(state, restored);
        Assert.InRange(((ICanonicalSnapshot)JsonSnapshot.Of(state)).CanonicalBlocks().Count(), 8, 100);
    }

    private static void AssertIgnoresOrder<T>(Func<int[], T> create)
        where T : notnull
    {
        AssertSameHash(create([1, 2, 3]), create([3, 1, 2]));
        AssertDifferentHash(create([1, 2, 3]), create([1, 2, 4]));
    }

    private static void AssertSameHash<T>(T one, T other)
        where T : notnull
    {
        Assert.NotEqual(TextOf(one), TextOf(other));
        Assert.Equal(HashOfJson<T>(TextOf(one)), HashOfJson<T>(TextOf(other)));
    }

    /// <summary>Unverified, because some of the orders come from comparers that a snapshot cannot store.</summary>
    private static string TextOf<T>(T state) => Encoding.UTF8.GetString(JsonContract.States.Write(state!, typeof(T)));

    private static void AssertDifferentHash<T>(T one, T other)
        where T : notnull =>
        Assert.NotEqual(HashOfJson<T>(TextOf(one)), HashOfJson<T>(TextOf(other)));

    private static string FormatOf<T>() => JsonDigest.FormatOf<T>();

    private static string HashOfJson<T>(string json) => CanonicalHash.Of(JsonDigest.BlocksOf<T>(Encoding.UTF8.GetBytes(json)));

    private static T Restored<T>(T state)
        where T : notnull
    {
        var restored = default(T);
        CanonicalHash.Restore(JsonSnapshot.Of(state), JsonSnapshot.Restore<T>(read => restored = read));
        return restored!;
    }

    private sealed record Box<T>(T Value);

    private sealed record Crate<T>(T Value);

    private sealed record Wider(int Value, int Added);

    private sealed record Sparse([property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] int Value);

    private sealed record Account(string Name, byte[] Key, List<string> Notes, Dictionary<string, decimal> Balances);

    [JsonDerivedType(typeof(Leaf), "leaf")]
    [JsonDerivedType(typeof(Branch), 2)]
    private abstract record Node;

    private sealed record Leaf(HashSet<int> Items) : Node;

    private sealed record Branch(List<Node> Children) : Node;

    private sealed class Extensible
    {
        [JsonExtensionData]
        public Dictionary<string, JsonElement>? Unknown { get; set; }
    }

    private sealed record Converted([property: JsonConverter(typeof(LeafConverter))] Leaf Leaf);

    private sealed class LeafConverter : JsonConverter<Leaf>
    {
        public override Leaf Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonSerializer.Deserialize<HashSet<int>>(ref reader)!);

        public override void Write(Utf8JsonWriter writer, Leaf value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Items);
    }
}
