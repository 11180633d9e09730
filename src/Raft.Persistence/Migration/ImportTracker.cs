using Akka.Event;

namespace Raft.Persistence.Migration;

/// <summary>Counts an import's progress, and reports it to the log and to the caller. Thread-safe.</summary>
internal sealed class ImportTracker(ILoggingAdapter logger, IProgress<ImportProgress>? listener)
{
    private const int ReportsPerLogLine = 10;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    private long _done;
    private long _events;
    private long _snapshots;

    public long Done => Interlocked.Read(ref _done);

    public long Events => Interlocked.Read(ref _events);

    public long Snapshots => Interlocked.Read(ref _snapshots);

    public void AddDone() => Interlocked.Increment(ref _done);

    public void AddEvents(int count) => Interlocked.Add(ref _events, count);

    public void AddSnapshot() => Interlocked.Increment(ref _snapshots);

    /// <summary>Runs a phase. Reports follow a timer, so they continue during a long entity or a stall.</summary>
    public async Task RunPhaseAsync(ImportPhase phase, long total, Func<Task> work)
    {
        _done = 0;
        Report(logs: true);
        using var timer = new PeriodicTimer(ReportInterval);
        var reporting = ReportPeriodicallyAsync();
        try
        {
            await work().ConfigureAwait(false);
        }
        finally
        {
            timer.Dispose();
            await reporting.ConfigureAwait(false);
        }

        Report(logs: true);

        async Task ReportPeriodicallyAsync()
        {
            for (var tick = 1; await timer.WaitForNextTickAsync().ConfigureAwait(false); tick++)
            {
                Report(logs: tick % ReportsPerLogLine == 0);
            }
        }

        void Report(bool logs)
        {
            var progress = new ImportProgress(phase, Done, total, Events, Snapshots);
            if (logs && phase == ImportPhase.Listing)
            {
                logger.Info("Import phase {Phase}: found {Done} entities", phase, progress.Done);
            }
            else if (logs)
            {
                logger.Info(
                    "Import phase {Phase}: finished {Done} of {Total}; copied {Events} events and {Snapshots} snapshots so far",
                    phase, progress.Done, total, progress.Events, progress.Snapshots);
            }

            listener?.Report(progress);
        }
    }
}
