using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Actors.Client;
using Raft.Collections.Client;

namespace Raft.Collections.Hosting;

/// <summary>Shows a dictionary to a part of the host, at first and after each change, for as long as the host runs.</summary>
/// <param name="client">The client of its group.</param>
/// <param name="name">Its name.</param>
/// <param name="delaysStart">Whether hosted services start only after it was shown once.</param>
/// <param name="changed">The part.</param>
/// <param name="logger">The log.</param>
internal sealed partial class DictionaryFollower(
    RaftClient client, string name, bool delaysStart, Func<KeyValueCopy, CancellationToken, Task> changed, ILogger logger)
    : BackgroundService, IHostedLifecycleService
{
    private static readonly TimeSpan Reminder = TimeSpan.FromSeconds(10);

    private readonly TaskCompletionSource _shown = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async Task StartingAsync(CancellationToken cancellationToken)
    {
        await base.StartAsync(CancellationToken.None).ConfigureAwait(false);
        while (delaysStart && !_shown.Task.IsCompleted)
        {
            try
            {
                await _shown.Task.WaitAsync(Reminder, cancellationToken).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                LogWaiting(logger, name);
            }
        }
    }

    /// <summary>It runs already.</summary>
    public override Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var (store, copy) = (new KeyValueClient(client), new KeyValueCopy());
        var prefix = new DictionaryFormat<string, string>(name).Prefix;
        while (true)
        {
            try
            {
                await foreach (var _ in store.FollowAsync(prefix, copy, stoppingToken).ConfigureAwait(false))
                {
                    await ShowAsync(copy, stoppingToken).ConfigureAwait(false);
                }
            }
            catch (RaftRequestException failed)
            {
                LogUnread(logger, name, failed.Message);
                await Task.Delay(Reminder, stoppingToken).ConfigureAwait(false);
            }
        }
    }

    [LoggerMessage(LogLevel.Warning, "The host waits for dictionary '{Name}'; start the other servers of its group")]
    private static partial void LogWaiting(ILogger logger, string name);

    [LoggerMessage(LogLevel.Error, "Dictionary '{Name}' cannot be read, and is tried again: {Reason}")]
    private static partial void LogUnread(ILogger logger, string name, string reason);

    [LoggerMessage(LogLevel.Error, "The application refuses what dictionary '{Name}' holds now; correct it")]
    private static partial void LogRefused(ILogger logger, string name, Exception cause);

    private async Task ShowAsync(KeyValueCopy copy, CancellationToken stopping)
    {
        try
        {
            await changed(copy, stopping).ConfigureAwait(false);
        }
        catch (Exception cause) when (!stopping.IsCancellationRequested)
        {
            // A wrong value reaches all servers at once. If it ended them, nobody could correct it.
            LogRefused(logger, name, cause);
        }

        _shown.TrySetResult();
    }
}
