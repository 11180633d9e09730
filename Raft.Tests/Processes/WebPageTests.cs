using System.Text.Json;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests protection against CSRF and DNS rebinding, for a developer who runs a group locally and opens a malicious web page.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class WebPageTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Web_page_cannot_make_changes_or_read_through_DNS_rebinding()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync("kept", "as it was")).Outcome);
        var others = group.Hosts.Where(host => host != leader).Select(static host => host.Id).ToArray();
        var members = await MembersAsync(leader);
        var status = (await leader.Client.StatusAsync())!;

        (HttpMethod Method, string Target)[] changes =
        [
            (HttpMethod.Post, $"/members/{others[0]}/demote"),
            (HttpMethod.Post, $"/members/{others[1]}/demote?force=true"),
            (HttpMethod.Post, $"/leader?to={others[0]}"),
            (HttpMethod.Post, "/snapshots"),
            (HttpMethod.Post, "/sessions"),
            (HttpMethod.Put, "/kv/kept"),
            (HttpMethod.Delete, "/kv/kept"),
            (HttpMethod.Delete, $"/members/{others[0]}"),
            (HttpMethod.Post, "/backup"),
            (HttpMethod.Post, "/restore"),
        ];
        foreach (var (method, target) in changes)
        {
            // Send the headers that a browser sends for a cross-site form, and for a page whose host name was rebound to this
            // machine.
            await AssertForbiddenAsync(
                leader, method, target, ("Origin", "https://evil.example"), ("Sec-Fetch-Site", "cross-site"));
            await AssertForbiddenAsync(leader, method, target, ("Origin", "null"));
            await AssertForbiddenAsync(leader, method, target, ("Sec-Fetch-Site", "same-site"));
            await AssertForbiddenAsync(
                leader, method, target,
                ("Host", "evil.example"), ("Origin", "http://evil.example"), ("Sec-Fetch-Site", "same-origin"));
        }

        foreach (var target in new[] { "/kv/kept", "/kv", "/status", "/members", "/watch?from=1" })
        {
            await AssertForbiddenAsync(leader, HttpMethod.Get, target, ("Host", "evil.example"));
        }

        var after = (await leader.Client.StatusAsync())!;
        Assert.Equal((status.Role, status.Term, status.Leader), (after.Role, after.Term, after.Leader));

        // Nothing was appended to the log: no configuration, session or command.
        Assert.Equal(status.LastLogIndex, after.LastLogIndex);
        Assert.Equal(members, await MembersAsync(leader));
        Assert.Equal("as it was", (await leader.Client.GetAsync("kept")).Text);

        // Clients that send none of these headers, such as the host's own commands and curl, still work.
        var (code, text) = leader.Run("member", "demote", others[0], "--url", leader.Options.Http.ToString());
        Assert.True(code == 0, text);
        Assert.Equal(2, JsonDocument.Parse(text).RootElement.GetProperty("servers").EnumerateArray()
            .Count(static server => server.GetProperty("suffrage").GetString() == "voter"));
    }

    private static async Task<string> MembersAsync(HostProcess host)
    {
        using var members = JsonDocument.Parse((await host.Client.GetPathAsync("/members")).Text);
        return string.Join(' ', members.RootElement.GetProperty("servers").EnumerateArray()
            .Select(static server => $"{server.GetProperty("id")}:{server.GetProperty("suffrage")}"));
    }

    private static async Task AssertForbiddenAsync(
        HostProcess host, HttpMethod method, string target, params (string Name, string Value)[] headers)
    {
        using var client = new HttpClient { BaseAddress = host.Options.Http };
        using var request = new HttpRequestMessage(method, target);
        if (method != HttpMethod.Get)
        {
            request.Content = new StringContent("x");
        }

        foreach (var (name, value) in headers)
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.True((int)response.StatusCode == 403, $"{method} {target} returned {(int)response.StatusCode}");
    }
}
