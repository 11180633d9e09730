using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using PuppeteerSharp;
using Raft.Tests.Documentation;

namespace Raft.Tests.Processes;

/// <summary>
/// Runs <c>raftctl</c> and a browser against three processes of samples/stock, as a read-only clerk and as an operator.
/// </summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class StockTests(ITestOutputHelper output) : IDisposable
{
    private const string Clerk = "clerk";
    private const string Operator = "operator";

    private static readonly WaitForFunctionOptions WaitOptions = new() { Timeout = 120_000, PollingInterval = 100 };

    private readonly byte[] _key = SHA256.HashData("the key of this test"u8);
    private readonly HttpClient _http = new();
    private readonly HostGroup _group = new(output, static options =>
        options with { ProgramDirectory = RepositoryFiles.OutputOf("Raft.Tests.Stock"), Assembly = "Raft.Tests.Stock.dll" });

    [BrowserFact]
    public async Task Clerk_can_only_read_and_operator_can_administer_through_raftctl_and_the_dashboard()
    {
        await using var collector = await OtlpCollector.StartAsync();
        await StartAsync(collector);
        await _group.EventuallyAsync(() =>
        {
            Assert.Single(_group.Hosts, static host => host.Output.Contains(" pieces", StringComparison.Ordinal));
            Assert.True(collector.HasMetric("raft.has_leader"));
            return Task.CompletedTask;
        });

        await GuessCodesAsync();
        await UseTheToolAsync();
        await UseTheDashboardAsync();
        await _group.EventuallyAsync(() =>
        {
            Assert.Contains(collector.Spans, static span => span.Name == "raft.apply");
            return Task.CompletedTask;
        });
    }

    public void Dispose()
    {
        _http.Dispose();
        _group.Dispose();
    }

    private async Task StartAsync(OtlpCollector collector)
    {
        const string Bearer = "Authentication__Schemes__Bearer__";
        foreach (var host in _group.Hosts)
        {
            host.SetEnvironment(collector.ConfigureExport(host.Options).Environment.SetItems(new Dictionary<string, string>
            {
                ["ASPNETCORE_CONTENTROOT"] = Path.Combine(RepositoryFiles.Root, "samples", "stock", "service"),
                ["ASPNETCORE_URLS"] = host.Options.Http.ToString(),
                ["OTEL_METRIC_EXPORT_INTERVAL"] = "2000",
                ["OTEL_RESOURCE_ATTRIBUTES"] = $"service.instance.id={host.Id}",
                ["Raft__ServerId"] = host.Id,
                ["Raft__Servers"] = string.Join(',', _group.Hosts.Select(member => $"{member.Id}@{_group.AddressOf(member)}")),
                [Bearer + "ValidIssuer"] = "test",
                [Bearer + "ValidAudiences__0"] = "stock",
                [Bearer + "SigningKeys__0__Issuer"] = "test",
                [Bearer + "SigningKeys__0__Value"] = Convert.ToBase64String(_key),
            }));
            host.Start();
        }

        await _group.EventuallyAsync(
            () => Task.WhenAll(_group.Hosts.Select(host => _http.GetStringAsync($"{host.Options.Http}health"))),
            TimeSpan.FromMinutes(2));
    }

    /// <summary>Each guess goes to the next process. A process that is still starting may count alone, so it retries.</summary>
    private async Task GuessCodesAsync() => await _group.EventuallyAsync(async () =>
    {
        var order = Guid.NewGuid();
        var statuses = new List<int>();
        foreach (var host in _group.Hosts.Concat(_group.Hosts))
        {
            using var response = await _http.PostAsync($"{host.Options.Http}orders/{order}/pickup?code=0", null);
            statuses.Add((int)response.StatusCode);
        }

        Assert.Equal([409, 409, 409, 429, 429, 429], statuses);
    });

    private async Task UseTheToolAsync()
    {
        await RunAsync(null, "raft", 1, "authentication required", "status");
        await RunAsync(Clerk, "raft/groups/locks", 0, "locks: n", "status");
        await RunAsync(Clerk, "raft", 1, "policy 'operators'", "member", "transfer");
        await RunAsync(Operator, "raft", 0, "\"leader\"", "member", "transfer", "--json");
        await RunAsync(Operator, "raft/groups/locks", 0, "raft.server-id", "debug", "settings");
        await RunAsync(Operator, "raft", 0, "inside", "lock", "run", "stocktaking", "--", "echo", "inside");

        var (file, bolts) = (_group.Path("stock.raftbackup"), $"{_group["n1"].Options.Http}items/bolt");
        await RunAsync(Operator, "raft", 0, "stock: ", "backup", "create", file);
        await _group.EventuallyAsync(async () =>
            (await _http.PostAsync($"{bolts}/deliveries?count=7", null)).EnsureSuccessStatusCode().Dispose());
        await RunAsync(Operator, "raft", 0, "restored", "backup", "restore", file, "--group", "stock", "--yes");
        await _group.EventuallyAsync(async () => Assert.Equal("0", await _http.GetStringAsync(bolts)));
    }

    private async Task UseTheDashboardAsync()
    {
        await using var browser = await Puppeteer.LaunchAsync(new LaunchOptions
        {
            ExecutablePath = BrowserFactAttribute.Browser,
            Args = ["--no-sandbox", "--disable-gpu"],
            Timeout = WaitOptions.Timeout!.Value,
        });
        await using var page = await browser.NewPageAsync();
        page.DefaultTimeout = WaitOptions.Timeout.Value;
        var (root, requestedUrls) = ($"{_group["n1"].Options.Http}raft", new ConcurrentQueue<string>());
        page.Request += (_, sent) => requestedUrls.Enqueue(sent.Request.Url);

        await LogInAsync(root, Clerk, "stock");
        Assert.False(await ShowsButtonsAsync());

        var locks = await page.EvaluateExpressionAsync<string>(
            "sessionStorage.clear(), document.querySelector('#groups [href$=locks]').href");
        await LogInAsync(locks, Operator, "locks");
        Assert.True(await ShowsButtonsAsync());

        // An election may interfere, so press the button again as an operator would.
        await page.WaitForFunctionAsync(
            """
            () => {
              const row = document.querySelector('#members tr:last-child');
              [...row.querySelectorAll('button')].find(button => button.textContent == 'Demote')?.click();
              document.querySelector('dialog[open] #yes')?.click();
              return row.textContent.includes('nonvoter');
            }
            """,
            new WaitForFunctionOptions { Timeout = WaitOptions.Timeout, PollingInterval = 1000 });
        await RunAsync(Clerk, "raft/groups/locks", 0, "nonvoter", "member", "list");
        Assert.All(requestedUrls.Except(["data:,"]), url => Assert.StartsWith(root, url, StringComparison.Ordinal));

        Task<bool> ShowsButtonsAsync() =>
            page.EvaluateExpressionAsync<bool>("!!document.querySelector('#members button')?.checkVisibility()");

        async Task LogInAsync(string url, string role, string group)
        {
            await page.GoToAsync(url);
            await page.WaitForFunctionAsync("() => document.querySelector('#login')?.checkVisibility()", WaitOptions);
            await page.EvaluateFunctionAsync(
                "token => { document.querySelector('#token').value = token; document.querySelector('#login button').click(); }",
                TokenOf(role));
            await page.WaitForFunctionAsync(
                "group => document.title.startsWith(group) && document.querySelectorAll('#members tr').length == 3",
                WaitOptions, group);
        }
    }

    /// <summary>
    /// Runs raftctl against a follower, which must forward changes to the leader. Retries if an election interferes.
    /// </summary>
    private async Task RunAsync(string? role, string path, int exitCode, string text, params string[] arguments) =>
        await _group.EventuallyAsync(
            async () =>
            {
                var ready = JsonNode.Parse(await _http.GetStringAsync($"{_group["n1"].Options.Http}{path}/health/ready"))!;
                var follower = _group.Hosts.First(host => host.Id != (string?)ready["leader"]);
                var tool = Path.Combine(RepositoryFiles.OutputOf("Raft.Tool"), "raftctl.dll");
                using var process = Spawner.Start(new ProcessStartInfo("dotnet", [tool, .. arguments])
                {
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                    Environment =
                    {
                        ["RAFT_URL"] = follower.Options.Http + path,
                        ["RAFT_HTTP_TOKEN"] = role is null ? string.Empty : TokenOf(role),
                    },
                });
                var printed = string.Concat(
                    await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()));
                await process.WaitForExitAsync();
                Assert.True(
                    process.ExitCode == exitCode && printed.Contains(text, StringComparison.Ordinal),
                    $"raftctl {string.Join(' ', arguments)}: {process.ExitCode}\n{printed}");
            },
            TimeSpan.FromMinutes(2));

    /// <summary>Creates a JSON Web Token, as <c>dotnet user-jwts</c> does.</summary>
    private string TokenOf(string role)
    {
        var expiry = DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds();
        var text = $"{Part(new { alg = "HS256" })}.{Part(new { iss = "test", aud = "stock", exp = expiry, role })}";
        return $"{text}.{Base64Url.EncodeToString(HMACSHA256.HashData(_key, Encoding.ASCII.GetBytes(text)))}";

        static string Part(object part) => Base64Url.EncodeToString(JsonSerializer.SerializeToUtf8Bytes(part));
    }
}
