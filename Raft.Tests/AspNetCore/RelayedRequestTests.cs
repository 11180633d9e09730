using System.Net;
using System.Security.Claims;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;

namespace Raft.Tests.AspNetCore;

/// <summary>Tests that only a credential gives a role to a request that was forwarded, or has a foreign host.</summary>
public sealed class RelayedRequestTests(RelayedRequestTests.Application application)
    : IClassFixture<RelayedRequestTests.Application>
{
    private const string Token = "0123456789abcdef";

    [Theory]
    [InlineData("X-Forwarded-For: 203.0.113.7")]
    [InlineData("X-Forwarded-For: 127.0.0.1")]
    [InlineData("Forwarded: for=203.0.113.7")]
    [InlineData("X-Real-IP: 203.0.113.7")]
    [InlineData("Via: 1.1 proxy")]
    [InlineData("Host: shop.example")]
    [InlineData("Host: 203.0.113.1:8080")]
    public async Task Relayed_request_needs_a_credential_that_the_policy_accepts(string sign)
    {
        Assert.Equal(200, await application.SendAsync("loopback"));
        Assert.Equal(401, await application.SendAsync("loopback", sign));
        Assert.Equal(401, await application.SendAsync("anyone", sign));
        Assert.Equal(401, await application.SendAsync("anyone", sign, "Authorization: Bearer ignored"));
        Assert.Equal(403, await application.SendAsync("loopback", sign, "User: customer"));
        Assert.Equal(200, await application.SendAsync("anyone", sign, "User: customer"));
        Assert.Equal(200, await application.SendAsync("token", sign, $"Authorization: Bearer {Token}"));
    }

    [Theory]
    [InlineData("token", "Accept: */*")]
    [InlineData("token", $"Authorization: Bearer {Token}0")]
    [InlineData("token", $"Authorization: Basic {Token}")]
    [InlineData("unset", "Authorization: Bearer ")]
    public async Task Token_policy_refuses_a_caller_without_its_token(string policy, string header) =>
        Assert.Equal(401, await application.SendAsync(policy, header));

    [Fact]
    public void Token_policy_refuses_a_short_token() => Assert.Throws<ArgumentException>(
        static () => new ServiceCollection().AddAuthorizationBuilder().AddRaftTokenPolicy("operators", "secret"));

    /// <summary>An application that maps the endpoints once for each policy, below the policy's name.</summary>
    public sealed class Application : IAsyncLifetime
    {
        private readonly WebApplication _app;

        public Application()
        {
            var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
            builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
            builder.Services.AddRouting().AddRaft(static raft => raft.UseTemporaryServer().AddLocks());
            builder.Services.AddAuthorizationBuilder()
                .AddRaftTokenPolicy("token", Token)
                .AddRaftTokenPolicy("unset", token: null)
                .AddPolicy("anyone", static policy => policy.RequireAssertion(static _ => true))
                .AddPolicy("loopback", static policy => policy.RequireAssertion(static request =>
                    request.Resource is HttpContext { Connection.RemoteIpAddress: { } caller } && IPAddress.IsLoopback(caller)));
            _app = builder.Build();
            _app.UseForwardedHeaders(new ForwardedHeadersOptions { ForwardedHeaders = ForwardedHeaders.XForwardedFor });
            _app.Use(static (context, next) =>
            {
                if (context.Request.Headers.ContainsKey("User"))
                {
                    context.User = new ClaimsPrincipal(new ClaimsIdentity("test"));
                }

                return next(context);
            });
            foreach (var policy in new[] { "token", "unset", "anyone", "loopback" })
            {
                _app.MapRaft($"/{policy}", operate: policy);
            }
        }

        public Task InitializeAsync() => _app.StartAsync();

        public async Task<int> SendAsync(string policy, params string[] headers)
        {
            using var http = new HttpClient();
            using var request = new HttpRequestMessage(HttpMethod.Get, $"{_app.Urls.Single()}/{policy}/settings");
            foreach (var header in headers.Select(static header => header.Split(": ")))
            {
                request.Headers.TryAddWithoutValidation(header[0], header[1]);
            }

            using var response = await http.SendAsync(request);
            return (int)response.StatusCode;
        }

        public async Task DisposeAsync()
        {
            await _app.StopAsync();
            await _app.DisposeAsync();
        }
    }
}
