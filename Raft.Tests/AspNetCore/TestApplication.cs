using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Tests.Hosting;

namespace Raft.Tests.AspNetCore;

/// <summary>Builds and calls a web application on a free loopback port.</summary>
internal static class TestApplication
{
    public static WebApplicationBuilder CreateBuilder(string environment, params string[] raftSettings) =>
        CreateBuilderWithoutInit(environment, ["AutoInit=true", .. raftSettings]);

    /// <summary>Like <see cref="CreateBuilder"/>, but leaves <c>Raft:AutoInit</c> unset, as a deployment does.</summary>
    public static WebApplicationBuilder CreateBuilderWithoutInit(string environment, params string[] raftSettings)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { EnvironmentName = environment });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        builder.Configuration.AddConfiguration(RaftConfigurationTests.Of(raftSettings));
        builder.Services.AddRouting();
        return builder;
    }

    public static async Task<(int Status, JsonNode Body, TimeSpan? RetryAfter)> GetAsync(this WebApplication app, string path)
    {
        using var http = new HttpClient();
        using var response = await http.GetAsync(new Uri(app.Urls.Single() + path));
        var body = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        return ((int)response.StatusCode, body, response.Headers.RetryAfter?.Delta);
    }
}
