using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Raft.Commands;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Commands;

/// <summary>Tests the command line against servers that are silent, that redirect, or that are not Raft's.</summary>
public sealed class ServerClientTests : IAsyncLifetime
{
    private const string Token = "the-operators-token";

    // Less than any timeout of a request.
    private static readonly TimeSpan Hang = TimeSpan.FromSeconds(25);

    private readonly ConcurrentQueue<string> _requests = [];
    private readonly List<WebApplication> _servers = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask()));

    [Theory]
    [InlineData("lock show job", "GET /locks/job")]
    [InlineData("kv put key value", "PUT /kv")]
    [InlineData("archive base", "POST /archive/base")]
    public async Task Silent_server_gets_no_write_and_the_next_one_serves_the_command(string command, string request)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var url = await StartAsync(static _ => Results.Json(new { bases = Array.Empty<string>() }));

        var (code, _, error) = await RunAsync($"http://{silent.LocalEndpoint} {url}", command).WaitAsync(Hang);

        Assert.True(code == ExitCode.Success, error);
        Assert.Single(_requests, seen => seen.StartsWith($"{url} {request} ", StringComparison.Ordinal));
        using var connection = await silent.AcceptTcpClientAsync();
        using var received = new StreamReader(connection.GetStream());
        Assert.Matches("^(GET |$)", await received.ReadLineAsync() ?? string.Empty);
    }

    [Fact]
    public async Task Lock_is_renewed_at_the_next_server_while_the_first_is_silent()
    {
        using var stop = new CancellationTokenSource();
        using var client = new HttpClient(new SilentRenewalHandler(onRenewal: stop.Cancel));
        var held = new HttpLock(client, [new("http://127.0.0.1:1"), new("http://127.0.0.1:2")], "job", TimeSpan.FromSeconds(12));
        Assert.Null(await held.TryAcquireAsync(TimeSpan.Zero));

        var reason = await held.RenewAsync(stop.Token);

        Assert.True(stop.IsCancellationRequested, reason);
    }

    [Fact]
    public async Task Token_and_body_follow_a_redirect_to_the_leader()
    {
        var leader = await StartAsync(static _ => Results.Json(new { }));
        var follower = await StartAsync(context => Redirect(context, leader, 307, new { leader = "n2" }));

        var (code, _, error) = await RunAsync(follower, "kv put key value", $" {Token}\r\n");

        Assert.True(code == ExitCode.Success, error);
        Assert.Contains($"{leader} PUT /kv Bearer {Token} 5", _requests);
    }

    [Theory]
    [InlineData(302)]
    [InlineData(307)]
    public async Task Redirect_that_names_no_leader_is_refused(int status)
    {
        var stranger = await StartAsync(static _ => Results.Json(new { }));
        var url = await StartAsync(context => Redirect(context, stranger, status, new { }));

        var (code, _, error) = await RunAsync(url, "kv put key value");

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains($"redirects to {stranger}", error, StringComparison.Ordinal);
        Assert.StartsWith($"{url} ", Assert.Single(_requests), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Redirect_that_would_expose_the_token_is_refused()
    {
        // Not loopback, but no connection to it leaves this machine.
        var leader = (await StartAsync(static _ => Results.Json(new { }))).Replace("127.0.0.1", "0.0.0.0");
        var follower = await StartAsync(context => Redirect(context, leader, 307, new { leader = "n2" }));

        var (_, _, error) = await RunAsync(follower, "kv put key value");

        Assert.Contains("in clear text", error, StringComparison.Ordinal);
        Assert.Single(_requests);
    }

    [Theory]
    [InlineData("status", "{}", Token, "--url")]
    [InlineData("member list", "{", Token, "--url")]
    [InlineData("kv list", "[]", Token, "--url")]
    [InlineData("status", "{}", "two\nlines", "RAFT_HTTP_TOKEN")]
    public async Task Foreign_response_or_malformed_token_fails_with_one_line(
        string command, string response, string token, string named)
    {
        var url = await StartAsync(_ => Results.Text(response, "application/json"));

        var (code, _, error) = await RunAsync(url, command, token);

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains(named, Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(200, "MapRaft prefix")]
    [InlineData(413, "limits the size")]
    [InlineData(504, "got no response")]
    public async Task Web_page_is_a_failure_whose_cause_follows_from_its_status(int status, string cause)
    {
        var url = await StartAsync(_ => Results.Text("<html/>", "text/html", statusCode: status), isMarked: false);

        var (_, _, error) = await RunAsync(url, "kv put key value");

        Assert.Contains(cause, error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("text/plain", "Hello")]
    [InlineData("application/json", """{"outcome":"done","token":1}""")]
    [InlineData("application/octet-stream", "Hello")]
    [InlineData("text/event-stream", "")]
    [InlineData(null, "")]
    public async Task Success_of_an_applications_fallback_route_is_a_failure(string? type, string body)
    {
        var url = await StartAsync(
            context =>
            {
                context.Response.Headers.CacheControl = "no-store";
                return type is null ? Results.Ok() : Results.Text(body, type);
            },
            isMarked: false);
        using var directory = new TemporaryDirectory();
        string[] commands =
        [
            "kv put key value", "kv delete key", "kv get key", "replica erase", "backup cancel-restore", "lock show job",
            "replica skip 1 1", "debug log --level debug", $"debug bundle {directory["bundle.zip"]}",
        ];

        foreach (var command in commands)
        {
            var (code, output, error) = await RunAsync(url, command);

            Assert.Equal((command, ExitCode.Failure, string.Empty), (command, code, output));
            Assert.Contains("MapRaft prefix", error, StringComparison.Ordinal);
        }
    }

    // COMPAT(0.4.0): its endpoints do not mark their responses.
    [Theory]
    [InlineData("kv put key value", "application/json", "{\n  \"outcome\": \"done\"\n}\n")]
    [InlineData("kv get key", "application/octet-stream", "value")]
    [InlineData("debug settings", "text/plain", "raft.group = kv\n")]
    public async Task Response_of_the_previous_release_is_accepted(string command, string type, string body)
    {
        var url = await StartAsync(
            context =>
            {
                context.Response.Headers.CacheControl = "no-store";
                context.Response.Headers["X-Raft-Applied-Revision"] = type == "application/octet-stream" ? "7" : null;
                return Results.Text(body, type);
            },
            isMarked: false);

        var (code, _, error) = await RunAsync(url, command);

        Assert.True(code == ExitCode.Success, error);
    }

    private static IResult Redirect(HttpContext context, string server, int status, object body)
    {
        context.Response.Headers.Location = server + context.Request.Path + context.Request.QueryString;
        return Results.Json(body, statusCode: status);
    }

    private static Task<(int Code, string Output, string Error)> RunAsync(string urls, string command, string token = Token) =>
        HostCommands.RunAsync(
            new Dictionary<string, string> { ["RAFT_URL"] = urls, ["RAFT_HTTP_TOKEN"] = token }, command.Split(' '));

    private async Task<string> StartAsync(Func<HttpContext, IResult> respond, bool isMarked = true)
    {
        var server = WebApplication.Create(["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"]);
        _servers.Add(server);
        server.MapFallback(context =>
        {
            var request = context.Request;
            _requests.Enqueue(
                $"http://{request.Host} {request.Method} {request.Path} {request.Headers.Authorization} {request.ContentLength}");
            context.Response.Headers["X-Raft-Endpoint"] = isMarked ? "true" : null;
            return respond(context).ExecuteAsync(context);
        });
        await server.StartAsync();
        return server.Urls.Single();
    }

    /// <summary>Grants every request, except that the server at port 1 never responds to a renewal.</summary>
    private sealed class SilentRenewalHandler(Action onRenewal) : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.Method == HttpMethod.Put)
            {
                if (request.RequestUri!.Port == 1)
                {
                    await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
                }

                onRenewal();
            }

            return new HttpResponseMessage { Content = new StringContent("""{"token":1}""") };
        }
    }
}
