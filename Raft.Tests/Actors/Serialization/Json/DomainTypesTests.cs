using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Json;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests types that are written in the styles of EF Core, web APIs and result libraries.</summary>
public sealed class DomainTypesTests
{
    [Fact]
    public void Loading_does_not_run_the_business_constructor()
    {
        var voucher = new Voucher(1);
        voucher.Redeem();

        var loaded = Stored(voucher);

        Assert.Equal(0, loaded.Uses);
        Assert.Empty(loaded.Events);
    }

    [Fact]
    public void Only_constructor_that_would_raise_an_event_again_is_refused()
    {
        var ticket = new Ticket(1);
        ticket.Events.Clear();

        Assert.Matches("Ticket.Events.*parameterless", Assert.Throws<RoundTripException>(() => Stored(ticket)).Message);
    }

    [Fact]
    public void Members_hidden_from_HTTP_are_kept_and_only_NotStored_drops_one()
    {
        var login = new Login(7, 8) { Token = "t", Password = "p", Role = "r", Cache = "c" };

        Assert.Equal(login with { Scratch = 0, Cache = null }, Stored(login));
        Assert.Equal(login with { Scratch = 0, Cache = null }, Sent(login));
        Assert.DoesNotContain("Token", System.Text.Json.JsonSerializer.Serialize(login));
    }

    [Fact]
    public void Row_must_say_whether_an_ignored_member_is_stored()
    {
        var session = new Session("secret", 1);

        var refused = Assert.Throws<NotSupportedException>(() => Stored<List<Session>>([session]));

        Assert.Matches(@"(?s)Session.Secret.*\[JsonInclude\].*\[NotStored\].*Session.Cache", refused.Message);
        Assert.Equal(session, Sent(session));
    }

    [Fact]
    public void Filled_caches_are_neither_a_difference_nor_a_change()
    {
        var codec = RowCodec.Of(typeof(Weight));
        var weight = new Weight(5);
        var stored = codec.Write(weight);

        _ = (weight.GetHashCode(), weight.Square);

        Assert.Equal(stored, codec.Write(weight));
        Assert.Null(codec.Rewrite(weight, stored));
    }

    [Fact]
    public void Result_whose_getters_throw_is_returned()
    {
        Assert.Equal(5, Returned(new Attempt(5, null)).Value);
        Assert.Equal(["no"], Returned(new Attempt(0, ["no"])).Errors);
        Assert.Null(Returned(new Lookup(null)).Found);
    }

    [Fact]
    public void Union_with_private_fields_is_returned_and_as_a_row_names_its_converter()
    {
        var union = new Union<int, string>(0, "no");

        Assert.Equal("no", Returned(union).Value);
        Assert.Contains("JsonConverter<Union<Int32, String>>", Assert.Throws<NotSupportedException>(() => Stored(union)).Message);
    }

    private static T Stored<T>(T row) => (T)RowCodec.Of(typeof(T)).Read(RowCodec.Of(typeof(T)).Write(row!));

    private static T Sent<T>(T command)
    {
        var codec = new PayloadCodec([typeof(T)]);
        return (T)codec.Decode(codec.EncodeRequest(command))!;
    }

    private static T Returned<T>(T result) => (T)new PayloadCodec([typeof(T)]).EncodeResult(result).Copy!;

    private readonly struct Attempt(int value, List<string>? errors)
    {
        private readonly int _value = value;
        private readonly List<string>? _errors = errors;

        public int Value => _errors is null ? _value : throw new InvalidOperationException();

        public List<string> Errors => _errors ?? throw new InvalidOperationException();
    }

    private readonly struct Union<TA, TB>(TA first, TB second)
    {
        private readonly TA _first = first;
        private readonly TB _second = second;

        public object? Value => (object?)_second ?? _first;
    }

    private sealed class Lookup(string? found)
    {
        public string? Found { get; private set; } = found;

        public string Required
        {
            get => Found ?? throw new InvalidOperationException();
            private set => Found = value;
        }
    }

    private sealed class Voucher
    {
        public Voucher(int uses)
        {
            Uses = uses > 0 ? uses : throw new ArgumentOutOfRangeException(nameof(uses));
            Events.Add("issued");
        }

        private Voucher()
        {
        }

        [NotStored]
        public List<string> Events { get; } = [];

        public int Uses { get; private set; }

        public void Redeem() => Uses--;
    }

    private sealed record Ticket(int Number)
    {
        [NotStored]
        public List<string> Events { get; } = [$"opened {Number}"];
    }

    private sealed record Session([property: JsonIgnore] string Secret, [property: Newtonsoft.Json.JsonIgnore] int Cache);

    private sealed record Login([property: JsonIgnore, JsonInclude] int User, [property: NotStored] int Scratch)
    {
        [JsonIgnore]
        [JsonInclude]
        public string? Token { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
        public string? Password { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public string? Role { get; init; }

        [NotStored]
        public string? Cache { get; init; }
    }

    private sealed class Weight(int grams)
    {
        [NotStored]
        private int _hash;

        [NotStored]
        private int? _product;

        public int Grams { get; } = grams;

        public int Square => _product ??= Grams * Grams;

        public override int GetHashCode() => _hash = Grams;
    }
}
