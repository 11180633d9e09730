using System.Diagnostics;
using Raft.Host.Telemetry;

namespace Raft.Benchmarks.Processes;

/// <summary>
/// Listens to a server's metrics as Raft.Host does, either continuously or in every other interval. Intervals are aligned
/// across the processes of a machine, because they share one monotonic clock.
/// </summary>
internal sealed class AlternatingMetricsListener : IAsyncDisposable
{
    /// <summary>The time for which the listener stays attached or detached when it alternates.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _end = new();
    private readonly Task _alternation;
    private HostTelemetry? _telemetry;

    /// <summary>Starts listening.</summary>
    /// <param name="server">The server's ID.</param>
    /// <param name="alternates">Whether to listen only in every other interval.</param>
    public AlternatingMetricsListener(string server, bool alternates)
    {
        _telemetry = new HostTelemetry(server);
        _alternation = alternates ? AlternateAsync(server) : Task.CompletedTask;
    }

    private static long CurrentInterval => (long)(Stopwatch.GetElapsedTime(0) / Interval);

    /// <summary>Waits for the next interval to start.</summary>
    /// <returns>Whether the listener is attached during that interval.</returns>
    public static async Task<bool> NextIntervalAsync(CancellationToken cancellationToken = default)
    {
        // A delay may complete slightly early.
        for (var next = CurrentInterval + 1; CurrentInterval < next;)
        {
            var left = (next * Interval) - Stopwatch.GetElapsedTime(0);
            await Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, cancellationToken);
        }

        return CurrentInterval % 2 == 0;
    }

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        try
        {
            await _alternation;
        }
        catch (OperationCanceledException)
        {
            // Expected after the cancellation above.
        }

        _telemetry?.Dispose();
        _end.Dispose();
    }

    private async Task AlternateAsync(string server)
    {
        while (true)
        {
            var hasListener = await NextIntervalAsync(_end.Token);
            _telemetry?.Dispose();
            _telemetry = hasListener ? new HostTelemetry(server) : null;
        }
    }
}
