using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Hosting;
using Raft.Hosting.Elections;
using Raft.Locks;
using Raft.Tests.Locks;

namespace Raft.Tests.Hosting.Elections;

/// <summary>Tests the runners of two processes on one coordinator with a fake clock, and the builder's call.</summary>
public sealed class ElectedServiceTests : CoordinationTest
{
    private static readonly TimeSpan RunTimeout = TimeSpan.FromSeconds(30);

    private readonly Channel<Run> _runs = Channel.CreateUnbounded<Run>();

    [Fact]
    public async Task Service_moves_with_a_higher_token_when_its_process_is_cut_off_or_stops()
    {
        var connection = Connect();
        using var first = await StartAsync(connection, "a");
        var run = await NextRunAsync();
        using var second = await StartAsync(Connect(), "b");
        await AdvanceAsync(Settings.TimeToLive);
        Assert.False(_runs.Reader.TryPeek(out _));

        connection.IsDisconnected = true;
        var successor = await AdvanceUntil(NextRunAsync());
        Assert.True(run.Stopping.IsCancellationRequested);
        Assert.True(successor.Token > run.Token);

        connection.IsDisconnected = false;
        await second.StopAsync(default);
        Assert.True(successor.Stopping.IsCancellationRequested);
        Assert.True((await AdvanceUntil(NextRunAsync())).Token > successor.Token);
        await first.StopAsync(default);
    }

    [Fact]
    public async Task Host_that_has_begun_to_stop_ends_its_service_at_once_and_starts_none()
    {
        using var stopping = new CancellationTokenSource();
        using var holder = await StartAsync(Connect(), "a", stopping.Token);
        var run = await NextRunAsync();
        using var standby = await StartAsync(Connect(), "b", stopping.Token);
        await AdvanceAsync(Settings.PollInterval);

        await stopping.CancelAsync();
        await AdvanceAsync(Settings.TimeToLive);

        Assert.True(run.Stopping.IsCancellationRequested);
        Assert.False(_runs.Reader.TryPeek(out _));
        await using var other = ClientOf(Connect(), "c");
        Assert.NotNull(await other.AcquireAsync("job"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Blocking_callback_delays_neither_the_stop_nor_the_successor(bool isTheServices)
    {
        using var stopping = new CancellationTokenSource();
        using var holder = await StartAsync(Connect(), "a", stopping.Token);
        var run = await NextRunAsync();
        using var standby = await StartAsync(Connect(), "b");
        var unblocked = new TaskCompletionSource();
        (isTheServices ? run.Stopping : stopping.Token).Register(() =>
        {
            run.End.TrySetResult();
            unblocked.Task.Wait(2 * RunTimeout);
        });

        var cancelling = stopping.CancelAsync();
        await holder.ExecuteTask!.WaitAsync(RunTimeout);

        Assert.True(run.Stopping.IsCancellationRequested);
        Assert.True((await NextRunAsync()).Token > run.Token);
        unblocked.SetResult();
        await cancelling;
        await standby.StopAsync(default);
    }

    [Fact]
    public async Task Failed_service_moves_and_degrades_its_health_but_a_finished_one_stays()
    {
        using var first = await StartAsync(Connect(), "a");
        var run = await NextRunAsync();
        using var second = await StartAsync(Connect(), "b");

        run.End.SetException(new TimeoutException());
        var successor = await AdvanceUntil(NextRunAsync());
        successor.End.SetResult();
        await AdvanceAsync(Settings.TimeToLive);

        Assert.False(_runs.Reader.TryPeek(out _));
        Assert.Equal(HealthStatus.Degraded, (await first.CheckHealthAsync(new())).Status);
        Assert.Equal(HealthStatus.Healthy, (await second.CheckHealthAsync(new())).Status);
        await first.StopAsync(default);
        await second.StopAsync(default);
    }

    [Fact]
    public async Task One_line_adds_the_locks_and_runs_the_service_until_the_host_stops()
    {
        var builder = new HostApplicationBuilder(new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.Services.AddSingleton(_runs).AddRaft(static raft => raft.AddElectedService<Job>("job").UseTemporaryServer());
        using var host = builder.Build();
        await host.StartAsync();

        var run = await NextRunAsync();
        var holders = (await host.Services.GetRequiredService<CoordinationClient>().InspectAsync("job")).Holders;
        await host.StopAsync();

        Assert.Equal(run.Token, Assert.Single(holders).Token);
        Assert.True(run.Stopping.IsCancellationRequested);
    }

    [Fact]
    public void Builder_accepts_later_settings_for_the_locks_but_no_other_group_or_a_name_twice() =>
        new ServiceCollection().AddRaft(static raft =>
        {
            raft.AddElectedService<Job>("job");

            Assert.Throws<ArgumentException>(() => raft.AddElectedService<Job>("job"));
            Assert.Throws<ArgumentException>(() => raft.AddElectedService<Job>(string.Empty));
            Assert.Throws<InvalidOperationException>(() => raft.AddLocks("other"));
            Assert.Equal(Settings, raft.AddLocks(settings: Settings).Locks!.Value.Settings);
            Assert.Throws<InvalidOperationException>(() => raft.AddLocks());
        });

    private Task<Run> NextRunAsync() => _runs.Reader.ReadAsync().AsTask().WaitAsync(RunTimeout);

    private async Task<ElectedServiceRunner> StartAsync(
        Connection connection, string name, CancellationToken hostStopping = default)
    {
        var services = new ServiceCollection().AddSingleton(_runs).AddTransient<Job>().BuildServiceProvider();
        var runner = new ElectedServiceRunner(
            "job", typeof(Job), ClientOf(connection, name), services.GetRequiredService<IServiceScopeFactory>(),
            NullLogger.Instance, hostStopping);
        await runner.StartAsync(CancellationToken.None);
        return runner;
    }

    private sealed record Run(long Token, TaskCompletionSource End, CancellationToken Stopping);

    private sealed class Job(Channel<Run> runs) : IElectedService
    {
        public async Task RunAsync(long fencingToken, CancellationToken stoppingToken)
        {
            var run = new Run(fencingToken, new TaskCompletionSource(), stoppingToken);
            await runs.Writer.WriteAsync(run, stoppingToken);
            await run.End.Task.WaitAsync(stoppingToken);
        }
    }
}
