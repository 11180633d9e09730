using Raft;

namespace Samples.Worker;

/// <summary>A background service that claims and runs one job at a time.</summary>
public sealed class Worker(string name, IRaftGroup jobs) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                var job = await jobs.ApplyAsync(new TakeJob(), cancellationToken: stoppingToken);
                Console.WriteLine($"job {job} is done by worker {name}");
                await Task.Delay(TimeSpan.FromMilliseconds(100), stoppingToken);
            }
            catch (RaftRequestException failure)
            {
                // If the outcome is unknown, a job may have been assigned that no worker will run.
                Console.Error.WriteLine($"worker {name} got no job: {failure.Outcome}, {failure.Message}");
            }
        }
    }
}
