using Raft;
using Raft.Locks;

namespace Samples.Stock;

/// <summary>
/// Closes each day shortly after midnight (UTC). The lock ensures that only one process runs the job at a time. The warehouse
/// stores the last closed day, so no day is closed twice, and a run missed while all servers were down happens after they
/// restart.
/// </summary>
public sealed class NightlyJob(CoordinationClient locks, IRaftGroup stock, ILogger<NightlyJob> log)
    : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var closed = DateOnly.MinValue;
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(5));
        do
        {
            var yesterday = DateOnly.FromDateTime(DateTime.UtcNow).AddDays(-1);
            if (closed < yesterday && await TryCloseAsync(yesterday, stoppingToken))
            {
                closed = yesterday;
            }
        }
        while (await timer.WaitForNextTickAsync(stoppingToken));
    }

    private async Task<bool> TryCloseAsync(DateOnly day, CancellationToken stopping)
    {
        try
        {
            await using var held = await locks.AcquireAsync("nightly", Timeout.InfiniteTimeSpan, cancellationToken: stopping);
            var receipt = await stock.ApplyAsync(new CloseDay(day), cancellationToken: stopping);
            log.LogInformation("Inventory of {Day:O}: {Result}", day, receipt.Refusal ?? $"{receipt.Count} pieces");
            return true;
        }
        catch (RaftRequestException failure)
        {
            log.LogWarning("The inventory is tried again: {Reason}", failure.Message);
            return false;
        }
    }
}
