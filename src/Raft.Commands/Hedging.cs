namespace Raft.Commands;

/// <summary>
/// Sends a hedged request. A frozen server still accepts connections, so no timeout can tell it from a slow one. The next server
/// is therefore asked as well, and the slow one may still win.
/// </summary>
internal static class Hedging
{
    public const string Remedy = "Name a running server with --url or RAFT_URL, which also take several";

    /// <summary>How long a server is the only one that is asked.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);

    /// <summary>Returns the result of the first attempt that succeeds, and cancels the others.</summary>
    /// <param name="servers">The servers, in the order in which they are tried.</param>
    /// <param name="delay">When the next attempt begins, unless an earlier one fails first.</param>
    /// <param name="attempt">Sends an idempotent request. It fails with <see cref="HttpRequestException"/>.</param>
    /// <param name="cancellationToken">Cancels all attempts.</param>
    /// <exception cref="HttpRequestException">All attempts failed; the message lists each failure.</exception>
    public static async Task<T> FirstAsync<T>(
        IEnumerable<Uri> servers, TimeSpan delay, Func<Uri, CancellationToken, Task<T>> attempt,
        CancellationToken cancellationToken)
    {
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var running = new List<Task<T>>();
        var reasons = new List<string>();
        var wasSilent = false;
        using var next = servers.GetEnumerator();
        try
        {
            for (var hasNext = next.MoveNext(); hasNext || running.Count > 0;)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (hasNext)
                {
                    running.Add(attempt(next.Current, race.Token));
                    hasNext = next.MoveNext();
                }

                var untilNext = Task.Delay(hasNext ? delay : Timeout.InfiniteTimeSpan, race.Token);
                await Task.WhenAny([.. running, untilNext]);
                if (running.Find(static task => task.IsCompleted) is not { } ended)
                {
                    continue;
                }

                running.Remove(ended);
                try
                {
                    return await ended;
                }
                catch (HttpRequestException failure)
                {
                    reasons.Add(failure.Message);
                    wasSilent |= failure.StatusCode is null;
                }
            }
        }
        finally
        {
            await race.CancelAsync();
            foreach (var loser in running)
            {
                await ((Task)loser).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (loser.IsCompletedSuccessfully && await loser is IDisposable result)
                {
                    result.Dispose();
                }
            }
        }

        // A response has its own remedy, and its URL may be right.
        throw new HttpRequestException(string.Join("; ", reasons) + (wasSilent ? $". {Remedy}" : null));
    }
}
