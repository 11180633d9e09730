using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests the stated defaults of types whose defaults are awkward to find.</summary>
public sealed class JsonDefaultsTests
{
    private enum Status
    {
        Open,
        Refunded,
    }

    [Fact]
    public void Default_that_depends_on_an_argument_is_taken_from_each_object()
    {
        var newer = new PayloadCodec([typeof(User)]);
        var older = new PayloadCodec([typeof(OldUser)]);

        older.Decode(newer.Encode(new User("ann")));
        older.Decode(newer.Encode(new User("bob")));

        Assert.Throws<PayloadException>(() => older.Decode(newer.Encode(new User("bob") { Contact = "ann" })));
        Assert.DoesNotContain("ann", Encoding.UTF8.GetString(newer.Encode(new User("bob") { Contact = "" }).Bytes.Span));
    }

    [Fact]
    public void Types_without_a_usable_default_are_written_without_one()
    {
        var codec = new PayloadCodec([typeof(Put)]);

        var payload = codec.Encode(new Put(new JsonObject { ["a"] = 1 }, new Sku("nail")));

        Assert.EndsWith(""" {"Data":{"a":1},"Sku":{"Value":"nail"}}""", Encoding.UTF8.GetString(payload.Bytes.Span));
    }

    [Fact]
    public void Default_of_the_type_itself_round_trips()
    {
        var codec = new PayloadCodec([typeof(Category)]);

        Assert.Equal(new Category(), codec.Decode(codec.Encode(new Category())));
    }

    [Fact]
    public void Enum_member_is_reported_although_its_property_asks_for_names()
    {
        var codec = new PayloadCodec([typeof(Ticket)]);

        var used = codec.TypesIn(codec.Encode(new Ticket(Status.Refunded)));

        Assert.Contains($"{typeof(Status)} = 1", used.Select(static one => one.Name));
    }

    [PayloadName("User")]
    private sealed record OldUser(string Email);

    [PayloadName("User")]
    private sealed record User(string Email)
    {
        public string Contact { get; init; } = Email;
    }

    private sealed record Put(JsonObject Data, Sku Sku);

    private readonly record struct Sku(string Value)
    {
        public bool Equals(Sku other) => Value.Equals(other.Value, StringComparison.Ordinal);

        public override int GetHashCode() => Value.Length;
    }

    private sealed record Category
    {
        private static readonly Category Root = new();

        public Category? Parent { get; init; } = Root;
    }

    private sealed record Ticket([property: JsonConverter(typeof(JsonStringEnumConverter))] Status? Status);
}
