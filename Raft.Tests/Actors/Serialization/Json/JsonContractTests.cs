using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Json;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests how JSON payloads handle objects that default JSON serialization would silently alter.</summary>
public sealed class JsonContractTests
{
    [Fact]
    public void Undeclared_derived_type_is_rejected_instead_of_serialized_as_its_base_type()
    {
        var codec = new PayloadCodec([typeof(Order)]);
        Assert.Equal(new Order(new Payment(5)), codec.Decode(codec.Encode(new Order(new Payment(5)))));
        var refused = Assert.Throws<PayloadException>(() => codec.Encode(new Order(new CardPayment(5, "4711"))));
        Assert.Contains("[JsonDerivedType(typeof(CardPayment)", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>
    /// With a culture-sensitive comparer, a server that restored a snapshot would order the keys differently from its peers.
    /// </summary>
    [Fact]
    public void Sorted_string_collections_deserialize_with_the_ordinal_comparer()
    {
        var read = (Sorted)JsonContract.States.Read("""{"Map":{"a":1},"Set":["a"]}"""u8, typeof(Sorted));
        Assert.All(
            [read.Map.Comparer, read.Set.Comparer, read.Missing.Comparer],
            static comparer => Assert.Same(StringComparer.Ordinal, comparer));
    }

    /// <summary>A leader rejects a command that contains a type discriminator that the servers have not announced.</summary>
    [Fact]
    public void Recursive_polymorphic_type_reports_the_discriminators_of_all_derived_types()
    {
        var shape = JsonShape.Of<Branch>();
        Assert.Equal(["branch", "leaf"], shape.FindDiscriminators().Order(StringComparer.Ordinal));
    }

    private sealed record Order(Payment Payment);

    private record Payment(int Cents);

    private sealed record CardPayment(int Cents, string Card) : Payment(Cents);

    private sealed record Sorted(SortedDictionary<string, int> Map, SortedSet<string> Set, SortedList<string, int> Missing);

    [JsonDerivedType(typeof(Branch), "branch")]
    [JsonDerivedType(typeof(Leaf), "leaf")]
    private abstract record Tree;

    private sealed record Branch(List<Tree> Children) : Tree;

    private sealed record Leaf : Tree;
}
