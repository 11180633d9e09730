using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Serialization.Json;

namespace Raft.Tests.Actors.Serialization.Json;

/// <summary>Tests types that are written in the styles of EF Core, web APIs and result libraries.</summary>
public sealed class DomainTypesTests
{
    private interface IAttachment;

    [Fact]
    public void Loading_runs_neither_the_business_constructor_nor_a_private_setter()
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
        Assert.Throws<RoundTripException>(() => Stored(login with { Internal = 1 }));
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
    public void Immutable_static_instance_is_read_as_itself()
    {
        Assert.Same(Units.Metre, Stored(Units.Metre));
        Assert.Same(Units.Gram, Sent((1, Units.Gram)).Gram);
        Assert.Same(Tier.Gold, Stored(new List<Tier> { Tier.Gold })[0]);
        Assert.Same(Tier.Gold, Stored(new Dictionary<Unit, Tier> { [Units.Gram] = Tier.Gold })[Units.Gram]);
        Assert.Equal("s", Stored(new Unit("s")).Symbol);
    }

    [Fact]
    public void Row_keeps_its_data_after_a_release_changed_the_static_instance() =>
        Assert.Equal(9, ((Tier)RowCodec.Of(typeof(Tier)).Read("""{"Prices":[9]}"""u8)).Prices[0]);

    [Fact]
    public void Mutable_static_instance_is_refused_although_it_overrides_Equals() =>
        Assert.Contains("static instances", Assert.Throws<RoundTripException>(() => Stored(Team.Red)).Message);

    [Fact]
    public void Collection_class_behind_an_interface_is_loaded_and_its_items_are_checked()
    {
        var codec = RowCodec.Of(typeof(IAttachment[]));
        IAttachment[] row = [new Headers { ["a"] = "b" }, new Pages { new("m") }];
        var newer = """[{"$type":"pages","$values":[{"Symbol":"m","New":1}]}]"""u8;

        Assert.Equivalent(row, Sent(row));
        Assert.Null(codec.FindUnknown(codec.Write(row)));
        Assert.Equal("Unit.New", codec.FindUnknown(codec.Rewrite(row, newer)));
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
        Assert.Contains("JsonConverter<Union<Int32, String>>", Assert.Throws<RoundTripException>(() => Stored(union)).Message);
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
        public Voucher(int uses) => Uses = uses > 0 ? uses : throw new ArgumentOutOfRangeException(nameof(uses));

        private Voucher()
        {
        }

        [NotStored]
        public List<string> Events { get; } = [];

        public int Uses
        {
            get;
            private set
            {
                field = value;
                Events.Add("changed");
            }
        }

        public void Redeem() => Uses--;
    }

    private sealed record Ticket(int Number)
    {
        [NotStored]
        public List<string> Events { get; } = [$"opened {Number}"];
    }

    private sealed record Login([property: JsonIgnore] int User, [property: NotStored] int Scratch)
    {
        [JsonIgnore]
        public string? Token { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWriting)]
        public string? Password { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenReading)]
        public string? Role { get; init; }

        [NotStored]
        public string? Cache { get; init; }

        [JsonIgnore]
        internal int Internal { get; init; }
    }

    private sealed class Weight(int grams)
    {
        private int _hash;
        private int? _product;
        private string? _label;

        public int Grams { get; } = grams;

        public int Square => _product ??= Grams * Grams;

        public string Label => _label ??= $"{Grams} g";

        public override int GetHashCode() => _hash = Grams;
    }

    private sealed class Unit(string symbol)
    {
        public string Symbol { get; } = symbol;
    }

    private static class Units
    {
        public static readonly Unit Metre = new("m");

        public static Unit Gram { get; } = new("g");
    }

    private sealed record Tier(ImmutableArray<int> Prices)
    {
        public static readonly Tier Gold = new([10]);
    }

    private sealed class Team
    {
        public static readonly Team Red = new() { Id = 1 };
        public static readonly Team Blue = new() { Id = 2 };

        public int Id { get; set; }

        public override bool Equals(object? obj) => (obj as Team)?.Id == Id;

        public override int GetHashCode() => Id;
    }

    private sealed class Headers : Dictionary<string, string>, IAttachment;

    [PayloadName("pages")]
    private sealed class Pages : List<Unit>, IAttachment;
}
