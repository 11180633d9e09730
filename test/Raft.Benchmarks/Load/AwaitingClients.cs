using System.Diagnostics;

namespace Raft.Benchmarks.Load;

/// <summary>Tasks that await one request after the other, as applications do.</summary>
internal static class AwaitingClients
{
    /// <summary>Runs them, and measures after the warm-up.</summary>
    /// <param name="clients">How many.</param>
    /// <param name="bytes">The size of a command.</param>
    /// <param name="percentReads">So many of a hundred requests are reads.</param>
    /// <param name="warmUp">Seconds that are not measured.</param>
    /// <param name="seconds">Seconds that are.</param>
    /// <param name="readAsync">Reads; false: that failed.</param>
    /// <param name="writeAsync">Has a command committed; false: that failed.</param>
    public static async Task<WorkloadResult> RunAsync(
        int clients,
        int bytes,
        int percentReads,
        int warmUp,
        int seconds,
        Func<Task<bool>> readAsync,
        Func<byte[], Task<bool>> writeAsync)
    {
        var measureFrom = Stopwatch.GetTimestamp() + (warmUp * Stopwatch.Frequency);
        var end = measureFrom + (seconds * Stopwatch.Frequency);
        var results = await Task.WhenAll(Enumerable.Range(0, clients).Select(client => Task.Run(() => RunAsync(client))));
        return WorkloadResult.Of(
            results.SelectMany(static result => result.Latencies),
            results.Sum(static result => result.Failures),
            Stopwatch.GetElapsedTime(measureFrom).TotalSeconds);

        async Task<ClientResult> RunAsync(int client)
        {
            var (mix, command, latencies, failures) = (new Mix(client, percentReads), new byte[bytes], new List<double>(), 0L);
            for (var sentAt = Stopwatch.GetTimestamp(); sentAt < end; sentAt = Stopwatch.GetTimestamp())
            {
                if (!await (mix.NextIsRead() ? readAsync() : writeAsync(command)))
                {
                    failures++;
                }
                else if (sentAt >= measureFrom)
                {
                    latencies.Add(Stopwatch.GetElapsedTime(sentAt).TotalMilliseconds);
                }
            }

            return new ClientResult(latencies, failures);
        }
    }
}
