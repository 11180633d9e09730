using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Actors.Common.Logging;
using Raft.Collections.Client;

namespace Raft.Hosting.Dictionaries;

/// <summary>
/// A background service that passes a dictionary's contents to a callback, initially and after every change.
/// </summary>
/// <param name="client">The client of the dictionary's group.</param>
/// <param name="name">The dictionary's name.</param>
/// <param name="location">The check that the dictionary's keys are in that group; null if it needs none.</param>
/// <param name="delaysStart">Whether hosted services start only after the callback has run once.</param>
/// <param name="isInFirstRollout">Returns whether <c>raft.ready-before-bootstrap</c> excuses the group for now.</param>
/// <param name="admitOperator">Lets an operator reach the process if the group waits for one.</param>
/// <param name="mayStart">Completes when the application may start with what the callback has been given.</param>
/// <param name="onChanged">The callback.</param>
/// <param name="services">The host's container, which the callback uses.</param>
/// <param name="logger">The logger.</param>
internal sealed partial class DictionaryWatchService(
    RaftClient client, string name, DictionaryLocation? location, bool delaysStart,
    Func<CancellationToken, Task<bool>> isInFirstRollout,
    Func<CancellationToken, Task> admitOperator, Func<CancellationToken, Task> mayStart,
    Func<KeyValueCopy, CancellationToken, Task> onChanged, IServiceProvider services, ILogger logger)
    : BackgroundService, IHostedLifecycleService
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RolloutPollInterval = TimeSpan.FromMilliseconds(200);

    private readonly TaskCompletionSource _firstNotification = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        await base.StartAsync(CancellationToken.None).ConfigureAwait(false);
        var loggedAt = Stopwatch.GetTimestamp();
        while (delaysStart && !_firstNotification.Task.IsCompleted)
        {
            // The group forms only once the deploy has passed this process, and until then it has no keys to miss.
            if (await IsExcusedAsync(cancellationToken).ConfigureAwait(false))
            {
                LogFirstRollout(logger, name);
                return;
            }

            await admitOperator(cancellationToken).ConfigureAwait(false);
            if (Stopwatch.GetElapsedTime(loggedAt) >= BriefAbsenceFilter.GracePeriod)
            {
                LogWaiting(logger, name);
                loggedAt = Stopwatch.GetTimestamp();
            }

            await Task.WhenAny(_firstNotification.Task, Task.Delay(RolloutPollInterval, cancellationToken)).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }

        if (delaysStart)
        {
            await mayStart(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Does nothing, because <see cref="StartingAsync"/> has already started the service.</summary>
    public override Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var store = new KeyValueClient(client);
        var copy = new KeyValueCopy();
        var prefix = new DictionaryFormat<string, string>(name).Prefix;
        while (true)
        {
            try
            {
                await (location?.RequireAsync(stoppingToken) ?? Task.CompletedTask).ConfigureAwait(false);
                await foreach (var _ in store.FollowAsync(prefix, copy, stoppingToken).ConfigureAwait(false))
                {
                    await NotifyAsync(copy, stoppingToken).ConfigureAwait(false);
                }
            }
            catch (Exception) when (ServiceContainer.IsDisposed(services))
            {
                // A host whose start fails or is cancelled disposes of its container without stopping its services.
                return;
            }
            catch (RaftRequestException failed)
            {
                // The start must not wait for long after an operator has opened the group, and it logs its own wait.
                var isStarting = delaysStart && !_firstNotification.Task.IsCompleted && !failed.IsPermanent;
                if (isStarting || await IsExcusedAsync(stoppingToken).ConfigureAwait(false))
                {
                    await Task.Delay(RolloutPollInterval, stoppingToken).ConfigureAwait(false);
                    continue;
                }

                LogReadFailed(logger, name, failed.Message);
                await Task.Delay(RetryInterval, stoppingToken).ConfigureAwait(false);
            }
        }
    }

    [LoggerMessage(
        LogLevel.Warning,
        "The host is waiting for dictionary '{Name}'; start the other servers of its group. If the group is new, run "
        + "'raftctl init' or restore it. A rolling deploy that adds the group needs Raft__ReadyBeforeBootstrap=true")]
    private static partial void LogWaiting(ILogger logger, string name);

    [LoggerMessage(
        LogLevel.Information,
        "Started without dictionary '{Name}', because its group does not serve yet, and Raft:ReadyBeforeBootstrap is on")]
    private static partial void LogFirstRollout(ILogger logger, string name);

    [LoggerMessage(LogLevel.Error, "Failed to read dictionary '{Name}', retrying: {Reason}")]
    private static partial void LogReadFailed(ILogger logger, string name, string reason);

    [LoggerMessage(LogLevel.Error, "The application rejected the current contents of dictionary '{Name}'; correct them")]
    private static partial void LogRefused(ILogger logger, string name, Exception cause);

    // A dictionary that has moved into the new group does have keys to miss.
    private async Task<bool> IsExcusedAsync(CancellationToken stopping) => await isInFirstRollout(stopping).ConfigureAwait(false)
        && (location is null || await location.FindRefusalAsync(stopping).ConfigureAwait(false) is null);

    private async Task NotifyAsync(KeyValueCopy copy, CancellationToken stopping)
    {
        try
        {
            await onChanged(copy, stopping).ConfigureAwait(false);
        }
        catch (Exception cause) when (!stopping.IsCancellationRequested && !ServiceContainer.IsDisposed(services))
        {
            // An invalid value reaches all servers at once. If it crashed them, no server would remain to accept a
            // correction.
            LogRefused(logger, name, cause);
        }

        _firstNotification.TrySetResult();
    }
}
