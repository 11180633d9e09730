using Microsoft.AspNetCore.Http;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Processes.DashboardApplication;

namespace Raft.Tests.Processes;

/// <summary>Tests that the dashboard's actions do what they say, and report what happened.</summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DashboardActionTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    [BrowserFact]
    public async Task Drop_uses_a_filter_that_was_typed_but_not_submitted()
    {
        await using var app = await StartAsync();
        await app.ApplyAsync(Enumerable.Range(10, 29).Select(static number => new Plan($"renew/é {number}+")));
        await app.ApplyAsync(new Mail("ann"), new Mail("bob"), new Mail("bob"));
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=timers");

        await browser.TypeAsync("[name=prefix]", "renew/é 17+");
        await browser.ClickAsync("Drop all that match");
        await browser.AwaitCountAsync("dialog", 1);
        var rows = await browser.TextsAsync("#items tr");
        await browser.CheckLayoutAsync("drop");
        Assert.StartsWith("Drop 1 timer of shop? Start of the name: \"renew/é 17+\".", await browser.ConfirmAsync(), Ordinal);
        Assert.Single(rows);
        await browser.AwaitTextAsync("#result .done", "Dropped 1 of 1 timer.");
        var timers = await app.ListAsync("timers");
        Assert.Equal(28, timers.Length);
        Assert.DoesNotContain("renew/é 17+", timers);

        await browser.ClickAsync("Outbox");
        await browser.TypeAsync("[name=ordering-key]", "bob");
        await browser.ClickAsync("Drop all that match");
        Assert.StartsWith("Drop 2 messages of shop? Ordering key: \"bob\".", await browser.ConfirmAsync(), Ordinal);
        await browser.AwaitTextAsync("#result .done", "Dropped 2 of 2 messages.");
        Assert.Single(await app.ListAsync("outbox"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Drop_covers_all_pages_but_spares_a_timer_that_was_added_after_the_count()
    {
        await using var app = await StartAsync();
        await Task.WhenAll(Enumerable.Range(0, 1100).Chunk(50)
            .Select(numbers => app.ApplyAsync(numbers.Select(static number => new Plan($"renew/{number}")))));
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=timers&prefix=renew/17");

        // The filter on the screen is empty, whatever the URL says.
        await browser.TypeAsync("[name=prefix]", "x");
        await browser.Page.Keyboard.PressAsync("Backspace");
        await browser.ClickAsync("Drop all that match");
        await browser.AwaitTextAsync("dialog", "Drop 1,100 timers of shop? There is no filter");
        await app.ApplyAsync(new Plan("renew/5 later"));
        await browser.ConfirmAsync();

        await browser.AwaitTextAsync("#result .done", "Dropped 1,100 of 1,100 timers.");
        Assert.Equal(["renew/5 later"], await app.ListAsync("timers"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Retry_continues_after_a_message_that_is_gone_and_names_it()
    {
        await using var app = await StartAsync();
        await app.ApplyAsync(new Mail("ann"), new Mail("bob"), new Mail("cy"));
        var parked = await Poll.ReadUntilAsync(() => app.ListAsync("outbox?parked=true"), static ids => ids.Length == 3);
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=outbox&parked=true");
        foreach (var id in parked)
        {
            await browser.TabToAsync($"[aria-label='Select {id}']");
            await browser.Page.Keyboard.PressAsync("Space");
        }

        using var http = new HttpClient();
        (await http.DeleteAsync(new Uri(app.Root, $"outbox/{parked[1]}"))).EnsureSuccessStatusCode();
        Assert.Contains("Queued", await browser.TextsAsync("th"));
        await browser.CheckLayoutAsync("outbox");
        Assert.True(await browser.EvaluateAsync<bool>(
            "[...document.querySelectorAll('#items time, #items small code')].every(one => one.getClientRects().length == 1)"));
        app.FixMail();
        await browser.TabToAsync("#actions button:enabled");
        await browser.Page.Keyboard.PressAsync("Enter");

        Assert.Contains(parked[1], await browser.AwaitTextAsync("#result .incomplete", "Retried 2 of 3 messages."), Ordinal);
        await Poll.UntilAsync(() => app.Delivered.Count == 2);
        Assert.Equal(["ann", "cy"], app.Delivered.Order());
        Assert.Equal("Retry selected", await browser.TextAsync(":focus"));
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Change_is_pending_until_its_response_and_of_unknown_outcome_if_a_proxy_loses_that()
    {
        await using var app = await StartAsync();
        await app.ApplyAsync(new Plan("audit"));
        var release = new TaskCompletionSource();
        app.Intercepts["pause"] = async (context, _) =>
        {
            await release.Task.WaitAsync(context.RequestAborted);
            await Results.Text("<h1>Bad Gateway</h1>", "text/html", statusCode: 502).ExecuteAsync(context);
        };
        await using var browser = await DashboardBrowser.OpenAsync(app.Root, "data.html?view=timers");

        await browser.ClickAsync("Pause the timers");
        await browser.ConfirmAsync();
        await browser.AwaitTextAsync("#result .pending", "Pausing");
        Assert.Empty(await browser.TextsAsync("#actions button:not([aria-disabled])"));
        release.SetResult();
        Assert.Contains("status 502", await browser.AwaitTextAsync("#result .unknown", "may have been applied"), Ordinal);

        // A count changes nothing, whatever became of it.
        app.Intercepts["drop"] = static (context, _) => Results.StatusCode(504).ExecuteAsync(context);
        await browser.ClickAsync("Drop all that match");
        await browser.AwaitTextAsync("#result .failed", "nothing was changed");
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Error_of_a_new_member_is_shown_by_its_form_until_the_next_action()
    {
        await using var app = await StartAsync();
        await using var browser = await DashboardBrowser.OpenAsync(app.Root);
        await browser.Page.SetViewportAsync(DashboardBrowser.Phone);

        await browser.TypeAsync("#new-id", "n2");
        await browser.TypeAsync("#new-address", "127.0.0.010:4053");
        await browser.AwaitTextAsync("#verdict", "healthy");
        await browser.Page.EvaluateExpressionAsync("document.querySelector('#add').scrollIntoView({ block: 'end' })");
        await browser.Page.Keyboard.PressAsync("Enter");
        await browser.ConfirmAsync();
        await browser.AwaitTextAsync("#add .failed", "127.0.0.010");
        await browser.AwaitAsync(
            "(box => box.top >= 0 && box.bottom < innerHeight + 1)"
            + "(document.querySelector('#add .failed').getBoundingClientRect())");
        await browser.CheckLayoutAsync("add-member");

        await browser.ClickAsync("Take a snapshot");
        await browser.AwaitTextAsync("dialog", "Take a snapshot of shop on n1?");
        Assert.Empty(await browser.TextsAsync(".notice.failed"));
        await browser.ConfirmAsync();
        await browser.AwaitTextAsync(".notice.done", "The snapshot covers");
        await browser.ClickAsync("Dismiss");
        await browser.AwaitCountAsync(".notice.done", 0);
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Page_over_plain_HTTP_beyond_loopback_neither_takes_nor_sends_a_token()
    {
        await using var app = await StartAsync(needsToken: true);
        await using var browser = await DashboardBrowser.OpenAsync(
            new UriBuilder(app.Root) { Host = DashboardBrowser.RemoteName }.Uri);
        await browser.EvaluateAsync<object>($"sessionStorage.setItem('token', '{OperatorToken}')");
        foreach (var path in new[] { "data.html", string.Empty })
        {
            await browser.GoToAsync(path);

            await browser.AwaitTextAsync("#login", "clear text");
            await browser.AwaitTextAsync("#login", "authentication required");
            Assert.Empty(await browser.TextsAsync("#token"));
        }

        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Mistyped_token_leaves_the_previous_one_in_use()
    {
        await using var app = await StartAsync(needsToken: true);
        await using var browser = await DashboardBrowser.OpenAsync(app.Root);
        await browser.SignInAsync(ReaderToken);
        await browser.AwaitTextAsync("#login", "You may only read");

        await browser.SignInAsync(OperatorToken[1..]);

        await browser.AwaitTextAsync("#login", "did not accept the token");
        await browser.AwaitTextAsync("#verdict", "healthy");
        await browser.Page.ReloadAsync();
        await browser.AwaitTextAsync("#login", "You may only read");
        browser.AssertNoErrors();
    }

    [BrowserFact]
    public async Task Sign_in_gives_the_reason_for_each_unusable_token_and_the_form_again()
    {
        await using var app = await StartAsync(needsToken: true);
        await using var browser = await DashboardBrowser.OpenAsync(app.Root);
        foreach (var (path, content, readerReason) in new[]
        {
            (string.Empty, "Take a snapshot", "You may only read"),
            ("data.html", "Notes", "did not accept the token for this page"),
        })
        {
            await browser.GoToAsync(path);
            await browser.AwaitTextAsync("#login", "authentication required");
            await browser.SignInAsync("a-wrong-token");
            await browser.AwaitTextAsync("#login", "did not accept the token");
            await browser.SignInAsync($"“{OperatorToken}”");
            await browser.AwaitTextAsync("#login", "cannot contain the character “");
            await browser.SignInAsync(ReaderToken);
            await browser.AwaitTextAsync("#login", readerReason);
            Assert.DoesNotContain(content, await browser.TextAsync("body"), Ordinal);
            await browser.CheckLayoutAsync($"sign-in-{content[..4]}");

            await browser.SignInAsync($" {OperatorToken} ");
            await browser.AwaitTextAsync("main", content);
            await browser.AwaitCountAsync("#login", 0);
            await Task.WhenAll(browser.Page.WaitForNavigationAsync(), browser.ClickAsync("Sign out"));
            await browser.AwaitTextAsync("#login", "authentication required");
            Assert.Empty(await browser.TextsAsync("main"));
        }

        browser.AssertNoErrors();
    }
}
