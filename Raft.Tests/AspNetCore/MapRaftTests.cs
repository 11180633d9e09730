using System.Net;
using System.Security.Claims;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Akka.Hosting;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;
using Raft.Locks;
using Raft.Tests.Documentation;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AspNetCore;

/// <summary>Tests <c>MapRaft</c> in an application with cookie authentication.</summary>
public sealed class MapRaftTests(MapRaftTests.Shop shop) : IClassFixture<MapRaftTests.Shop>
{
    [Fact]
    public async Task Without_policies_only_health_probes_and_static_dashboard_files_are_accessible()
    {
        var routes = shop.App.Services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>()
            .Where(static route => route.RoutePattern.RawText!.StartsWith("/closed", StringComparison.Ordinal));
        var open = new List<string>();
        foreach (var route in routes)
        {
            var path = Regex.Replace(route.RoutePattern.RawText!, "{.*?}", "locks");
            var method = route.Metadata.GetRequiredMetadata<IHttpMethodMetadata>().HttpMethods[0];
            if ((await shop.SendAsync("operator", method, path)).Status != 403)
            {
                open.Add(path["/closed/".Length..]);
            }
        }

        const string Page = "src/Raft.AspNetCore/Dashboard/Page/";
        string[] expected =
        [
            "", "dashboard.css", "data.html", "groups/locks/health/live", "groups/locks/health/ready", "health/live",
            "health/ready",
            .. RepositoryFiles.All.Where(static file => file.StartsWith($"{Page}scripts/", StringComparison.Ordinal))
                .Select(static file => file[Page.Length..]),
        ];
        Assert.Equal(expected.Order(), open.Order());
    }

    // 400 means that the request was authorized. The requests are deliberately invalid, so they change nothing.
    [Theory]
    [InlineData("GET", "health/live", 200, 200, 200, 200, 200)]
    [InlineData("GET", "members?x", 401, 403, 400, 400, 400)]
    [InlineData("GET", "groups/none/status", 401, 403, 404, 404, 404)]
    [InlineData("POST", "locks/a?x", 401, 403, 403, 400, 400)]
    [InlineData("POST", "leader?x", 401, 403, 403, 403, 400)]
    [InlineData("POST", "backup?x", 401, 403, 403, 403, 400)]
    [InlineData("GET", "tables?x", 401, 403, 403, 403, 400)]
    [InlineData("GET", "tables/a/rows?x", 401, 403, 403, 403, 400)]
    [InlineData("GET", "tables/a/history?x", 401, 403, 403, 403, 400)]
    [InlineData("GET", "locks?x", 401, 403, 403, 403, 400)]
    [InlineData("GET", "timers?x", 401, 403, 403, 403, 400)]
    [InlineData("GET", "outbox?x", 401, 403, 403, 403, 400)]
    [InlineData("POST", "outbox/resume?x", 401, 403, 403, 403, 400)]
    [InlineData("GET", "settings", 401, 403, 403, 403, 200)]
    public async Task Each_policy_grants_its_own_role_and_all_lower_roles(string method, string path, params int[] expected)
    {
        string?[] users = [null, "customer", "reader", "writer", "operator"];
        var responses = await Task.WhenAll(users.Select(user => shop.SendAsync(user, method, $"/raft/{path}")));

        Assert.Equal(expected, responses.Select(static response => response.Status));
    }

    [Theory]
    [InlineData("Origin", "https://evil.example", 403)]
    [InlineData("Origin", "null", 403)]
    [InlineData("Sec-Fetch-Site", "same-site", 403)]
    [InlineData("Sec-Fetch-Site", "same-origin", 400)]
    public async Task Cross_site_request_with_an_operator_cookie_is_forbidden(string header, string value, int expected) =>
        Assert.Equal(expected, (await shop.SendAsync("operator", "POST", "/raft/leader?x", (header, value))).Status);

    [Fact]
    public async Task Readiness_probe_hides_state_machine_exceptions_from_unauthorized_users()
    {
        const string Probe = "/raft/groups/fragile/health/ready";
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        shop.App.Services.GetRequiredKeyedService<RaftClient>("fragile").Actor
            .Tell(new ClientRequest(new Apply("a secret"), TimeSpan.FromMinutes(1)), ActorRefs.NoSender);
        while (!(await shop.SendAsync("reader", "GET", Probe)).Text.Contains("a secret", StringComparison.Ordinal))
        {
            await Task.Delay(100, timeout.Token);
        }

        Assert.DoesNotContain("a secret", (await shop.SendAsync(null, "GET", Probe)).Text, StringComparison.Ordinal);
        Assert.DoesNotContain("a secret", (await shop.SendAsync("customer", "GET", Probe)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Dashboard_redirects_to_a_trailing_slash_and_sends_anonymous_users_to_the_login()
    {
        Assert.Equal((302, "./raft/?group=a"), await shop.SendAsync(null, "GET", "/base/raft?group=a"));
        Assert.Equal(
            (302, $"{shop.Url}/base/Account/Login?ReturnUrl=%2Fbase%2Fraft%2F"),
            await shop.SendAsync(null, "GET", "/base/raft/"));
        Assert.Equal(200, (await shop.SendAsync("reader", "GET", "/base/raft/")).Status);
    }

    [Fact]
    public async Task Status_lists_the_groups_of_all_features()
    {
        string[] groups = ["counter", "entities", "fragile", "locks", "orders"];
        var main = await shop.ReadAsync("/raft/status");

        Assert.Equal("counter", (string?)main["group"]);
        Assert.Equal(groups, main["groups"]!.AsArray().GetValues<string>().Order());
        foreach (var group in groups)
        {
            Assert.Equal(group, (string?)(await shop.ReadAsync($"/raft/groups/{group}/status"))["group"]);
            Assert.NotNull((await shop.ReadAsync($"/raft/groups/{group}/dashboard"))["disk"]);
        }
    }

    [Theory]
    [InlineData("a/b", "/base/raft/locks/a/b")]
    [InlineData("c/d", "/raft/groups/locks/locks/c%2Fd")]
    [InlineData("e%2Ff", "/RAFT/locks/e%252Ff")]
    [InlineData("locks//g/", "/raft/locks/locks//g/")]
    public async Task Lock_path_over_HTTP_refers_to_the_application_lock_of_the_same_name(string name, string path)
    {
        var locks = shop.App.Services.GetRequiredService<CoordinationClient>();
        await using var held = await locks.AcquireAsync(name, TimeSpan.FromMinutes(1));

        Assert.Equal(held!.Token, (long)Assert.Single((await shop.ReadAsync(path))["holders"]!.AsArray())!["token"]!);
    }

    [Fact]
    public async Task Locks_are_mutually_exclusive_between_HTTP_and_the_client()
    {
        var locks = shop.App.Services.GetRequiredService<CoordinationClient>();
        foreach (var name in new[] { "x/y", "invoices" })
        {
            await using var held = await locks.AcquireAsync(name, TimeSpan.FromMinutes(1));
            Assert.Equal(409, (await shop.SendAsync("writer", "POST", $"/raft/locks/{name}")).Status);
            Assert.Equal(200, (await shop.SendAsync("writer", "POST", $"/raft/locks/{name}-2?ttl-ms=60000")).Status);
            Assert.Null(await locks.AcquireAsync($"{name}-2"));
        }
    }

    [Fact]
    public async Task Lock_request_to_a_group_without_locks_returns_404() =>
        Assert.Equal(404, (await shop.SendAsync("operator", "POST", "/raft/groups/counter/locks/a")).Status);

    [Fact]
    public async Task Command_line_does_not_treat_a_login_page_as_success()
    {
        var (code, output, error) = await HostCommands.RunAsync("member", "demote", "n1", "--url", $"{shop.Url}/elsewhere");

        Assert.Equal((1, string.Empty), (code, output));
        Assert.Contains("not a follower's redirect", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Command_line_does_not_call_a_server_silent_that_responded_with_a_login_page()
    {
        var (_, _, error) = await HostCommands.RunAsync("status", "--url", $"{shop.Url}/elsewhere");

        Assert.Contains("not a follower's redirect", error, StringComparison.Ordinal);
        Assert.DoesNotContain("did not respond", error, StringComparison.Ordinal);
    }

    [Fact]
    public void MapRaft_throws_for_an_unknown_policy() => Assert.StartsWith(
        "MapRaft(operate: \"oprator\")",
        Assert.Throws<InvalidOperationException>(() => shop.App.MapRaft(operate: "oprator")).Message,
        StringComparison.Ordinal);

    private sealed class Fragile : IStateMachine
    {
        public object? Apply(in Command command) => throw new KeyNotFoundException($"{command.Value} is unknown");

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(string.Empty);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<string>(static _ => { });
    }

    /// <summary>The application under test. Each user has the role of the same name.</summary>
    public sealed class Shop : IAsyncLifetime, IDisposable
    {
        private readonly TemporaryDirectory _directory = new();

        public Shop()
        {
            var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
            builder.Configuration["Raft:AutoInit"] = "true";
            builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
            builder.Configuration.AddConfiguration(Settings("counter"));
            builder.Services.AddRouting().AddAkka("shop", static _ => { }).AddRaft(raft => raft
                .AddLocks()
                .AddGroup("counter", static () => new BinaryCounter())
                .AddGroup("fragile", static () => new Fragile())
                .AddGroup("orders", static () => new BinaryCounter())
                .AddPersistence());
            builder.Services.AddDataProtection().PersistKeysToFileSystem(new DirectoryInfo(_directory["keys"]));
            builder.Services.AddAuthentication().AddCookie();
            builder.Services.AddAuthorizationBuilder()
                .SetFallbackPolicy(new AuthorizationPolicyBuilder().RequireRole("customer").Build())
                .AddPolicy("reader", static policy => policy.RequireRole("reader"))
                .AddPolicy("writer", static policy => policy.RequireRole("writer").AddAuthenticationSchemes("Cookies"))
                .AddPolicy("operator", static policy => policy.RequireRole("operator"));

            App = builder.Build();
            App.UsePathBase("/base").UseRouting().UseAuthentication().UseAuthorization();
            App.MapRaft(read: "reader", write: "writer", operate: "operator");
            App.MapRaft("/closed").AllowAnonymous();
            App.MapGet("/Account/Login", static () => Results.Text("<form></form>", "text/html")).AllowAnonymous();
            App.MapGet("/login/{role}", static (string role) =>
                Results.SignIn(new(new ClaimsIdentity([new(ClaimTypes.Role, role)], "test")))).AllowAnonymous();

            IConfigurationRoot Settings(string group) => RaftConfigurationTests.Of(
                $"Group={group}", "ServerId=n1", $"Servers:n1=127.0.0.1:{HostGroup.FreePorts(1)[0]}",
                $"Storage:Directory={_directory.Path}", "Hocon=akka.loglevel = OFF");
        }

        public WebApplication App { get; }

        public string Url => App.Urls.Single();

        public async Task InitializeAsync()
        {
            await App.StartAsync();
            await ReadAsync("/raft/locks/any");
        }

        /// <summary>
        /// Sends a request and returns the status code with the redirect location or, if there is none, the body.
        /// </summary>
        public async Task<(int Status, string Text)> SendAsync(
            string? user, string method, string path, params (string Name, string Value)[] headers)
        {
            using var browser = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false });
            if (user is not null)
            {
                await browser.GetStringAsync($"{Url}/login/{user}");
            }

            using var request = new HttpRequestMessage(new HttpMethod(method), Url + path);
            Array.ForEach(headers, header => request.Headers.Add(header.Name, header.Value));
            using var response = await browser.SendAsync(request);
            return (
                (int)response.StatusCode,
                response.Headers.Location?.OriginalString ?? await response.Content.ReadAsStringAsync());
        }

        /// <summary>Sends a GET request, retrying on 503 and 504.</summary>
        public async Task<JsonNode> ReadAsync(string path)
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
            while (true)
            {
                var (status, text) = await SendAsync("reader", "GET", path);
                if (status is not (503 or 504) || timeout.IsCancellationRequested)
                {
                    Assert.True(status == 200, $"{path}: {status} {text}");
                    return JsonNode.Parse(text)!;
                }

                await Task.Delay(100);
            }
        }

        public async Task DisposeAsync()
        {
            await App.StopAsync();
            await App.DisposeAsync();
        }

        public void Dispose() => _directory.Dispose();
    }
}
