using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Raft.Commands;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Commands;

/// <summary>Tests what <c>raftctl table import</c> makes of its files, and of a server that fails.</summary>
public sealed class ImportTests : IDisposable
{
    private static readonly string[] Values = ["1.50", "1e400", "null", "\"\\u00e9\"", "[1,{\"A\":2}]", "{\"B\":{}}"];

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task Failed_request_has_an_unknown_outcome_unless_it_was_a_dry_run(bool isDryRun, int unknown)
    {
        await using var server = WebApplication.Create(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"]);
        server.MapFallback(static () => Results.BadRequest(new { error = "the quota is used up" }));
        await server.StartAsync();

        var (code, output, error) = await HostCommands.RunAsync(
            "table", "import", Write("old", "1"), "--json", $"--dry-run={isDryRun}", "--url", server.Urls.Single());

        Assert.True(code == ExitCode.Failure, error);
        Assert.Equal(unknown, (int?)JsonNode.Parse(output)!["unknown"]);
        Assert.Equal(!isDryRun, error.Contains("may have taken effect", StringComparison.Ordinal));
    }

    [Fact]
    public void Only_the_named_properties_are_put_back_and_no_text_changes()
    {
        var random = new Random(1);
        string[] all = ["A", "B", "a", "C"];
        for (var round = 0; round < 100; round++)
        {
            var old = all.Reverse().ToDictionary(static name => name, _ => Values[random.Next(Values.Length)]);
            var present = all.Append("New").ToDictionary(static name => name, _ => Values[random.Next(Values.Length)]);
            var names = random.GetItems(all, random.Next(1, 4));

            var row = RowFile.ReadReplacing(Write("old", ToJson(old)), Write("present", ToJson(present)), names).Single().Row;

            Assert.Equal(ToJson(present), row.Expect!.Text);
            Array.ForEach(names, name => present[name] = old[name]);
            Assert.Equal(ToJson(present), row.Value!.Text);
        }

        static string ToJson(Dictionary<string, string> row) =>
            $"{{{string.Join(',', row.Select(static one => $"\"{one.Key}\":{one.Value}"))}}}";
    }

    [Theory]
    [InlineData("""{"Total":5}""", 1, "different versions")]
    [InlineData("""{"total":5}""", 0, "no property 'Total' .it has total")]
    [InlineData("""{"Total":5,"Total":6}""", 0, "Total")]
    [InlineData("5", 0, "it has none")]
    public void Property_is_not_put_back_if_its_meaning_is_in_doubt(string value, int version, string reason)
    {
        var doubtful = Write("doubtful", value, version);
        var plain = Write("plain", """{"Total":0}""");

        Assert.Matches(reason, Assert.Throws<IOException>(RowFile.ReadReplacing(doubtful, plain, ["Total"]).ToList).Message);
        Assert.Matches(reason, Assert.Throws<IOException>(RowFile.ReadReplacing(plain, doubtful, ["Total"]).ToList).Message);
    }

    [Fact]
    public void Doubtful_row_does_not_keep_later_ones_from_being_repaired()
    {
        var file = Write("rows", "{}");
        File.AppendAllLines(file, ["", """{"table":"Invoices","key":"2","value":{"Total":5}}"""]);
        using var rows = RowFile.ReadReplacing(file, file, ["Total"]).GetEnumerator();

        Assert.True(rows.MoveNext());
        Assert.Equal("2", rows.Current.Row.Key);
        Assert.Matches("^1 of the rows .* line 1 has no property", Assert.Throws<IOException>(() => rows.MoveNext()).Message);
    }

    [Theory]
    [InlineData("")]
    [InlineData(" \r\n\n")]
    public void Empty_list_of_rows_to_replace_is_refused(string text)
    {
        File.WriteAllText(_directory["spoiled"], text);

        var rows = RowFile.ReadReplacing(Write("old", "5"), _directory["spoiled"], []);

        Assert.Contains("spoiled lists no rows", Assert.Throws<IOException>(rows.ToList).Message, StringComparison.Ordinal);
    }

    private string Write(string file, string value, int version = 0)
    {
        File.WriteAllText(_directory[file], $$"""{"table":"Invoices","key":"1","value":{{value}},"version":{{version}}}""");
        return _directory[file];
    }
}
