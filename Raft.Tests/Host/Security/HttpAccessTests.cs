using System.Net;
using System.Net.Http.Headers;
using Akka.Configuration;
using Raft.Commands;
using Raft.Host.Security;
using Raft.Host.Settings;
using Raft.Locks;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Security;

/// <summary>Tests authentication and authorization of the HTTP API.</summary>
public sealed class HttpAccessTests
{
    private const string Users = """
        host.http.users {
          reader { role = read, token = "the token of the reader" }
          # printf %s 'the token of the writer' | sha256sum
          writer { role = write, token = "sha256:WRITER" }
          operator { role = operate, token = "the token of the operator" }
        }
        """;

    private static readonly ImmutableArray<string?> Columns = [null, "reader", "writer", "operator"];

    // Requests, with the first of the columns that may send them. They are written out, so that a changed route cannot change
    // them too, as it does docs/reference/routes.md.
    private static readonly (string? FirstAllowed, string Requests)[] Permissions =
    [
        (null, "GET /health/live, GET /health/ready, GET /"),
        ("reader", "GET /kv/a, GET /kv?prefix=a, GET /watch, GET /quota, GET /dictionaries, GET /openapi.json"),
        ("reader", "GET /locks/a"),
        ("reader", "GET /dashboard, GET /status, GET /cluster, GET /groups, GET /health, GET /members, GET /metrics"),
        ("writer", "PUT /kv/a, PATCH /kv/a, POST /kv/a?add=1, DELETE /kv/a, POST /kv, DELETE /kv?prefix=a"),
        ("writer", "POST /import, POST /sessions, PUT /sessions/7, DELETE /sessions/7"),
        ("writer", "POST /locks/a, PUT /locks/a?owner=a, DELETE /locks/a?owner=a, POST /counters/a"),
        ("operator", "PUT /members/n4?address=h:1, DELETE /members/n2, POST /members/n2/demote, POST /leader"),
        ("operator", "POST /snapshots, POST /entries/7/skip?term=1, POST /verify"),
        ("operator", "GET /locks, GET /log, PUT /log?level=info, GET /settings, PUT /quota?size=1GiB"),
    ];

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Each_role_may_send_only_its_requests()
    {
        var nodeRequests = 0;
        await using var fixture = await HttpApiFixture.StartAsync(
            request =>
            {
                // After POST /verify the gateway's client probes the status in the background.
                Interlocked.Add(ref nodeRequests, request is GetStatus ? 0 : 1);
                return request is VerifyReplicas ? new InvalidRequest("not in this test") : new Unavailable("not in this test");
            },
            static settings => settings with { Users = UserList.Create(Config(Users)) },
            others: static system =>
            [
                new ServedGroup(
                    "locks",
                    system.ActorOf(Props.Create(() => new FakeRaft(
                        HttpApiFixture.UnreplicatedHandler(new Coordinator(), static () => 0)))),
                    Feed: null),
            ]);

        var cells = 0;
        foreach (var (firstAllowed, requests) in Permissions)
        {
            foreach (var request in requests.Split(", "))
            {
                for (var column = 0; column < Columns.Length; column++, cells++)
                {
                    var before = nodeRequests;
                    var (status, body) = await SendAsync(fixture.Client, request, Columns[column]);
                    var refused = status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden;
                    var isAllowed = column >= Columns.IndexOf(firstAllowed);
                    Assert.True(refused != isAllowed, $"{request} as {Columns[column]}: {status} {body}");
                    if (refused)
                    {
                        Assert.Equal(Columns[column] is null, status == HttpStatusCode.Unauthorized);
                        Assert.Matches(Columns[column] is null ? "RAFT_HTTP_TOKEN" : "read|write|operate", body);
                        Assert.Equal(before, nodeRequests);
                    }
                }
            }
        }

        Assert.True(cells > 100, $"{cells} cells");
    }

    [Fact]
    public async Task HEAD_request_requires_only_the_read_role()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync(
            static settings => settings with { Users = UserList.Create(Config(Users)) });
        Assert.Equal(HttpStatusCode.NotFound, (await SendAsync(fixture.Client, "HEAD /kv/a", "reader")).Status);
        Assert.Equal(HttpStatusCode.Unauthorized, (await SendAsync(fixture.Client, "HEAD /kv/a", null)).Status);
    }

    [Fact]
    public async Task Unknown_token_is_rejected_with_401()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            static _ => HttpApiFixture.Status, static settings => settings with { Users = UserList.Create(Config(Users)) });
        var (status, body) = await SendAsync(fixture.Client, "GET /status", "stranger");
        Assert.Equal(HttpStatusCode.Unauthorized, status);
        Assert.Contains("send a token that it accepts", body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_certificate_authenticates_a_user_and_stalled_handshakes_are_limited()
    {
        using var directory = new TemporaryDirectory();
        var (code, _, _) = await HostCommands.RunAsync(
            "certificates", "--out", directory.Path, "--servers", "n1=127.0.0.1", "--clients", "anna=a.test,bert=b.test");
        Assert.Equal(ExitCode.Success, code);
        var authority = Path.Combine(directory.Path, "authority.pem");
        var config = Config($$"""
            akka.remote.dot-netty.tcp.ssl.certificate.path = {{HoconText.Quote(Path.Combine(directory.Path, "n1", "n1.pfx"))}}
            raft.tls.authority = {{HoconText.Quote(authority)}}
            host.http.users { anna { role = read } }
            """);
        await using var fixture = await HttpApiFixture.StartAsync(
            static _ => HttpApiFixture.Status,
            settings => settings with
            {
                Endpoint = new HttpEndpoint(IPAddress.Loopback, 0, IsSecure: true),
                Users = UserList.Create(config),
                Limits = settings.Limits with { MaxConnections = 3 },
            },
            config: config);

        Assert.Equal(HttpStatusCode.OK, await GetStatusCodeAsync("anna"));
        Assert.Equal(HttpStatusCode.Unauthorized, await GetStatusCodeAsync("bert"));
        Assert.Equal(HttpStatusCode.Unauthorized, await GetStatusCodeAsync(null));

        // Clients that never finish the TLS handshake still count toward the connection limit. Kestrel itself would close
        // them only after 10 s. They connect in turn, because the server may reset an early one before a concurrent connect has
        // seen its success.
        var idle = new List<Stream>();
        while (idle.Count < 70)
        {
            idle.Add(await fixture.ConnectAsync());
        }

        var ended = await Task.WhenAny(idle.Select(async connection => await connection.ReadAsync(new byte[1])))
            .WaitAsync(TimeSpan.FromSeconds(8));
        Assert.True(ended.IsFaulted || await ended == 0);
        await Task.WhenAll(idle.Select(connection => connection.DisposeAsync().AsTask()));

        async Task<HttpStatusCode> GetStatusCodeAsync(string? name)
        {
            using var client = ServerClient.Create(TimeSpan.FromSeconds(30), variable => variable switch
            {
                "Raft__Tls__Authority" => authority,
                "Raft__Tls__Certificate" when name is not null => Path.Combine(directory.Path, name, name + ".pfx"),
                _ => null,
            });
            using var response = await client.GetAsync(new Uri(fixture.Client.BaseAddress!, "/status"));
            return response.StatusCode;
        }
    }

    [Theory]
    [InlineData("a { role = admin, token = \"0123456789abcdef\" }", "host.http.users.a.role = 'admin'")]
    [InlineData("a { token = \"0123456789abcdef\" }", "host.http.users.a.role = ''")]
    [InlineData("a { role = read, token = \"secret\" }", "host.http.users.a: the token has 6 characters")]
    [InlineData("a { role = read, token = \"sha256:12\" }", "host.http.users.a: 'sha256:' must be followed")]
    [InlineData("a { role = read, tokn = \"0123456789abcdef\" }", "host.http.users.a.tokn is unknown")]
    [InlineData("a { role = read, token-file = \"/nowhere\" }", "host.http.users.a.token-file = '/nowhere'")]
    [InlineData("a = read", "host.http.users.a: use a name")]
    public void Invalid_user_configuration_is_rejected_with_the_reason(string user, string error) => Assert.StartsWith(
        error,
        Assert.Throws<RaftConfigurationException>(
            () => UserList.Create(ConfigurationFactory.ParseString($"host.http.users {{ {user} }}"))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Token_file_that_is_changed_or_deleted_is_reported()
    {
        using var directory = new TemporaryDirectory();
        var file = HoconText.Quote(directory["token"]);
        var config = ConfigurationFactory.ParseString($"host.http.users.shop {{ role = read, token-file = {file} }}");
        File.WriteAllText(directory["token"], "0123456789abcdef");
        var users = UserList.Create(config);
        Assert.Null(users.FindChangedToken(config));

        File.WriteAllText(directory["token"], "fedcba9876543210");
        Assert.Contains("accepts the old token", users.FindChangedToken(config));
        File.Delete(directory["token"]);
        Assert.Contains("the next start would fail", users.FindChangedToken(config));
    }

    [Fact]
    public void Users_can_be_configured_by_an_environment_variable()
    {
        var users = UserList.Create(HostCommands.WithEnvironment(NodeConfiguration.Defaults(), new Dictionary<string, string>
        {
            ["Host__Http__Users"] = "shop:write:0123456789:abcdef, n.2:read:fedcba9876543210",
        }));
        Assert.Equal("shop", users.FindByToken("0123456789:abcdef")?.Name);
        Assert.Equal(
            ("n.2", Role.Read), (users.FindByToken("fedcba9876543210")?.Name, users.FindByToken("fedcba9876543210")?.Role));
    }

    private static Config Config(string hocon) => ConfigurationFactory.ParseString(hocon.Replace(
        "WRITER",
        Convert.ToHexStringLower(System.Security.Cryptography.SHA256.HashData("the token of the writer"u8)),
        StringComparison.Ordinal));

    private static async Task<(HttpStatusCode Status, string Body)> SendAsync(HttpClient client, string request, string? user)
    {
        var (method, path) = request.Split(' ') is [var first, var second] ? (first, second) : throw new FormatException(request);
        using var message = new HttpRequestMessage(new HttpMethod(method), path);
        if (user is not null)
        {
            message.Headers.Authorization = new AuthenticationHeaderValue("Bearer", $"the token of the {user}");
        }

        using var response = await client.SendAsync(message, HttpCompletionOption.ResponseHeadersRead);
        var isRefused = response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden;
        return (response.StatusCode, isRefused ? await response.Content.ReadAsStringAsync() : string.Empty);
    }
}
