using System.Diagnostics;
using System.Net;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Hosting;
using Xunit;

namespace Samples.Stock.Tests;

/// <summary>Tests three real server processes started by Aspire.</summary>
public sealed class AppHostTests : IDisposable
{
    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("stock-");
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(4));

    [Fact]
    public async Task A_killed_server_comes_back_with_the_stock_and_a_stopped_one_stays_down()
    {
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>();

        // Each test uses its own data directory, and has no dashboard to receive telemetry.
        foreach (var server in builder.Resources.OfType<ProjectResource>())
        {
            builder.CreateResourceBuilder(server).WithEnvironment("Raft__Storage__Directory", _data.FullName)
                .WithEnvironment(context => context.EnvironmentVariables.Remove("OTEL_EXPORTER_OTLP_ENDPOINT"));
        }

        await using var app = await builder.BuildAsync();
        await app.StartAsync(_timeout.Token);
        var healthy = await Task.WhenAll(Enumerable.Range(1, 3).Select(number => UntilAsync(app, $"stock-{number}", IsHealthy)));
        using var first = app.CreateHttpClient("stock-1", "http");
        var delivered = await CountAsync(first, HttpMethod.Post, "/items/bolt/deliveries?count=7");

        await app.ResourceCommands.ExecuteCommandAsync("stock-3", KnownResourceCommands.StopCommand, _timeout.Token);
        using var killed = Process.GetProcessById(ProcessOf(healthy[1].Snapshot));
        killed.Kill(entireProcessTree: true);
        await UntilAsync(app, "stock-2", now => IsHealthy(now) && ProcessOf(now) != killed.Id);

        using var second = app.CreateHttpClient("stock-2", "http");
        Assert.InRange(delivered, 7, await CountAsync(second, HttpMethod.Get, "/items/bolt"));
        Assert.True(app.ResourceNotifications.TryGetCurrentState("stock-3", out var stopped));
        Assert.Equal(healthy[2].Snapshot.StartTimeStamp, stopped.Snapshot.StartTimeStamp);
    }

    [Fact]
    public async Task Two_groups_cannot_share_a_port()
    {
        await using var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>();
        var refusal = Assert.Throws<ArgumentException>(() => builder.AddRaftGroup<Projects.Stock>("south", firstPort: 4153));
        Assert.Contains("'stock-3'", refusal.Message);
    }

    public void Dispose()
    {
        _timeout.Dispose();
        _data.Delete(recursive: true);
    }

    private static bool IsHealthy(CustomResourceSnapshot server) =>
        server is { HealthStatus: HealthStatus.Healthy, HealthReports.IsEmpty: false };

    private static int ProcessOf(CustomResourceSnapshot server) =>
        Convert.ToInt32(server.Properties.Single(property => property.Name == "executable.pid").Value);

    private Task<ResourceEvent> UntilAsync(DistributedApplication app, string name, Func<CustomResourceSnapshot, bool> holds) =>
        app.ResourceNotifications.WaitForResourceAsync(name, change => holds(change.Snapshot), _timeout.Token);

    /// <summary>
    /// Retries a request until it returns a count, because it may fail during an election. A duplicate delivery is harmless
    /// in this test.
    /// </summary>
    private async Task<long> CountAsync(HttpClient server, HttpMethod method, string path)
    {
        while (true)
        {
            try
            {
                using var response = await server.SendAsync(new HttpRequestMessage(method, path), _timeout.Token);
                return long.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync());
            }
            catch (HttpRequestException failure) when (failure.StatusCode is null or >= HttpStatusCode.InternalServerError)
            {
                await Task.Delay(100, _timeout.Token);
            }
        }
    }
}
