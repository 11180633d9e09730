using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Backups.Stores;
using Raft.Collections;
using Raft.Hosting;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AspNetCore;

/// <summary>Tests operator commands and health checks on three application servers behind a round-robin proxy.</summary>
public sealed class LoadBalancedGroupTests(LoadBalancedGroupTests.Deployment deployment)
    : IClassFixture<LoadBalancedGroupTests.Deployment>, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly TemporaryDirectory _directory = new();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Backup_through_the_proxy_contains_every_acknowledged_write()
    {
        var client = new RaftClient(deployment[0].GetRequiredKeyedService<RaftClient>("collections").Actor, Timeout);
        var days = new ReplicatedDictionary<string, string>(client, "days");
        foreach (var day in new[] { "monday", "tuesday", "wednesday" })
        {
            await days.SetAsync("today", day);

            var (code, _, error) = await RunAsync(
                "collections", "backup", "create", _directory[day], "--group", "collections", "--group", "notes");

            Assert.Equal((0, string.Empty), (code, error));
            await using var file = File.OpenRead(_directory[day]);
            using var decoded = new StreamReader(ObjectCodec.Unencrypted.DecodeBackup(file));
            Assert.Contains(day, await decoded.ReadToEndAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Restore_at_the_url_of_one_group_restores_only_that_group()
    {
        var client = new RaftClient(deployment[0].GetRequiredKeyedService<RaftClient>("collections").Actor, Timeout);
        var days = new ReplicatedDictionary<string, string>(client, "days");
        await days.SetAsync("holiday", "friday");
        var backup = await RunAsync("counter", "backup", "create", _directory["all"]);
        await days.SetAsync("holiday", "never");

        var restore = await RunAsync("collections", "backup", "restore", _directory["all"], "--yes");

        Assert.Equal((0, string.Empty, 0, string.Empty), (backup.Code, backup.Error, restore.Code, restore.Error));
        Assert.Contains("  notes: ", backup.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("  notes: ", restore.Output, StringComparison.Ordinal);
        Assert.Equal("friday", (await days.GetAsync("holiday"))!.Value);
    }

    [Fact]
    public async Task Diagnostic_bundle_through_a_proxy_fails_instead_of_mixing_data_of_several_servers()
    {
        var (code, _, error) = await RunAsync("collections", "debug", "bundle", _directory["bundle.zip"]);

        Assert.Equal(1, code);
        Assert.Contains("load balancer", error, StringComparison.Ordinal);
        Assert.False(File.Exists(_directory["bundle.zip"]));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Verify_succeeds_for_dictionaries_and_fails_for_a_state_without_a_canonical_snapshot()
    {
        var verified = await RunUntilSuccessAsync("collections", "replica", "verify");
        var (code, unverified, _) = await RunAsync("counter", "replica", "verify");

        Assert.Contains("the states of n0, n1, n2 were equal", verified, StringComparison.Ordinal);
        Assert.Equal(1, code);
        Assert.Contains("has no canonical snapshot", unverified, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Group_whose_replicas_all_differ_raises_an_alarm_and_is_repaired_from_the_chosen_source()
    {
        var notes = deployment[0].GetRequiredKeyedService<RaftClient>("notes");
        await RunUntilSuccessAsync("notes", "replica", "verify");
        await notes.ApplyAsync(new Note(Notebook.SignedKey), Timeout);

        var (code, output, _) = await RunAsync("notes", "replica", "verify");

        Assert.Equal(1, code);
        Assert.Contains("notes: the states of n0, n1, n2 differed", output, StringComparison.Ordinal);
        await deployment.AwaitAsync(0, "notes", "dashboard", static dashboard =>
            $"{dashboard["integrity"]?["problem"]}".Contains("raftctl replica verify --source", StringComparison.Ordinal));
        await RunUntilSuccessAsync("notes", "replica", "verify", "--source", "n1");
        await RunUntilSuccessAsync("notes", "replica", "verify");
        Assert.Equal("n1", Assert.Single(((Notes)(await notes.ReadAsync(new ReadNotes(), timeout: Timeout)).Result!).Keys));
        await deployment.AwaitAsync(0, "notes", "health", static health => (string?)health["integrity"] == "ok");
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Group_without_a_leader_can_be_backed_up_as_stale()
    {
        await deployment.AwaitAsync(0, "notes", "health", static health => (string?)health["replication"] == "ok");
        await Task.WhenAll(deployment.StopAsync(1), deployment.StopAsync(2));
        try
        {
            await deployment.AwaitAsync(0, "notes", "status", static status => status["leader"] is null);

            var (code, output, error) = await HostCommands.RunAsync(
                "backup", "create", _directory["stale"], "--stale", "--group", "notes", "--url", deployment.UrlOf(0, "notes"));

            Assert.Equal((0, string.Empty), (code, error));
            Assert.Contains("may lack acknowledged writes", output, StringComparison.Ordinal);
        }
        finally
        {
            await Task.WhenAll(deployment.StartAsync(1), deployment.StartAsync(2));
            await deployment.AwaitReadyAsync();
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Server_that_was_removed_while_down_reports_that_it_is_not_a_member()
    {
        await deployment.StopAsync(2);
        await Poll.ReadUntilAsync(
            () => HostCommands.RunAsync(["member", "remove", "n2", "--url", deployment.UrlOf(0, "counter")]),
            static run => run.Code == 0 || run.Error.Contains("n2 is not a member", StringComparison.Ordinal));

        // Only the leader that removed a server tries to notify it. A leadership transfer would not prevent that, because the
        // notification may still wait in its transport.
        await Task.WhenAll(deployment.StopAsync(0), deployment.StopAsync(1));
        await Task.WhenAll(deployment.StartAsync(0), deployment.StartAsync(1), deployment.StartAsync(2));
        await deployment.AwaitReadyAsync();

        var status = await deployment.AwaitAsync(2, "counter", "status", static status => (bool?)status["isMember"] == false);
        Assert.Equal(3, status["servers"]!.AsArray().Count);
        await deployment.AwaitAsync(2, "counter", "health/ready", static ready =>
            $"{ready["reason"]}".Contains("was removed", StringComparison.Ordinal));
        await deployment.AwaitAsync(2, "counter", "dashboard", static dashboard => (bool?)dashboard["wasRemoved"] == true);
    }

    public void Dispose() => _directory.Dispose();

    private Task<(int Code, string Output, string Error)> RunAsync(string group, params string[] arguments) =>
        HostCommands.RunAsync([.. arguments, "--url", $"{deployment.ProxyUrl}/raft/groups/{group}"]);

    /// <summary>Repeats a command, which fails while a server that another test has restarted is catching up.</summary>
    private async Task<string> RunUntilSuccessAsync(string group, params string[] arguments)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        while (true)
        {
            var (code, output, error) = await RunAsync(group, arguments);
            if (code == 0)
            {
                return output;
            }

            Assert.False(timeout.IsCancellationRequested, output + error);
            await Task.Delay(500);
        }
    }

    /// <summary>Runs the servers n0 to n2 and the proxy in this process.</summary>
    public sealed class Deployment : IAsyncLifetime, IDisposable
    {
        private readonly TemporaryDirectory _directory = new();
        private readonly int[] _ports = HostGroup.FreePorts(3);
        private readonly WebApplication[] _servers = new WebApplication[3];
        private readonly WebApplication _proxy = CreateBuilder().Build();
        private readonly HttpClient _http = new();
        private int _requests;

        public string ProxyUrl => _proxy.Urls.Single();

        public IServiceProvider this[int server] => _servers[server].Services;

        public string UrlOf(int server, string group) => $"{_servers[server].Urls.Single()}/raft/groups/{group}";

        public Task StartAsync(int server) => Task.Run(() =>
        {
            var builder = CreateBuilder();
            builder.Configuration["Raft:AutoInit"] = "true";
            builder.Configuration.AddConfiguration(RaftConfigurationTests.Of(
                $"ServerId=n{server}",
                $"Servers={string.Join(',', _ports.Select(static (port, id) => $"n{id}@127.0.0.1:{port}"))}",
                $"Storage:Directory={_directory.Path}",
                "Hocon=akka.loglevel = OFF"));
            builder.Services.AddRouting().AddRaft(raft => raft
                .AddGroup("notes", () => new Notebook { Signature = $"n{server}" }, Notebook.Types)
                .AddGroup("counter", static () => new BinaryCounter())
                .AddDictionary<string, string>("days"));
            builder.Services.AddAuthorizationBuilder()
                .AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
            var application = _servers[server] = builder.Build();
            application.MapRaft(operate: "all");
            return application.StartAsync();
        });

        public async Task StopAsync(int server)
        {
            await using var application = _servers[server];
            await application.StopAsync();
        }

        /// <summary>Polls an endpoint until its response satisfies a condition.</summary>
        public async Task<JsonNode> AwaitAsync(int server, string group, string path, Func<JsonNode, bool> condition)
        {
            using var timeout = new CancellationTokenSource(Timeout);
            while (true)
            {
                using var response = await _http.GetAsync($"{UrlOf(server, group)}/{path}");
                var body = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
                if (condition(body))
                {
                    return body;
                }

                Assert.False(timeout.IsCancellationRequested, body.ToJsonString());
                await Task.Delay(100);
            }
        }

        public Task AwaitReadyAsync() => Task.WhenAll(
            from server in Enumerable.Range(0, _servers.Length)
            from name in new[] { "notes", "collections" }
            select AwaitAsync(server, name, "health/ready", static ready => (bool?)ready["ready"] == true));

        public async Task InitializeAsync()
        {
            _proxy.Run(ForwardAsync);
            await Task.WhenAll(Enumerable.Range(0, _servers.Length).Select(StartAsync).Append(_proxy.StartAsync()));
            await AwaitReadyAsync();

            // The test that removes n2 requires that n2 has already received the configuration of the "counter" group.
            await AwaitAsync(2, "counter", "health/ready", static ready => (bool?)ready["ready"] == true);
        }

        public async Task DisposeAsync()
        {
            await _proxy.DisposeAsync();
            await Task.WhenAll(Enumerable.Range(0, _servers.Length).Select(StopAsync));
        }

        public void Dispose()
        {
            _http.Dispose();
            _directory.Dispose();
        }

        private static WebApplicationBuilder CreateBuilder()
        {
            var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
            builder.Configuration["Raft:AutoInit"] = "true";
            builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
            return builder;
        }

        private async Task ForwardAsync(HttpContext context)
        {
            var server = _servers[Interlocked.Increment(ref _requests) % _servers.Length];
            var url = server.Urls.Single() + context.Request.Path + context.Request.QueryString;
            using var request = new HttpRequestMessage(new HttpMethod(context.Request.Method), url);
            request.Content = HttpMethods.IsPost(request.Method.Method) ? new StreamContent(context.Request.Body) : null;
            using var response = await _http.SendAsync(request);
            context.Response.StatusCode = (int)response.StatusCode;
            context.Response.ContentType = response.Content.Headers.ContentType?.ToString();
            foreach (var (name, values) in response.Headers.Where(static header => header.Key.StartsWith('X')))
            {
                context.Response.Headers[name] = values.ToArray();
            }

            await response.Content.CopyToAsync(context.Response.Body);
        }
    }
}
