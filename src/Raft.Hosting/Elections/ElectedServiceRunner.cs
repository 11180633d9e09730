using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Actors.Common.Dispatch;
using Raft.Locks;

namespace Raft.Hosting.Elections;

/// <summary>Waits for a lock, and runs an <see cref="IElectedService"/> whenever this process holds it.</summary>
/// <remarks>
/// A failure does not stop the host, as that of a <see cref="BackgroundService"/> does. Its cause may be in the shared data, and
/// would then stop one server after the other.
/// </remarks>
internal sealed partial class ElectedServiceRunner(
    string name, Type type, CoordinationClient locks, IServiceScopeFactory scopes, ILogger logger,
    CancellationToken hostStopping)
    : BackgroundService, IHealthCheck
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);

    // It outlasts the longest backoff, so that a service which keeps failing is never healthy.
    private static readonly TimeSpan FailureMemory = 2 * MaxBackoff;

    private volatile Failure? _failure;
    private volatile bool _isElected;

    private Failure? RecentFailure => _failure is { } last && locks.Time.GetElapsedTime(last.At) < FailureMemory ? last : null;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(RecentFailure is { } failure
            ? HealthCheckResult.Degraded($"service '{name}' has failed with {failure.Cause} in this process; see its log")
            : HealthCheckResult.Healthy(_isElected ? $"service '{name}' runs in this process" : $"service '{name}' stands by"));

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        // The host stops its services only after the web server has drained, and another process can take over long before.
        // The token's handle is set before its callbacks run, one of which may be the application's wait for its requests.
        var signalled = new CancellationTokenSource();
        var wait = ThreadPool.RegisterWaitForSingleObject(
            hostStopping.WaitHandle, (_, _) => signalled.Cancel(), null, Timeout.Infinite, executeOnlyOnce: true);
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, hostStopping, signalled.Token);
        await StandAsync(stopping.Token).ConfigureAwait(false);
        wait.Unregister(null);
    }

    [LoggerMessage(LogLevel.Information, "Service '{Name}' started in this process, with fencing token {Token}")]
    private static partial void LogElected(ILogger logger, string name, long token);

    [LoggerMessage(
        LogLevel.Warning, "Service '{Name}' lost its lock, because this process was paused or cut off from the lock group")]
    private static partial void LogLost(ILogger logger, string name);

    [LoggerMessage(LogLevel.Error, "Service '{Name}' failed; this process stands for election again in {Backoff}")]
    private static partial void LogFailed(ILogger logger, string name, TimeSpan backoff, Exception cause);

    [LoggerMessage(LogLevel.Error, "A callback on the stopping token of service '{Name}' failed")]
    private static partial void LogCallbackFailed(ILogger logger, string name, Exception cause);

    private async Task StandAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested && !hostStopping.IsCancellationRequested)
        {
            try
            {
                await RunOnceAsync(stopping).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (stopping.IsCancellationRequested || hostStopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception cause)
            {
                var count = (RecentFailure?.Count ?? 0) + 1;
                _failure = new Failure(cause.GetType().Name, locks.Time.GetTimestamp(), count);
                var backoff = Backoff.Exponential(MinBackoff, MaxBackoff, count, Random.Shared);
                LogFailed(logger, name, backoff, cause);
                await locks.Time.DelayAsync(backoff, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task RunOnceAsync(CancellationToken stopping)
    {
        var held = await locks.AcquireAsync(name, Timeout.InfiniteTimeSpan, permits: 1, stopping).ConfigureAwait(false);
        await using (held!.ConfigureAwait(false))
        {
            using var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping, held!.Lost);
            var ofService = new CancellationTokenSource();
            using var forwarding = ended.Token.Register(() => _ = CancelServiceAsync(ofService));
            using var warning = held.Lost.Register(() =>
            {
                if (!stopping.IsCancellationRequested)
                {
                    LogLost(logger, name);
                }
            });
            LogElected(logger, name, held.Token);
            _isElected = true;
            try
            {
                await RunServiceAsync(held.Token, ofService.Token).ConfigureAwait(false);
                await Task.Delay(Timeout.InfiniteTimeSpan, ended.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (ended.IsCancellationRequested)
            {
                // The service has stopped as asked.
            }
            finally
            {
                _isElected = false;
                _ = CancelServiceAsync(ofService);
            }
        }
    }

    /// <summary>Cancels the service's token at once. Its callbacks may block, so nothing waits for them.</summary>
    private async Task CancelServiceAsync(CancellationTokenSource source)
    {
        try
        {
            await source.CancelAsync().ConfigureAwait(false);
        }
        catch (AggregateException failure)
        {
            LogCallbackFailed(logger, name, failure);
        }
    }

    private async Task RunServiceAsync(long token, CancellationToken ended)
    {
        var scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            var service = (IElectedService)scope.ServiceProvider.GetRequiredService(type);
            await service.RunAsync(token, ended).ConfigureAwait(false);
        }
    }

    private sealed record Failure(string Cause, long At, int Count);
}
