using System.Diagnostics;
using System.Globalization;

namespace Raft.Benchmarks.Failover;

/// <summary>
/// Retries a command on this server until one commits, and records when. The timestamp is from the machine's monotonic clock,
/// which all processes share.
/// </summary>
internal sealed class CommitProbe(Func<byte[], Task<bool>> tryCommit)
{
    // A shorter retry delay would take a significant share of a CPU core away from the election.
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(5);

    private readonly byte[] _command = new byte[256];
    private int _probe;
    private Task<long> _first = Task.FromResult(0L);

    public string Start()
    {
        // Incrementing the probe number stops the previous probe if it is still retrying.
        _first = RunAsync(Interlocked.Increment(ref _probe));
        return "started";
    }

    /// <summary>Returns the timestamp of the first commit, or 0 if there has been none yet.</summary>
    public async Task<string> FirstAsync() =>
        (_first.IsCompleted ? await _first : 0).ToString(CultureInfo.InvariantCulture);

    private async Task<long> RunAsync(int probe)
    {
        await Task.Yield();
        while (probe == Volatile.Read(ref _probe))
        {
            if (await tryCommit(_command))
            {
                return Stopwatch.GetTimestamp();
            }

            await Task.Delay(RetryDelay);
        }

        return 0;
    }
}
