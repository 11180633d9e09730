using System.CodeDom.Compiler;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Raft.Tables.Keys;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Keys;

/// <summary>Tests that a table treats its keys as their type does, or refuses the type.</summary>
public sealed class KeySemanticsTests
{
    private enum Colour
    {
        Red,
    }

    [Fact]
    public void Type_that_compares_otherwise_than_its_parts_is_refused_at_startup()
    {
        AssertRefused<Email>("its own Equals does more than compare its parts");
        AssertRefused<(int, Email)>("its own Equals does more");
        AssertRefused<Phone>("its own Equals does more");
        AssertRefused<Labelled>("would be two rows");
        AssertRefused<Newest>("would sort contrary to its CompareTo");
        AssertRefused<MonthOfYear>("would sort contrary to its CompareTo");
        AssertRefused<Seat>("its member 'IsBalcony' is not a parameter");
        AssertRefused<Party>("a Company would be listed as a Party");

        static void AssertRefused<TKey>(string reason)
            where TKey : notnull =>
            Assert.Contains(reason, Assert.Throws<RaftConfigurationException>(() => new Scripted<Table<TKey, int>>()).Message);
    }

    [Theory]
    [InlineData(typeof(Contact), "would be two rows")]
    [InlineData(typeof(Period), "would sort contrary")]
    [InlineData(typeof(Shift), "would sort contrary")]
    [InlineData(typeof(Best), "would sort contrary")]
    public void Comparison_is_tested_with_each_pair_of_parts_despite_validation(Type key, string reason) =>
        Assert.Contains(reason, Assert.Throws<NotSupportedException>(() => KeyCodec.Of(key)).Message);

    [Fact]
    public void Plain_comparison_and_normalizing_constructor_are_kept()
    {
        var months = new Table<YearAndMonth, int> { [new(2027, 1)] = 2, [new(2026, 12)] = 1 };
        var logins = new Table<Login, int> { [new("ANN")] = 1, [new("Ann")] = 2 };

        Assert.Equal([1, 2], months.Values);
        Assert.Equal(2, logins[Assert.Single(logins.Keys)]);
    }

    [Fact]
    public void Generated_id_that_validates_itself_is_a_key() =>
        Assert.Equal([1, 2], new Table<GeneratedId, int> { [new(10)] = 2, [new(9)] = 1 }.Values);

    [Fact]
    public void Enum_value_without_a_member_bounds_a_range_but_is_no_key()
    {
        var table = new Table<Colour, int> { [Colour.Red] = 1 };

        Assert.Single(table.Before((Colour)9));
        Assert.Contains("not a member", Assert.Throws<ArgumentException>(() => table[(Colour)9] = 1).Message);
    }

    [Fact]
    public void Prefix_of_another_type_with_the_same_bytes_is_refused()
    {
        var table = new Table<(CustomerId, Colour, long, string), int> { [(new(7), Colour.Red, 3, "a")] = 1 };

        Assert.Single(table.Prefix((new CustomerId(7), Colour.Red, 3)));
        Assert.Contains("begin with OrderId", Assert.Throws<ArgumentException>(() => table.Prefix(new OrderId(7))).Message);
        Assert.Throws<ArgumentException>(() => table.Prefix(7));
        Assert.Throws<ArgumentException>(() => table.Prefix((new CustomerId(7), DayOfWeek.Sunday)));
        Assert.Throws<ArgumentException>(() => table.Prefix((new CustomerId(7), 0)));
    }

    [Fact]
    public void Index_and_its_lookup_do_not_depend_on_the_culture_of_the_leader()
    {
        var group = new ScriptedGroup(1, static () => new Formatted());
        group.Do(static (Formatted prices) => prices.Data[1] = 1.5m);
        var original = CultureInfo.CurrentCulture;
        CultureInfo.CurrentCulture = new CultureInfo(string.Empty) { NumberFormat = { NumberDecimalSeparator = "," } };
        try
        {
            Assert.True(group.Get(static (Formatted prices) => prices.ByText.Contains($"{1.5m}")));
            Assert.Contains("the same value", group.Fail(static (Formatted prices) => prices.Data[2] = 1.5m).Reason);
            Assert.Equal("1,5", $"{1.5m}");
        }
        finally
        {
            CultureInfo.CurrentCulture = original;
        }
    }

    private sealed class Formatted : Scripted<Table<int, decimal>>
    {
        public Formatted() => ByText = Index(static prices => prices, "by-text", static price => $"{price}", unique: true);

        public TableIndex<string, int, decimal> ByText { get; }
    }

    private readonly record struct CustomerId(int Value);

    private readonly record struct OrderId(int Value);

    private sealed record Email(string Value)
    {
        public bool Equals(Email? other) => string.Equals(Value, other?.Value, StringComparison.OrdinalIgnoreCase);

        public override int GetHashCode() => 0;
    }

    private readonly record struct Phone(string Value)
    {
        public bool Equals(Phone other) => Value.TrimStart('+') == other.Value.TrimStart('+');

        public override int GetHashCode() => 0;
    }

    private readonly record struct Labelled(int Id, string Label)
    {
        public bool Equals(Labelled other) => Id == other.Id;

        public override int GetHashCode() => Id;
    }

    private readonly record struct Best(float Score) : IComparable<Best>
    {
        public int CompareTo(Best other) => other.Score.CompareTo(Score);
    }

    private readonly record struct Newest(long Value) : IComparable<Newest>
    {
        public int CompareTo(Newest other) => other.Value.CompareTo(Value);
    }

    private readonly record struct MonthOfYear(int Month, int Year) : IComparable<MonthOfYear>
    {
        public int CompareTo(MonthOfYear other) => (Year, Month).CompareTo((other.Year, other.Month));
    }

    private readonly record struct YearAndMonth(int Year, int Month) : IComparable<YearAndMonth>
    {
        public int CompareTo(YearAndMonth other) => (Year, Month).CompareTo((other.Year, other.Month));
    }

    private readonly record struct Contact(string Address, string Name)
    {
        public string Address { get; } = Address.Contains('@') ? Address : throw new FormatException("not an address");

        public bool Equals(Contact other) => Address == other.Address;

        public override int GetHashCode() => 0;
    }

    private readonly record struct Period(int Month, int Year) : IComparable<Period>
    {
        public int Year { get; } = Year >= 2000 ? Year : throw new FormatException("not a year");

        public int CompareTo(Period other) => (Year, Month).CompareTo((other.Year, other.Month));
    }

    private readonly record struct Shift(Guid Worker, DayOfWeek Day) : IComparable<Shift>
    {
        public int CompareTo(Shift other) => (Day, Worker).CompareTo((other.Day, other.Worker));
    }

    [GeneratedCode("a generator of typed IDs", "1")]
    private readonly record struct GeneratedId(int Value) : IComparable
    {
        private readonly bool _isValid = true;

        public int CompareTo(object? obj)
        {
            CountCoverage(line: 42);
            if (!_isValid)
            {
                Fail("it is not valid");
            }

            return Value.CompareTo(((GeneratedId)obj!).Value);
        }

        private static void CountCoverage(int line) => Assert.Equal(42, line);

        [DoesNotReturn]
        private static void Fail(string reason) => throw new InvalidOperationException(reason);
    }

    private sealed record Login(string Name)
    {
        public string Name { get; } = Name.ToUpperInvariant();
    }

    private sealed record Seat(int Number)
    {
        public bool IsBalcony { get; init; }
    }

    private record Party(int Id);

    private sealed record Company(int Id) : Party(Id);
}
