using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Json;
using Raft.Actors.StateMachine;

namespace Raft.Tests.Applying;

public sealed class CanonicalJsonTests
{
    [Fact]
    public void Dictionaries_and_sets_in_any_order_are_equal_and_differ_by_one_member()
    {
        IgnoresOrder(static items => items.ToHashSet());
        IgnoresOrder<ISet<int>>(static items => items.ToHashSet());
        IgnoresOrder<IEnumerable<int>>(static items => items.ToHashSet());
        IgnoresOrder<ICollection<int>>(static items => items.ToHashSet());
        IgnoresOrder<IReadOnlyCollection<int>>(static items => items.ToHashSet());
        IgnoresOrder(static items => new SortedSet<int>(items, OrderOf(items)));
        IgnoresOrder(static items => items.ToImmutableSortedSet(OrderOf(items)));
        IgnoresOrder<IImmutableSet<int>>(static items => items.ToImmutableSortedSet(OrderOf(items)));
        IgnoresOrder(static items => items.ToImmutableHashSet(OneBucket()));
        IgnoresOrder(Squares);
        IgnoresOrder<IDictionary<int, int>>(Squares);
        IgnoresOrder<IReadOnlyDictionary<int, int>>(Squares);
        IgnoresOrder(static items => new ConcurrentDictionary<int, int>(Squares(items), OneBucket()));
        IgnoresOrder(static items => Squares(items).ToImmutableDictionary(OneBucket()));
        IgnoresOrder(static items => Squares(items).ToList());
        IgnoresOrder(static items => new List<HashSet<int>> { items.ToHashSet() });
        IgnoresOrder(static items => new Box<(int, HashSet<int>)>((1, items.ToHashSet())));
        IgnoresOrder<Node>(static items => new Branch([new Branch([new Leaf([.. items])])]));
        IgnoresOrder(static items => new Converted(new([.. items])));
        IgnoresOrder(static items => JsonSerializer.SerializeToElement(Squares(items)));

        static Dictionary<int, int> Squares(int[] items) => items.ToDictionary(static item => item, static item => item * item);
        static Comparer<int> OrderOf(int[] items) => Comparer<int>.Create((x, y) => items.IndexOf(x) - items.IndexOf(y));
        static EqualityComparer<int> OneBucket() => EqualityComparer<int>.Create(static (x, y) => x == y, static _ => 0);
    }

    [Fact]
    public void Lists_in_another_order_differ()
    {
        Differ<int[]>([1, 2], [2, 1]);
        Differ<List<int>>([1, 2], [2, 1]);
        Differ<IReadOnlyList<int>>([1, 2], [2, 1]);
        Differ<ImmutableArray<int>>([1, 2], [2, 1]);
        Differ(new Queue<int>([1, 2]), new Queue<int>([2, 1]));
        Differ<HashSet<List<int>>>([[1, 2]], [[2, 1]]);
        Differ<Node>(new Branch([new Leaf([1]), new Leaf([2])]), new Branch([new Leaf([2]), new Leaf([1])]));
    }

    [Fact]
    public void Values_that_move_or_change_differ()
    {
        Differ<Dictionary<string, int>>(new() { ["a"] = 1, ["b"] = 2 }, new() { ["a"] = 2, ["b"] = 1 });
        Differ<Dictionary<string, string?>>(new() { ["a"] = null }, []);
        Differ<IEnumerable<int>>([1, 1, 2], [2, 3, 3]);
        Differ<List<HashSet<int>>>([[1], []], [[], [1]]);
        Differ<Node>(new Leaf([]), new Branch([]));
        Differ<Box<Node?>>(new(null), new(new Leaf([])));
        Differ<Box<int?>>(new(null), new(0));
        Differ((1, 2), (2, 1));
        Differ(10m, 100m);
        Differ(0.1 + 0.2, 0.3);
        Differ("1.0", "1");
        Differ(true, false);
        Differ(DateTime.UnixEpoch, DateTime.UnixEpoch.AddTicks(1));
    }

    [Fact]
    public void Equal_values_with_other_json_are_equal()
    {
        Same(1.50m, 1.5m);
        Same(100.00m, 100m);
        Same(0.0, -0.0);
        Same(0f, -0f);
        Same<Dictionary<decimal, int>>(new() { [1.50m] = 1 }, new() { [1.5m] = 1 });
        Same(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(9)));
        Same(DateTime.UnixEpoch, DateTime.SpecifyKind(DateTime.UnixEpoch, DateTimeKind.Unspecified));
        Assert.Equal(HashOfJson<string>("\"\\u00e4+\""), HashOfJson<string>("\"ä\\u002B\""));
        Assert.Equal(HashOfJson<double>("1E+21"), HashOfJson<double>("1000000000000000000000"));
        Assert.Equal(HashOfJson<(int, int)>("""{"Item1":1,"Item2":2}"""), HashOfJson<(int, int)>("""{"Item2":2,"Item1":1}"""));
    }

    [Fact]
    public void Nulls_that_a_restore_replaces_are_equal_to_the_restored_state()
    {
        var state = new Account(null!, null!, null!, null!);

        var restored = Restored(state);

        Assert.Equal(string.Empty, restored.Name);
        Same(state, restored);
    }

    [Fact]
    public void Extension_data_of_another_release_is_ignored() =>
        Same(new Extensible(), new Extensible { Unknown = new() { ["New"] = JsonSerializer.SerializeToElement<int[]>([1]) } });

    [Fact]
    public void Format_follows_the_shape_and_not_the_type_names()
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
    /// The format and hash are compared across builds and runtimes. If the hash changes, raise the version in
    /// <c>JsonDigest</c>.
    /// </summary>
    [Fact]
    public void Format_and_hash_are_pinned() => Assert.Equal(
        "json/1/ebce53b0581f5364 b408b8505b90086b",
        CanonicalHash.Of(JsonSnapshot.Of<(Node, Account, double, DateTime)>(
            (new Branch([new Leaf([1, 2])]), new("größe", [1], ["a"], new() { ["b"] = 1.5m }), 0.1, DateTime.UnixEpoch))));

    [Fact]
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

        Same(state, restored);
        Assert.InRange(((ICanonicalSnapshot)JsonSnapshot.Of(state)).CanonicalBlocks().Count(), 8, 100);
    }

    private static void IgnoresOrder<T>(Func<int[], T> create)
        where T : notnull
    {
        Same(create([1, 2, 3]), create([3, 1, 2]));
        Differ(create([1, 2, 3]), create([1, 2, 4]));
    }

    private static void Same<T>(T one, T other)
        where T : notnull
    {
        Assert.NotEqual(TextOf(one), TextOf(other));
        Assert.Equal(CanonicalHash.Of(JsonSnapshot.Of(one)), CanonicalHash.Of(JsonSnapshot.Of(other)));

        static string TextOf(T state) =>
            string.Concat(JsonSnapshot.Of(state).Blocks().Select(static block => Encoding.Latin1.GetString(block.Span)));
    }

    private static void Differ<T>(T one, T other)
        where T : notnull =>
        Assert.NotEqual(CanonicalHash.Of(JsonSnapshot.Of(one)), CanonicalHash.Of(JsonSnapshot.Of(other)));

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
