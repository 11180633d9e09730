using System.Diagnostics;
using Raft.Host.Telemetry;

namespace Raft.Benchmarks.Processes;

/// <summary>
/// Listens to a server's metrics as Raft.Host does, either continuously or in every other interval. Intervals are aligned
/// across the processes of a machine, because they share one monotonic clock.
/// </summary>
internal sealed class Listener : IAsyncDisposable
{
    /// <summary>The length of an interval.</summary>
    public static readonly TimeSpan Turn = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _end = new();
    private readonly Task _turns;
    private HostTelemetry? _telemetry;

    /// <summary>Starts listening.</summary>
    /// <param name="server">The server's ID.</param>
    /// <param name="isInTurn">Whether to listen only in every other interval.</param>
    public Listener(string server, bool isInTurn)
    {
        _telemetry = new HostTelemetry(server);
        _turns = isInTurn ? TakeTurnsAsync(server) : Task.CompletedTask;
    }

    private static long Current => (long)(Stopwatch.GetElapsedTime(0) / Turn);

    /// <summary>Waits for the next interval to start.</summary>
    /// <returns>Whether the listener is attached during that interval.</returns>
    public static async Task<bool> NextTurnAsync(CancellationToken cancellation = default)
    {
        // A delay may complete slightly early.
        for (var next = Current + 1; Current < next;)
        {
            var left = (next * Turn) - Stopwatch.GetElapsedTime(0);
            await Task.Delay(left > TimeSpan.Zero ? left : TimeSpan.Zero, cancellation);
        }

        return Current % 2 == 0;
    }

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        await _end.CancelAsync();
        try
        {
            await _turns;
        }
        catch (OperationCanceledException)
        {
            // Expected after the cancellation above.
        }

        _telemetry?.Dispose();
        _end.Dispose();
    }

    private async Task TakeTurnsAsync(string server)
    {
        while (true)
        {
            var isListened = await NextTurnAsync(_end.Token);
            _telemetry?.Dispose();
            _telemetry = isListened ? new HostTelemetry(server) : null;
        }
    }
}
