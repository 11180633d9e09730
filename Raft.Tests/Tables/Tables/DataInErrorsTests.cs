using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Tables;

/// <summary>Tests that the library's errors, and what it logs about them, hold no key or value of a row.</summary>
public sealed class DataInErrorsTests
{
    private const string Secret = "s3cret";

    private static readonly Dictionary<string, Action<Shop>> Mistakes = new()
    {
        ["State has no row with that key"] = static shop => _ = shop.Data[$"{Secret}-missing"],
        ["State already has a row with that key"] = static shop => shop.Data.Add($"{Secret}-ann", new("other")),
        ["in the unique index by-email"] = static shop => shop.Data.Add($"{Secret}-eve", new($"{Secret}@ann")),
        ["several rows of State have that value"] = static shop => shop.ByCity.TryGetValue($"{Secret}-city", out _),
        ["'Customer.Visits"] = static shop => shop.Data[$"{Secret}-ann"].Visits[Secret] = new(0, DateTimeKind.Local),
        ["(at $.Scores[…])"] = static shop => shop.Data[$"{Secret}-ann"].Scores[Secret] = new Unwritable(),
    };

    public static TheoryData<string> Reasons => [.. Mistakes.Keys];

    [Theory]
    [MemberData(nameof(Reasons))]
    public void Failed_command_names_no_key_or_value(string reason)
    {
        var group = new ScriptedGroup(1, static () => new Shop());
        group.Do(static (Shop shop) =>
        {
            shop.Data.Add($"{Secret}-ann", new($"{Secret}@ann"));
            shop.Data.Add($"{Secret}-bob", new($"{Secret}@bob"));
        });

        var failure = group.Fail(Mistakes[reason]);

        Assert.Contains(reason, failure.Reason);
        Assert.DoesNotContain(Secret, failure.Reason);
        Assert.Contains(group.Log, entry => $"{entry.Message}".Contains(reason));
        Assert.DoesNotContain(Secret, string.Join('\n', group.Log.Select(static entry => $"{entry.Message} {entry.Cause}")));
    }

    [Fact]
    public void Exception_of_a_missing_row_has_the_key_in_its_data()
    {
        var group = new ScriptedGroup(1, static () => new Shop());

        var key = group.Get(static (Shop shop) => (string?)Assert.Throws<KeyNotFoundException>(() => shop.Data["a"]).Data["Key"]);

        Assert.Equal("a", key);
    }

    [Theory]
    [InlineData($$"""{ "Email": "a", "Visits": { "{{Secret}}": 1 } }""")]
    [InlineData($$"""{ "Email": "a", "Visits": { "Email.{{Secret}}']": 1 } }""")]
    public void Unreadable_row_names_no_key_of_its_dictionary(string json)
    {
        var codec = Raft.Tables.Json.RowCodec.Of(typeof(Customer));

        var failure = Assert.Throws<System.Text.Json.JsonException>(() => codec.Read(System.Text.Encoding.UTF8.GetBytes(json)));

        Assert.Contains("'Customer.Visits", failure.Message);
        Assert.DoesNotContain(Secret, failure.ToString());
    }

    internal record Score;

    internal sealed record Customer(string Email)
    {
        public string City { get; set; } = $"{Secret}-city";

        public Dictionary<string, DateTime> Visits { get; init; } = [];

        public Dictionary<string, Score> Scores { get; init; } = [];
    }

    private sealed record Unwritable : Score;

    private sealed class Shop : Scripted<Table<string, Customer>>
    {
        public Shop()
        {
            Index(static customers => customers, "by-email", static customer => customer.Email, unique: true);
            ByCity = Index(static customers => customers, "by-city", static customer => customer.City);
        }

        public TableIndex<string, string, Customer> ByCity { get; }
    }
}
