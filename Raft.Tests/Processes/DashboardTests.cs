using System.Diagnostics;
using System.Globalization;
using PuppeteerSharp;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Marks a test that needs Chromium. Without it the test is skipped, or fails if CI=true.</summary>
public sealed class BrowserFactAttribute : FactAttribute
{
    internal const string Browser = "/usr/bin/chromium";

    public BrowserFactAttribute() =>
        Skip = BuildServer.IsDetected || File.Exists(Browser) ? null : $"requires {Browser} (apt-get install chromium)";
}

/// <summary>Tests the dashboard of three real hosts in a real browser.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class DashboardTests(ITestOutputHelper output)
{
    private static readonly WaitForFunctionOptions WaitOptions = new() { Timeout = 60_000, PollingInterval = 50 };

    private static readonly ViewPortOptions Desktop = new() { Width = 1200, Height = 1090 };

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

        await using var browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = BrowserFactAttribute.Browser,
            Headless = true,
            Args = ["--no-sandbox", "--disable-gpu"],
            DefaultViewport = Desktop,
        });
        await using var page = await browser.NewPageAsync();
        var errors = new List<string>();
        page.Console += (_, logged) => errors.Add(logged.Message.Text);
        page.PageError += (_, failed) => errors.Add(failed.Message);
        page.Request += (_, sent) =>
        {
            if (!sent.Request.Url.StartsWith(others[0].Options.Http.ToString(), StringComparison.Ordinal)
                && !sent.Request.Url.StartsWith("data:", StringComparison.Ordinal))
            {
                errors.Add($"unexpected request to {sent.Request.Url}");
            }
        };
        await page.GoToAsync(others[0].Options.Http.ToString());
        await page.WaitForFunctionAsync(
            "id => document.querySelectorAll('#members tr').length == 3 && document.querySelector('.leads')"
                + "?.parentElement.textContent.startsWith(id)",
            WaitOptions, leader.Id);

        await AwaitVerdictAsync(page, "healthy: 1 more server may fail");
        await WriteUntilChartsHaveLinesAsync(page, leader);
        await SaveScreenshotAsync(page, "light");
        var clock = Stopwatch.StartNew();
        leader.Kill();
        await page.WaitForFunctionAsync(
            "id => document.querySelector('.leads')?.parentElement.textContent.startsWith(id) === false",
            WaitOptions, leader.Id);
        group.Log($"the new leader was shown after {clock.ElapsedMilliseconds} ms");
        await AwaitVerdictAsync(page, $"degraded: no more servers may fail. In kv, {leader.Id} is unreachable");
        Assert.Single(await page.QuerySelectorAllAsync("#cluster .bad[data-name^=n]"));
        var killed = await page.EvaluateExpressionAsync<string>(
            "document.querySelector('#members .bad').parentElement.innerText");
        Assert.Matches(@"unreachable\s+unknown\s+before this term\s+Demote\s+Remove\s*$", killed);
        await SaveScreenshotAsync(page, "killed-leader");
        Assert.True(await page.EvaluateExpressionAsync<bool>("document.querySelector('#members').clientWidth > innerWidth / 2"));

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
        await page.WaitForFunctionAsync("() => document.querySelector('#members progress')?.value > 0", WaitOptions);
        var first = await page.EvaluateExpressionAsync<double>("document.querySelector('#members progress').value");
        await page.WaitForFunctionAsync(
            "first => !document.querySelector('#members progress') || document.querySelector('#members progress').value > first",
            WaitOptions, first);
        await page.WaitForFunctionAsync(
            "() => !document.querySelector('#members progress') && !document.querySelector('#members .bad')", WaitOptions);

        await AwaitVerdictAsync(page, "healthy");
        await page.EmulateMediaFeaturesAsync(
            [new MediaFeatureValue { MediaFeature = MediaFeature.PrefersColorScheme, Value = "dark" }]);
        await SaveScreenshotAsync(page, "dark");
        await page.SetViewportAsync(new ViewPortOptions { Width = 390, Height = 844, DeviceScaleFactor = 2 });
        Assert.True(await page.EvaluateExpressionAsync<bool>("document.documentElement.scrollWidth <= innerWidth"));
        await SaveScreenshotAsync(page, "phone");

        // The server that remains is the leader, whose last status outlives its quorum.
        await Poll.UntilAsync(async () =>
        {
            await others[0].Client.AdministerAsync(HttpMethod.Post, $"/leader?to={others[0].Id}");
            return await group.LeaderAsync() == others[0];
        });
        await page.WaitForFunctionAsync(
            "async id => (window.lastStatus = await (await send('GET', '/dashboard')).json()).leader === id",
            WaitOptions, others[0].Id);
        leader.Kill();
        others[1].Kill();
        await AwaitVerdictAsync(page, $"recover from {others[0].Id}");
        await page.WaitForFunctionAsync("() => !document.querySelector('#members button:enabled, #add :enabled')", WaitOptions);
        Assert.Empty(await page.QuerySelectorAllAsync(".leads"));
        await page.SetViewportAsync(Desktop);
        await SaveScreenshotAsync(page, "no-quorum");

        // Whether that status arrives after the survey depends on timing, so show it again.
        Assert.Equal(0, await page.EvaluateExpressionAsync<int>("show(lastStatus), document.querySelectorAll('.leads').length"));
        Assert.Empty(errors);
    }

    private static Task WriteUntilChartsHaveLinesAsync(IPage page, HostProcess leader) => Poll.UntilAsync(async () =>
    {
        await Task.WhenAll(Enumerable.Range(0, 20).Select(key => leader.Client.PutAsync($"small{key}", "value")));
        return await page.EvaluateExpressionAsync<bool>(
            "document.querySelector('#latencies .two')?.points.length > 3 && !!document.querySelector('.y-axis span')");
    });

    /// <summary>Saves a screenshot for the docs if <c>RAFT_TEST_PICTURES</c> names a directory.</summary>
    private static async Task SaveScreenshotAsync(IPage page, string name)
    {
        if (Environment.GetEnvironmentVariable("RAFT_TEST_PICTURES") is { Length: > 0 } directory)
        {
            await page.ScreenshotAsync(Path.Combine(directory, $"dashboard-{name}.png"));
        }
    }

    private static Task<IJSHandle> AwaitVerdictAsync(IPage page, string text) =>
        page.WaitForFunctionAsync("text => document.querySelector('#verdict').textContent.includes(text)", WaitOptions, text);
}
