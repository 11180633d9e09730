using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Raft.Collections;
using Raft.Locks;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Processes.DashboardApplication;

namespace Raft.Tests.Processes;

/// <summary>Tests what the dashboard shows of an application, and how the user moves through it.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DashboardViewTests
{
    internal const string Markup = "<img src=x onerror=alert(1)> é/ü+%2F &amp; ../?#";

    private const StringComparison Ordinal = StringComparison.Ordinal;

    [BrowserFact]
    public async Task Polls_keep_the_focus_the_selection_and_a_click_that_has_begun()
    {
        await using var app = await StartAsync();
        await using var browser = await DashboardBrowser.OpenAsync(app.Root);
        await browser.AwaitTextAsync("#verdict", "healthy");
        var writes = 0;

        var controls = await browser.EvaluateAsync<int>(
            "(window.controls = [...document.querySelectorAll('a, button, input')].filter(one => one.checkVisibility())).length");
        Assert.True(controls >= 10, $"only {controls} controls were found");
        for (var position = 0; position < controls; position++)
        {
            await browser.Page.Keyboard.PressAsync("Tab");
            await ChangePageAsync();
            Assert.Equal(position, await browser.EvaluateAsync<int>("controls.indexOf(document.activeElement)"));
        }

        // The range of the log changes with every write, as the latest time to restore does.
        var selected = await browser.EvaluateAsync<string>(
            "getSelection().selectAllChildren(document.querySelectorAll('#server dd')[1]), getSelection().toString()");
        await ChangePageAsync();
        Assert.StartsWith("entries ", selected, Ordinal);
        Assert.Equal(selected, await browser.EvaluateAsync<string>("getSelection().toString()"));
        await browser.Page.EvaluateExpressionAsync("getSelection().empty()");
        await Poll.UntilAsync(async () => (await browser.TextsAsync("#server dd"))[1] != selected);

        await (await browser.FindAsync("locks", "#groups")).HoverAsync();
        await browser.Page.Mouse.DownAsync();
        await ChangePageAsync();
        await Task.WhenAll(browser.Page.WaitForNavigationAsync(), browser.Page.Mouse.UpAsync());
        await browser.AwaitTextAsync("h1", "locks");
        browser.AssertNoErrors();

        async Task ChangePageAsync()
        {
            var before = await browser.TextAsync("#summary");
            await app.ApplyAsync(new Write($"key {writes++}", "text"));
            await Poll.UntilAsync(async () => await browser.TextAsync("#summary") != before);
        }
    }

    [BrowserFact]
    public async Task Header_members_and_verdict_agree_whichever_poll_sees_a_failover_first()
    {
        await using var app = await StartAsync();
        using var http = new HttpClient();
        var status = JsonNode.Parse(await http.GetStringAsync(new Uri(app.Root, "dashboard")))!;
        var survey = JsonNode.Parse(await http.GetStringAsync(new Uri(app.Root, "cluster?group=shop")))!;
        ReportStatus(leader: "n1");
        ReportSurvey("healthy", leader: "n1", "leader", "follower", "follower");
        await using var browser = await DashboardBrowser.OpenAsync(app.Root);
        await browser.AwaitTextAsync("#verdict", "healthy");

        // The survey is first: the status still has the last report of the lost leader.
        ReportSurvey("unavailable", leader: null, "unreachable", "leaderless", "leaderless");
        Assert.Contains("No leader is known", await browser.AwaitTextAsync("#overview", "unavailable"), Ordinal);
        Assert.Empty(await browser.TextsAsync(".leads, #members button:enabled"));

        // The status is first: the only survey that has ended began before the election.
        var election = new TaskCompletionSource();
        var held = new TaskCompletionSource();
        app.Intercepts["cluster"] = async (context, _) =>
        {
            held.TrySetResult();
            await election.Task.WaitAsync(context.RequestAborted);
            await context.Response.WriteAsJsonAsync(survey);
        };
        await held.Task.WaitAsync(TimeSpan.FromMinutes(1));
        ReportStatus(leader: "n2");
        Assert.DoesNotContain("unavailable", await browser.AwaitTextAsync("#overview", "n2 is the leader"), Ordinal);
        ReportSurvey("degraded", leader: "n2", "unreachable", "leader", "follower");
        election.SetResult();
        Assert.Contains("n2 is the leader", await browser.AwaitTextAsync("#overview", "degraded"), Ordinal);
        Assert.Equal(["unreachable", "leader", "follower"], await browser.TextsAsync("#members [data-name=Role]"));
        browser.AssertNoErrors();

        void ReportStatus(string leader)
        {
            status["leader"] = leader;
            status["members"] = Members(
                "role", leader == "n1" ? ["leader", "follower", "follower"] : ["follower", "leader", "follower"]);
            Respond("dashboard", status.ToJsonString());
        }

        void ReportSurvey(string state, string? leader, params string[] states)
        {
            survey["verdict"] = state;
            survey["state"] = state;
            survey["groups"]![0]!["leader"] = leader;
            survey["groups"]![0]!["members"] = Members("state", states);
            Respond("cluster", survey.ToJsonString());
        }

        void Respond(string path, string json) => app.Intercepts[path] = (context, _) => context.Response.WriteAsync(json);

        static JsonArray Members(string property, string[] values) =>
        [
            .. values.Select((value, index) => new JsonObject { ["id"] = $"n{index + 1}", ["votes"] = true, [property] = value }),
        ];
    }

    [BrowserFact]
    public async Task Rows_are_shown_as_text_and_paged_in_both_directions_with_the_keyboard()
    {
        await using var app = await StartAsync();
        var value = Markup + new string('x', 100_000);
        await app.ApplyAsync([new Write(Markup, value), .. Enumerable.Range(10, 60).Select(static n => new Write($"k{n}", "v"))]);
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=rows&table=Notes&utm_source=chat");

        await browser.AwaitTextAsync("#items", Markup);
        await browser.CheckLayoutAsync("rows");
        await PressAsync("#items summary");
        Assert.Equal($"\"{value}\"", await browser.AwaitTextAsync("#items pre", Markup));
        Assert.Empty(await browser.TextsAsync("#items img"));

        await PressAsync("#pages a:last-child");
        await browser.AwaitTextAsync("#items tr:first-child", "k33");
        await PressAsync("#pages a:last-child");
        await browser.AwaitTextAsync("#items tr:first-child", "k58");
        await browser.Page.ReloadAsync();
        await browser.AwaitTextAsync("#items tr:first-child", "k58");
        await browser.ClickAsync("Previous page");
        await browser.AwaitTextAsync("#items tr:first-child", "k33");
        await browser.ClickAsync("Previous page");
        await browser.AwaitTextAsync("#items tr:first-child", Markup);
        await browser.Page.EvaluateExpressionAsync("history.back()");
        await browser.AwaitTextAsync("#items tr:first-child", "k33");

        await browser.TypeAsync("[name=key]", (await FirstKeyAsync())!);
        await browser.Page.Keyboard.PressAsync("Enter");
        await browser.AwaitCountAsync("#items tr", 1);
        await PressAsync("#items a");
        await browser.AwaitTextAsync("#items", "Write");
        Assert.Contains(Markup, await browser.TextAsync("#title"), Ordinal);
        browser.AssertNoErrors();

        async Task PressAsync(string selector)
        {
            await browser.TabToAsync(selector);
            await browser.Page.Keyboard.PressAsync("Enter");
        }

        async Task<string?> FirstKeyAsync()
        {
            using var http = new HttpClient();
            var page = JsonNode.Parse(await http.GetStringAsync(new Uri(app.Root, "tables/Notes/rows")))!;
            return (string?)page["rows"]![0]!["key"];
        }
    }

    [BrowserFact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Copied_link_leads_to_the_previous_page_and_Back_returns_to_the_same_row()
    {
        await using var app = await StartAsync();
        await app.ApplyAsync(Enumerable.Range(100, 100).Select(static number => new Write($"k{number}", "v")));
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=rows&table=Notes");
        await browser.Page.SetViewportAsync(DashboardBrowser.Phone);
        foreach (var first in (string[])["k124", "k149", "k174"])
        {
            await browser.ClickAsync("Next page");
            await browser.AwaitTextAsync("#items tr:first-child", first);
        }

        var copied = browser.Page.Url[app.Root.ToString().Length..];
        await browser.GoToAsync("data.html");
        await browser.GoToAsync(copied);
        await browser.AwaitTextAsync("#items tr:first-child", "k174");
        await browser.ClickAsync("Previous page");
        await browser.AwaitTextAsync("#items tr:first-child", "k149");

        await browser.Page.EvaluateExpressionAsync("scrollTo(0, document.body.scrollHeight)");
        var position = await browser.EvaluateAsync<int>("Math.round(scrollY)");
        await browser.ClickAsync("History", "#items tr:last-child");
        await browser.AwaitTextAsync("#items", "Write");
        await browser.Page.EvaluateExpressionAsync("history.back()");
        await browser.AwaitAsync($"Math.round(scrollY) === {position} && document.activeElement.matches('tr:last-child a')");
        Assert.True(position > 0);

        // Without its fragment, a link cannot know the previous page.
        await browser.GoToAsync(copied.Split('#')[0]);
        await browser.AwaitTextAsync("#items tr:first-child", "k174");
        Assert.Equal(["First page", "Next page"], await browser.TextsAsync("#pages a"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Last_row_of_a_page_of_a_history_shows_what_changed_and_a_large_snapshot_why_it_is_not_shown()
    {
        await using var app = await StartAsync();
        await app.ApplyAsync(Enumerable.Range(1, 30).Select(static number => new Count("tea", number)));
        await app.PersistAsync("diary", "text", snapshotLength: 2_000_000);
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=history&table=Stock&key=tea");

        await browser.AwaitTextAsync("#items tr:last-child", "5 -> 6");
        await browser.GoToAsync("data.html?group=entities&view=snapshots&id=diary");
        await browser.AwaitTextAsync("#items", "Not shown, because it is too large");
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Filter_that_was_not_submitted_is_discarded_when_a_link_loads_the_list()
    {
        await using var app = await StartAsync();
        await app.ApplyAsync(Enumerable.Range(10, 29).Select(static number => new Plan($"renew/{number}")));
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=timers&prefix=renew");

        await browser.TypeAsync("[name=prefix]", "renew/17");
        await browser.ClickAsync("Next page");
        await browser.AwaitCountAsync("#items tr", 4);

        Assert.Equal("renew", await browser.EvaluateAsync<string>("document.querySelector('[name=prefix]').value"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Links_keep_the_group_and_connect_events_with_snapshots()
    {
        await using var app = await StartAsync();
        await app.PersistAsync(Markup, "dear diary");
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "?group=entities&from=mail");

        await Task.WhenAll(browser.Page.WaitForNavigationAsync(), browser.ClickAsync("Data"));
        await browser.ClickAsync(Markup, "#items");
        await browser.AwaitTextAsync("#title", $"Events of {Markup}");
        await browser.AwaitTextAsync("#items", "dear diary");
        await browser.CheckLayoutAsync("events");
        await browser.ClickAsync("Snapshots", "#related");
        await browser.AwaitTextAsync("#title", $"Snapshots of {Markup}");
        await browser.AwaitTextAsync("#items", "dear diary");
        await browser.ClickAsync("Events", "#related");
        await browser.AwaitTextAsync("#title", $"Events of {Markup}");
        await Task.WhenAll(browser.Page.WaitForNavigationAsync(), browser.ClickAsync("Servers"));
        await browser.AwaitCountAsync("#members tr", 1);
        Assert.Equal("entities", await browser.TextAsync("h1"));

        await browser.GoToAsync("data.html?group=entities&view=constructor&prefix=a");
        await browser.AwaitTextAsync("#items", Markup);
        await browser.GoToAsync("data.html?group=none");
        await browser.AwaitTextAsync("body", "no group named none");
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Each_dictionary_is_listed_and_searched_by_itself()
    {
        await using var app = await StartAsync();
        var flags = app.Services.GetRequiredService<IReplicatedDictionary<string, string>>();
        await flags.SetAsync(Markup, "on");
        await flags.SetAsync("plain", "off");
        await app.Services.GetRequiredService<IReplicatedDictionary<string, int>>().SetAsync("ann", 7);
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html");

        await Task.WhenAll(browser.Page.WaitForNavigationAsync(), browser.ClickAsync("collections", "#groups"));
        await browser.AwaitTextAsync("#items", "limits/ann");
        await browser.ClickAsync("flags", "#views");
        await browser.AwaitCountAsync("#items tr", 2);
        Assert.Equal([Markup, "plain"], await browser.TextsAsync("[data-name=Key]"));
        await browser.CheckLayoutAsync("dictionary");
        await browser.TypeAsync("[name=prefix]", Markup[..^3]);
        await browser.ClickAsync("Find");
        await browser.AwaitCountAsync("#items tr", 1);
        Assert.Equal("on", await browser.TextAsync("[data-name=Value]"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Locks_are_listed_with_their_holders_and_waiters()
    {
        await using var app = await StartAsync();
        var locks = app.Services.GetRequiredService<CoordinationClient>();
        await using var held = await locks.AcquireAsync(Markup, TimeSpan.FromMinutes(1));
        using var http = new HttpClient();
        foreach (var number in Enumerable.Range(10, 30))
        {
            using var acquired = await http.PostAsync(new Uri(app.Root, $"locks/job/{number}?owner=ann&ttl-ms=600000"), null);
            acquired.EnsureSuccessStatusCode();
        }

        using var stopWaiting = new CancellationTokenSource();
        var waiter = locks.AcquireAsync("job/17", TimeSpan.FromMinutes(10), cancellationToken: stopWaiting.Token);
        var owner = await Poll.ReadUntilAsync(
            async () => JsonNode.Parse(await http.GetStringAsync(new Uri(app.Root, "locks/job/17")))!["waiting"]!.AsArray(),
            static waiting => waiting.Count == 1);
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?group=locks");

        Assert.Contains($"fencing token {held!.Token}", await browser.AwaitTextAsync("#items tr:first-child", Markup), Ordinal);
        await browser.CheckLayoutAsync("locks");
        await browser.ClickAsync("Next page");
        await browser.AwaitTextAsync("#items tr:first-child", "job/34");
        await browser.TypeAsync("[name=prefix]", "job/17");
        await browser.ClickAsync("Find");
        await browser.AwaitCountAsync("#items tr", 1);
        Assert.Equal("ann", await browser.TextAsync("[data-name=Holders] code"));
        Assert.Equal((string?)owner[0], await browser.TextAsync("[data-name=Waiters] code"));
        browser.AssertNoErrors();
        await stopWaiting.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await waiter);
    }

    [BrowserFact]
    public async Task List_that_cannot_be_refreshed_looks_old_and_recovers_by_itself()
    {
        await using var app = await StartAsync();
        await app.ApplyAsync(new Plan("audit"));
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=timers");
        await browser.AwaitTextAsync("#items", "audit");

        app.Intercepts["timers"] = static (context, _) => Task.Delay(Timeout.Infinite, context.RequestAborted);
        await browser.ClickAsync("Refresh");
        await browser.AwaitTextAsync("#age", "Refreshing");
        Assert.Contains("did not respond within", await browser.AwaitTextAsync("#list-status", "Out of date since"), Ordinal);
        Assert.Single(await browser.TextsAsync(".stale #items"));
        Assert.Empty(await browser.TextsAsync("#actions button:enabled"));

        app.Intercepts.Clear();
        await browser.AwaitCountAsync("#actions button:enabled", 5);
        Assert.Empty(await browser.TextsAsync(".stale"));
        browser.AssertNoErrors();
    }
}
