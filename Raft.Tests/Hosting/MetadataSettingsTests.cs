using System.Text.Json.Nodes;
using Raft.Hosting;
using Raft.Tests.AspNetCore;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

public sealed class MetadataSettingsTests
{
    [Fact]
    public async Task Http_api_shows_the_metadata_of_the_builder_the_section_and_the_group()
    {
        using var directory = new TemporaryDirectory();
        var builder = TestApplication.CreateBuilder(
            "Development", $"Storage:Directory={directory.Path}", "Metadata:HTTP=http://a:1/?b#c",
            "Groups:locks:Metadata:Zone=z");
        builder.Services.AddRaft(static raft => raft.AddLocks().AddMetadata("Http", "overridden").AddMetadata("rack", "7"));
        await using var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };

        var status = await Poll.ReadUntilAsync(() => GetAsync("status"), static json => json["leaderMetadata"] is not null);

        var expected = JsonNode.Parse("""{ "http": "http://a:1/?b#c", "rack": "7", "zone": "z" }""")!.ToJsonString();
        Assert.Equal(expected, status["leaderMetadata"]!.ToJsonString());
        Assert.Equal(expected, status["servers"]![0]!["metadata"]!.ToJsonString());
        Assert.Equal(expected, (await GetAsync("members"))["servers"]![0]!["metadata"]!.ToJsonString());
        await app.StopAsync();

        async Task<JsonNode> GetAsync(string path)
        {
            using var response = await http.GetAsync(new Uri($"raft/{path}", UriKind.Relative));
            return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        }
    }

    [Theory]
    [InlineData("metadata = text", "must be a section")]
    [InlineData("metadata.a.b = c", "'a' must be a string")]
    [InlineData("metadata.a = [b]", "'a' must be a string")]
    [InlineData("metadata { \"a b\" = c }", "the key 'a b'")]
    public void Malformed_metadata_is_refused(string hocon, string message)
    {
        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftSettings.Create($"raft {{ server-id = n1, {hocon} }}"));

        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Limit_counts_the_bytes_of_keys_and_values()
    {
        var value = new string('é', (ServerMetadata.MaxBytes - 2) / 2);

        Assert.Equal(value, Create("ab").Metadata["ab"]);
        var refusal = Assert.Throws<RaftConfigurationException>(() => Create("abc"));
        Assert.Contains("513 bytes", refusal.Message, StringComparison.Ordinal);

        RaftSettings Create(string key) => RaftSettings.Create($"raft {{ server-id = n1, metadata.{key} = \"{value}\" }}");
    }
}
