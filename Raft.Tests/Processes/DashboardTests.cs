using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Raft.Tests.Infrastructure;
using ShardedBank;

namespace Raft.Tests.Processes;

/// <summary>Tests the dashboard of real processes in a real browser.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DashboardTests(ITestOutputHelper output)
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    [BrowserFact]
    public async Task Dashboard_shows_members_a_leader_change_and_snapshot_transfer_progress()
    {
        // Send small chunks one at a time, so that a snapshot transfer takes several seconds.
        using var group = new HostGroup(output, static options => options with
        {
            Configuration = options.Configuration + """
                raft.replication.max-bytes-per-message = 1KiB
                raft.snapshots { trailing-entries = 0 }

                """,
        });
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != leader).ToArray();

        await using var browser = await DashboardBrowser.OpenAsync(others[0].Options.Http);
        var failedRequests = new List<string>();
        browser.Page.Console += (_, logged) => failedRequests.Add(logged.Message.Text);
        await browser.AwaitCountAsync("#members tr", 3);
        await browser.AwaitTextAsync("tr:has(.leads) [data-name=Server]", leader.Id);

        await browser.AwaitTextAsync("#verdict", "healthy: 1 more server may fail");
        await WriteUntilChartedAsync(browser, leader);
        await browser.CheckLayoutAsync("dashboard");
        var clock = Stopwatch.StartNew();
        leader.Kill();
        await browser.AwaitAsync($"document.querySelector('tr:has(.leads)')?.textContent.startsWith('{leader.Id}') === false");
        group.Log($"the new leader was shown after {clock.ElapsedMilliseconds} ms");
        await browser.AwaitTextAsync("#verdict", $"degraded: no more servers may fail. In kv, {leader.Id} is unreachable");
        Assert.Single(await browser.TextsAsync("#cluster .bad[data-name^=n]"));
        Assert.Matches(
            @"unreachable\s+unknown\s+before this term\s+Demote\s+Remove\s*$", await browser.TextAsync("#members tr:has(.bad)"));
        await browser.CheckLayoutAsync("killed-leader");
        Assert.True(await browser.EvaluateAsync<bool>("document.querySelector('#members').clientWidth > innerWidth / 2"));

        for (var i = 0; i < 48; i++)
        {
            Assert.Equal(
                KnownOutcome.Done,
                (await others[0].Client.PutAsync($"large{i.ToString(CultureInfo.InvariantCulture)}", new string('x', 1_000_000)))
                    .Outcome);
        }

        var successor = await group.LeaderAsync(others);
        Assert.Equal(200, (await successor.Client.AdministerAsync(HttpMethod.Post, "/snapshots")).Status);
        leader.Start();
        await browser.AwaitAsync("(window.first = document.querySelector('#members progress')?.value) > 0");
        await browser.AwaitAsync("!(document.querySelector('#members progress')?.value <= first)");
        await browser.AwaitCountAsync("#members progress, #members .bad", 0);
        await browser.AwaitTextAsync("#verdict", "healthy");

        // The server that remains is the leader, whose last status outlives its quorum.
        await Poll.UntilAsync(async () =>
        {
            await others[0].Client.AdministerAsync(HttpMethod.Post, $"/leader?to={others[0].Id}");
            return await group.LeaderAsync() == others[0];
        });
        await browser.AwaitTextAsync("#summary", $"{others[0].Id} is the leader");
        leader.Kill();
        others[1].Kill();
        await browser.AwaitTextAsync("#verdict", $"recover from {others[0].Id}");
        Assert.Empty(await browser.TextsAsync(".leads, #members button:enabled, #add button:enabled"));
        await browser.CheckLayoutAsync("no-quorum");
        Assert.Empty(failedRequests);
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Page_of_a_paused_or_killed_leader_says_since_when_it_is_out_of_date()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        await using var browser = await DashboardBrowser.OpenAsync(leader.Options.Http);
        await AwaitCurrentAsync();

        leader.Send(Signal.Stop);
        await AssertOutOfDateAsync();
        await browser.CheckLayoutAsync("out-of-date");
        leader.Send(Signal.Continue);
        await AwaitCurrentAsync();
        Assert.DoesNotContain("stopped responding", await browser.AwaitTextAsync("#events", "was paused"), Ordinal);
        await browser.AwaitTextAsync("#leader-names", "this server was paused");
        leader.Kill();
        await AssertOutOfDateAsync();
        browser.AssertNoErrors();

        async Task AwaitCurrentAsync()
        {
            await browser.AwaitTextAsync("#verdict", "healthy");
            await browser.AwaitCountAsync(".leads", 1);
            await browser.AwaitCountAsync(".stale, #trouble p, button:disabled", 0);
        }

        async Task AssertOutOfDateAsync()
        {
            Assert.Matches(@"since \d\d:\d\d:\d\d", await browser.AwaitTextAsync("#trouble", "Out of date"));
            Assert.DoesNotMatch("healthy|ms ago|is the leader", await browser.TextAsync("main"));
            Assert.Empty(await browser.TextsAsync(".leads, main button:enabled"));
            Assert.EndsWith("out of date", await browser.Page.GetTitleAsync(), Ordinal);
            Assert.True(await browser.EvaluateAsync<bool>("getComputedStyle(document.querySelector('main')).opacity < 1"));
        }
    }

    [BrowserFact]
    public async Task Membership_change_is_refused_if_the_members_changed_after_its_dialog_opened()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var others = group.Hosts.Where(host => host != leader).ToArray();
        await using var browser = await DashboardBrowser.OpenAsync(leader.Options.Http);
        await browser.AwaitTextAsync("#verdict", "healthy");
        var row = $"tr:has([aria-label='Remove: {others[0].Id}'])";

        await browser.ClickAsync("Demote", row);
        await browser.AwaitCountAsync("dialog", 1);
        Assert.Equal(200, (await leader.Client.AdministerAsync(HttpMethod.Post, $"/members/{others[1].Id}/demote")).Status);
        await browser.ConfirmAsync();
        Assert.Contains("have changed meanwhile", await browser.AwaitTextAsync(".members .notice", "Dismiss"), Ordinal);

        // With the index, the leader also refuses a request that another change overtakes.
        var url = new TaskCompletionSource<string>();
        browser.Page.Request += (_, sent) =>
        {
            if (sent.Request.Method == HttpMethod.Post)
            {
                url.TrySetResult(sent.Request.Url);
            }
        };
        await browser.AwaitTextAsync("#members", "nonvoter");
        await browser.ClickAsync("Demote", row);
        await browser.ConfirmAsync();
        await browser.AwaitTextAsync(".members .done", $"{others[0].Id} was demoted");
        Assert.Matches(@"\?previous=[1-9]", await url.Task);
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Removal_says_where_the_server_still_votes_and_keeps_its_result_and_the_focus_on_a_phone()
    {
        using var group = new HostGroup(output, static options => options with
        {
            Configuration = options.Configuration + "raft.groups {\nkv {}\nlocks {}\n}\nhost.lock-groups = [locks]\n",
        });
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var removed = group.Hosts.First(host => host != leader).Id;
        await using var browser = await DashboardBrowser.OpenAsync(leader.Options.Http);
        await browser.Page.SetViewportAsync(new() { Width = 390, Height = 400 });
        await browser.AwaitTextAsync("#verdict", "healthy");

        await browser.ClickAsync("Remove", $"tr:has([aria-label='Remove: {removed}'])");
        await browser.ConfirmAsync();

        await browser.AwaitTextAsync(".members .incomplete", $"In locks, {removed} is still a voter.");
        await browser.AwaitCountAsync("#members tr", 2);
        await browser.AwaitAsync("document.activeElement.closest('.members')");
        await browser.AwaitAsync(
            "(box => box.top >= 0 && box.bottom <= innerHeight)(document.querySelector('.incomplete').getBoundingClientRect())");
        await browser.CheckLayoutAsync("removal");
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Server_that_waits_to_be_added_refers_to_the_members()
    {
        using var group = new HostGroup(output, size: 2, members: 1);
        var (member, waiting) = (group["n1"], group["n2"]);
        await group.StartAsync();
        waiting.Reconfigure($$"""
            {{waiting.Options.Configuration}}
            raft.servers = [{ id = n1, address = "{{group.Addresses[0]}}" }]
            host.http-addresses.n1 = "{{member.Options.Http}}"
            """);
        waiting.Start();
        await group.EventuallyAsync(async () => Assert.Equal(200, (await waiting.Client.GetPathAsync("/status")).Status));
        await using var browser = await DashboardBrowser.OpenAsync(waiting.Options.Http);

        await browser.AwaitTextAsync("#summary", "n2 is not a member yet");
        await browser.AwaitAsync($"document.querySelector('#summary a')?.href.startsWith('{member.Options.Http}')");
        Assert.Empty(await browser.TextsAsync("#add"));
        var refusal = await waiting.Client.AdministerAsync(HttpMethod.Put, "/members/n2?address=127.0.0.1:1");
        Assert.Contains("send the request to a member", refusal.Text, Ordinal);
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Log_of_a_restarted_server_is_not_charted_as_traffic()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        foreach (var keys in Enumerable.Range(0, 500).Chunk(20))
        {
            await Task.WhenAll(keys.Select(key => leader.Client.PutAsync($"key{key}", "value")));
        }

        // The first server takes a sample before it has a quorum, when it knows of no committed entry.
        group.Hosts.ToList().ForEach(static host => host.Kill());
        leader.Start();
        await group.EventuallyAsync(async () =>
            Assert.Contains("\"time\"", (await leader.Client.GetPathAsync("/dashboard")).Text.Split("\"events\"")[0], Ordinal));
        group.Hosts.Where(host => host != leader).ToList().ForEach(static host => host.Start());
        await using var browser = await DashboardBrowser.OpenAsync(leader.Options.Http);
        await browser.AwaitAsync("document.querySelectorAll('#leaders rect').length >= 3");

        // The servers append a few entries of their own.
        Assert.Matches(@"^0\.\d, peak [01]\.\d$", await browser.AwaitTextAsync("#rate", "peak"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Data_of_a_host_shows_keys_values_and_times_to_live_as_text()
    {
        const string Markup = DashboardViewTests.Markup;
        using var group = new HostGroup(output, size: 1);
        await group.StartAsync();
        var root = group.Hosts[0].Options.Http;
        var large = Markup + new string('x', 100_000);
        using var http = new HttpClient();
        await PutAsync(Uri.EscapeDataString(large), Encoding.UTF8.GetBytes(large));
        await PutAsync("code&ttl-ms=600000", "1234"u8.ToArray());
        await PutAsync("long&ttl-ms=216000000", []);
        await PutAsync("raw%FF", [0xFF, 0]);
        await using var browser = await DashboardBrowser.OpenAsync(root);

        await Task.WhenAll(browser.Page.WaitForNavigationAsync(), browser.ClickAsync("Data"));
        await browser.AwaitTextAsync("#items", Markup);
        await browser.CheckLayoutAsync("keys");
        await browser.ClickAsync(Markup, "[data-name=Key]");
        await browser.ClickAsync(Markup, "[data-name=Value]");
        Assert.Equal([large, large], await browser.TextsAsync("#items pre"));
        Assert.Empty(await browser.TextsAsync("#items img"));
        await browser.CheckLayoutAsync("keys-opened");

        // The large key ends its page, so the cursor is large too.
        await browser.ClickAsync("Next page");
        Assert.Matches(
            @"^code\s+1234\s+(9\.\d|10) min\s+until [-\d]{10} [:\d]{8} UTC\s", await browser.AwaitTextAsync("#items", "code"));
        Assert.Contains("2.5 days", await browser.TextAsync("#items tr:nth-child(2)"), Ordinal);
        Assert.Matches(@"^raw%FF\s+not UTF-8.*\s+/wA=[\s\S]+unlimited", await browser.TextAsync("#items tr:last-child"));
        await browser.TypeAsync("[name=prefix]", Markup);
        await browser.ClickAsync("Find");
        await browser.AwaitTextAsync("#items", Markup);
        Assert.Single(await browser.TextsAsync("#items tr"));
        browser.AssertNoErrors();

        async Task PutAsync(string query, byte[] value)
        {
            using var body = new ByteArrayContent(value);
            using var response = await http.PutAsync(new Uri(root, $"kv?key={query}"), body);
            response.EnsureSuccessStatusCode();
        }
    }

    [BrowserFact]
    public async Task Data_without_a_quorum_shows_that_it_waits_then_the_verdict_and_at_last_the_data()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        var leader = await group.LeaderAsync();
        Assert.Equal(KnownOutcome.Done, (await leader.Client.PutAsync("greeting", "hello")).Outcome);
        var survivor = group.Hosts.First(host => host != leader);
        group.Hosts.Where(host => host != survivor).ToList().ForEach(static host => host.Kill());
        await using var browser = await DashboardBrowser.OpenAsync(survivor.Options.Http, "data.html");

        await browser.AwaitTextAsync("#list-status", "Loading the data");
        await browser.AwaitTextAsync("#verdict", "unavailable");
        await browser.AwaitTextAsync("#list-status", "Failed to load the data. kv has no leader.");
        await browser.CheckLayoutAsync("data-no-quorum");

        leader.Start();
        await browser.AwaitTextAsync("#items", "hello");
        await browser.AwaitCountAsync("#verdict, .notice, .stale", 0);
        survivor.Kill();
        await browser.AwaitTextAsync("#trouble", "Out of date since");
        Assert.Single(await browser.TextsAsync(".stale #items"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Bank_serves_the_dashboard()
    {
        using var directory = new TemporaryDirectory();
        var ports = HostGroup.FreePorts(3);
        var branch = new Branch("1", "127.0.0.1", ports[0], ports[1], ports[2]);
        using var process = new HostProcess(new HostOptions
        {
            Id = branch.Id,
            Directory = directory["bank"],
            Configuration = JsonSerializer.Serialize<Branch[]>([branch, branch]),
            Http = branch.Http,
            ProgramDirectory = AppContext.BaseDirectory,
            Assembly = "Raft.Tests.dll",
            Command = "bank",
            Environment = ImmutableDictionary<string, string>.Empty.Add("RAFT_HTTP_TOKEN", DashboardApplication.OperatorToken),
        });
        process.Start();
        await Poll.UntilAsync(async () => (await process.Client.GetPathAsync("/ready")).Status == 200);

        await using var browser = await DashboardBrowser.OpenAsync(new Uri(branch.Http, "raft"));
        await browser.AwaitTextAsync("#summary", "1 is the leader");
        await browser.GoToAsync("/data.html");
        await browser.SignInAsync(DashboardApplication.OperatorToken);
        await browser.AwaitTextAsync("#age", "read at");
        Assert.Equal("Entities", await browser.TextAsync("#title"));
        browser.AssertNoErrors();
    }

    private static Task WriteUntilChartedAsync(DashboardBrowser browser, HostProcess leader) => Poll.UntilAsync(async () =>
    {
        await Task.WhenAll(Enumerable.Range(0, 20).Select(key => leader.Client.PutAsync($"small{key}", "value")));
        return await browser.EvaluateAsync<bool>(
            "document.querySelector('#latencies .two')?.points.length > 3 && !!document.querySelector('.y-axis span')");
    });
}
