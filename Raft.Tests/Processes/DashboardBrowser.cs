using System.Collections.Concurrent;
using PuppeteerSharp;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Uses the dashboard in Chromium, with a real mouse and keyboard. Every wait is for a condition.</summary>
internal sealed class DashboardBrowser : IAsyncDisposable
{
    /// <summary>A name of this machine that the browser does not take for loopback.</summary>
    public const string RemoteName = "dashboard.test";

    public static readonly ViewPortOptions Desktop = new() { Width = 1200, Height = 1180 };
    public static readonly ViewPortOptions Phone = new() { Width = 390, Height = 844, DeviceScaleFactor = 2 };

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<string> _errors = new();
    private readonly IBrowser _browser;
    private readonly string _root;

    private DashboardBrowser(IBrowser browser, IPage page, string root)
    {
        _browser = browser;
        _root = root;
        Page = page;
        page.PageError += (_, failed) => _errors.Enqueue(failed.Message);
        page.Console += (_, logged) => Record(logged.Message.Text, isExpected: IsFailedRequest(logged.Message.Text));
        page.Request += (_, sent) => Record(
            $"unexpected request to {sent.Request.Url}",
            isExpected: sent.Request.Url == "data:," || sent.Request.Url.StartsWith(root.TrimEnd('/'), StringComparison.Ordinal));

        // The page shows these itself.
        static bool IsFailedRequest(string text) => text.StartsWith("Failed to load resource", StringComparison.Ordinal);
    }

    public IPage Page { get; }

    /// <summary>Opens a path below the dashboard's root URL, which ends with a slash.</summary>
    public static async Task<DashboardBrowser> OpenAsync(Uri root, string path = "")
    {
        var browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = BrowserFactAttribute.Browser,
            Args =
            [
                "--no-sandbox", "--disable-gpu", "--no-proxy-server", $"--host-resolver-rules=\"MAP {RemoteName} 127.0.0.1\"",
            ],
            DefaultViewport = Desktop,
            Timeout = (int)Timeout.TotalMilliseconds,
        });
        var dashboard = new DashboardBrowser(browser, await browser.NewPageAsync(), root.ToString());
        await dashboard.GoToAsync(path);
        return dashboard;
    }

    public Task GoToAsync(string path) => Page.GoToAsync(_root + path);

    public Task<T> EvaluateAsync<T>(string expression) => Page.EvaluateExpressionAsync<T>(expression);

    /// <summary>Returns the visible text of all elements that match a selector.</summary>
    public Task<string[]> TextsAsync(string selector) => Page.EvaluateFunctionAsync<string[]>(
        "selector => [...document.querySelectorAll(selector)].filter(one => one.checkVisibility()).map(one => one.innerText)",
        selector);

    public async Task<string> TextAsync(string selector) => string.Join('\n', await TextsAsync(selector));

    /// <summary>Waits until the visible text of a selector contains a text, and returns all of it.</summary>
    public Task<string> AwaitTextAsync(string selector, string text) => Poll.ReadUntilAsync(
        () => TextAsync(selector), shown => shown.Contains(text, StringComparison.Ordinal), Timeout, $"{selector} has '{text}'");

    public Task AwaitCountAsync(string selector, int count) => Poll.ReadUntilAsync(
        async () => (await TextsAsync(selector)).Length, shown => shown == count, Timeout, $"{count} of {selector}");

    public Task AwaitAsync(string condition) =>
        Poll.UntilAsync(() => EvaluateAsync<bool>($"Boolean({condition})"), Timeout, condition);

    /// <summary>Waits for a usable button or link whose text begins with a text.</summary>
    public async Task<IElementHandle> FindAsync(string text, string scope = "body") =>
        (IElementHandle)await Page.WaitForFunctionAsync(
            """
            (text, scope) => [...document.querySelectorAll(`${scope} :is(a, summary, button:enabled:not([aria-disabled]))`)]
              .find(one => one.checkVisibility() && one.textContent.startsWith(text))
            """,
            new WaitForFunctionOptions { Timeout = (int)Timeout.TotalMilliseconds, PollingInterval = 50 },
            text,
            scope);

    public async Task ClickAsync(string text, string scope = "body") => await (await FindAsync(text, scope)).ClickAsync();

    public async Task TypeAsync(string selector, string text)
    {
        await AwaitCountAsync(selector, 1);
        await Page.FocusAsync(selector);
        await Page.EvaluateExpressionAsync("document.activeElement.select()");
        await Page.Keyboard.SendCharacterAsync(text);
    }

    /// <summary>Presses Tab until the focus is on an element that matches a selector.</summary>
    public async Task TabToAsync(string selector)
    {
        await AwaitAsync($"document.querySelector(`{selector}`)");
        for (var presses = 0; !await EvaluateAsync<bool>($"document.activeElement.matches(`{selector}`)"); presses++)
        {
            Assert.True(presses < 100, $"Tab does not reach {selector}");
            await Page.Keyboard.PressAsync("Tab");
        }
    }

    /// <summary>Confirms the dialog, and returns its question.</summary>
    public async Task<string> ConfirmAsync()
    {
        var question = await AwaitTextAsync("#confirmation-text", "?");
        await Page.ClickAsync("#yes");
        return question;
    }

    public async Task SignInAsync(string token)
    {
        await TypeAsync("#token", token);
        await ClickAsync("Sign in");
    }

    /// <summary>
    /// Checks that the page fits a desktop and a phone. If <c>RAFT_TEST_PICTURES</c> names a directory, this also saves
    /// screenshots of both, light and dark.
    /// </summary>
    public async Task CheckLayoutAsync(string name)
    {
        var original = Page.Viewport!;
        foreach (var (viewport, device) in new[] { (Phone, "-phone"), (Desktop, string.Empty) })
        {
            await Page.SetViewportAsync(viewport);
            foreach (var scheme in (string[])["dark", "light"])
            {
                await Page.EmulateMediaFeaturesAsync([new() { MediaFeature = MediaFeature.PrefersColorScheme, Value = scheme }]);
                if (Environment.GetEnvironmentVariable("RAFT_TEST_PICTURES") is { Length: > 0 } directory)
                {
                    await Page.ScreenshotAsync(Path.Combine(directory, $"{name}{device}-{scheme}.png"));
                }
            }

            Assert.True(
                await EvaluateAsync<bool>(
                    "[document.documentElement, ...document.querySelectorAll('.scroll')]"
                    + ".every(one => one.scrollWidth <= one.clientWidth)"),
                $"{name} is wider than {viewport.Width} px");
        }

        await Page.SetViewportAsync(original);
    }

    /// <summary>Checks that no script has failed, violated the content security policy or contacted another server.</summary>
    public void AssertNoErrors() => Assert.Empty(_errors);

    public ValueTask DisposeAsync() => _browser.DisposeAsync();

    private void Record(string error, bool isExpected)
    {
        if (!isExpected)
        {
            _errors.Enqueue(error);
        }
    }
}
