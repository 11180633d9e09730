using Raft;
using Raft.Hosting;

namespace Samples.Stock;

/// <summary>
/// Closes each day shortly after midnight (UTC), in one process at a time. The warehouse stores the last closed day, so no day
/// is closed twice, and a run that was missed while all servers were down happens after they restart.
/// </summary>
public sealed class NightlyJob(IRaftGroup stock, ILogger<NightlyJob> log) : IElectedService
{
    // The command is safe to repeat, so this job needs no fencing token. If it throws, the next candidate runs it.
    public async Task RunAsync(long fencingToken, CancellationToken stoppingToken)
    {
        while (true)
        {
            var today = DateTime.UtcNow.Date;
            var day = DateOnly.FromDateTime(today).AddDays(-1);
            var receipt = await stock.ApplyAsync(new CloseDay(day), cancellationToken: stoppingToken);
            log.LogInformation("Inventory of {Day:O}: {Result}", day, receipt.Refusal ?? $"{receipt.Count} pieces");
            while (DateTime.UtcNow.Date == today)
            {
                await Task.Delay(TimeSpan.FromSeconds(5), stoppingToken);
            }
        }
    }
}
