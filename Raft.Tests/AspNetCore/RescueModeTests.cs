using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.AspNetCore;

/// <summary>Tests <c>Raft:Rescue</c>, with which a host starts only Raft and its endpoints.</summary>
public sealed class RescueModeTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Host_serves_only_Raft_and_is_live_but_not_ready(bool hasAkka)
    {
        var builder = TestApplication.CreateBuilder("Development", "Rescue=true", "ReadyBeforeBootstrap=true");
        builder.Services.AddSingleton<IHostedService>(static _ => throw new InvalidOperationException("an earlier service"));
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer().AddPersistence(static _ => { }));
        builder.Services.AddSingleton<IHostedService>(static _ => throw new InvalidOperationException("a later service"));
        if (hasAkka)
        {
            builder.Services.AddAkka("shop", static akka => akka.WithActors(FailToStart));
        }

        await using var app = builder.Build();
        app.MapGroup("/admin").MapRaft();
        app.MapGet("/orders", static () => "{}");

        await app.StartAsync().WaitAsync(Timeout);

        await Poll.UntilAsync(async () => (await app.GetAsync("/admin/raft/status")).Status == 200);
        Assert.Equal(200, (await app.GetAsync("/admin/raft/health/live")).Status);
        foreach (var path in new[] { "/admin/raft/health/ready", "/orders" })
        {
            var response = await app.GetAsync(path);
            Assert.Equal(503, response.Status);
            Assert.Contains("Raft:Rescue", response.Body.ToJsonString(), StringComparison.Ordinal);
        }

        await app.StopAsync();

        static void FailToStart(ActorSystem system, IActorRegistry registry) => throw new InvalidOperationException("no data");
    }

    [Fact]
    public async Task Timers_and_outbox_are_paused_whatever_the_settings_of_the_group()
    {
        var builder = TestApplication.CreateBuilder("Development", "Rescue=true", "Groups:plans:Timers:Paused=false");
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer().AddGroup<Planner>("plans"));
        await using var app = builder.Build();

        await app.StartAsync().WaitAsync(Timeout);

        var settings = Assert.Single(app.Services.GetRequiredService<RaftRuntime>().Servers).Settings;
        Assert.Equal((true, true), (settings.Timers.Paused, settings.Outbox.Paused));
        await app.StopAsync();
    }

    [Theory]
    [InlineData("false", "true")]
    [InlineData("true", "false")]
    public async Task Setting_that_changes_after_AddRaft_fails_the_start(string before, string after)
    {
        var builder = TestApplication.CreateBuilder("Development", $"Rescue={before}");
        builder.Services.AddRaft(static raft => raft.UseTemporaryServer().AddLocks());
        builder.Configuration["Raft:Rescue"] = after;
        await using var app = builder.Build();

        var failure = await Assert.ThrowsAsync<RaftConfigurationException>(() => app.StartAsync());

        Assert.Contains("Raft__Rescue", failure.Message, StringComparison.Ordinal);
    }
}
