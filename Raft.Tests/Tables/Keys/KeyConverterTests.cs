using System.Globalization;
using System.Numerics;
using Raft;
using Raft.Tests.Tables.Keys;
using Raft.Tests.Tables.Transactions;

[assembly: KeyConverter(typeof(KeyConverterTests.Converters))]

namespace Raft.Tests.Tables.Keys;

public sealed class KeyConverterTests
{
    [Fact]
    public void Converted_keys_have_the_equality_and_the_order_of_their_type()
    {
        var table = new Table<(Tag, Version), int>
        {
            [(new("a"), new(1, 10))] = 0,
            [(new("A"), new(1, 10))] = 2,
            [(new("a"), new(1, 9))] = 1,
        };

        Assert.Equal([1, 2], table.Prefix(new Tag("a")).Keys.Select(key => table[key]));
    }

    [Fact]
    public void Key_that_its_converter_changes_is_refused() => Assert.Contains(
        "a key is read back as another",
        Assert.Throws<ArgumentException>(static () => new Table<Version, int> { [new(1, 2, 3)] = 1 }).Message);

    [Fact]
    public void Converter_that_changes_the_order_is_refused_at_startup() => Assert.Contains(
        "'2' and '10' would sort contrary",
        Assert.Throws<RaftConfigurationException>(static () => new Scripted<Table<BigInteger, int>>()).Message);

    internal readonly record struct Tag(string Text)
    {
        public bool Equals(Tag other) => Text.Equals(other.Text, StringComparison.OrdinalIgnoreCase);

        public override int GetHashCode() => Text.Length;
    }

    internal sealed class Converters
        : IKeyConverter<Tag, string>, IKeyConverter<Version, (int, int)>, IKeyConverter<BigInteger, string>
    {
        public string ToStored(Tag key) => key.Text.ToUpperInvariant();

        public Tag FromStored(string stored) => new(stored);

        public (int, int) ToStored(Version key) => (key.Major, key.Minor);

        public Version FromStored((int, int) stored) => new(stored.Item1, stored.Item2);

        public string ToStored(BigInteger key) => key.ToString(CultureInfo.InvariantCulture);

        BigInteger IKeyConverter<BigInteger, string>.FromStored(string stored) =>
            BigInteger.Parse(stored, CultureInfo.InvariantCulture);
    }
}
