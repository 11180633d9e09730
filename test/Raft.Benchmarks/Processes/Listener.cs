using System.Diagnostics;
using Raft.Host.Telemetry;

namespace Raft.Benchmarks.Processes;

/// <summary>
/// Listens to a server's metrics as Raft.Host does: always, or every other turn. Turns begin at the same moments in all processes
/// of a machine, which have one monotonic clock.
/// </summary>
internal sealed class Listener : IAsyncDisposable
{
    /// <summary>How long a turn is.</summary>
    public static readonly TimeSpan Turn = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _end = new();
    private readonly Task _turns;
    private HostTelemetry? _telemetry;

    /// <summary>Begins to listen.</summary>
    /// <param name="server">The server's id.</param>
    /// <param name="isInTurn">Whether it does so only every other turn.</param>
    public Listener(string server, bool isInTurn)
    {
        _telemetry = new HostTelemetry(server);
        _turns = isInTurn ? TakeTurnsAsync(server) : Task.CompletedTask;
    }

    private static long Current => (long)(Stopwatch.GetElapsedTime(0) / Turn);

    /// <summary>Waits for the next turn.</summary>
    /// <returns>Whether somebody listens in it.</returns>
    public static async Task<bool> NextTurnAsync(CancellationToken cancellation = default)
    {
        // A delay may end a little too early.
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
            // As it was told.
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
