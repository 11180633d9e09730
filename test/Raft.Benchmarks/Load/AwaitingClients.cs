using System.Diagnostics;

namespace Raft.Benchmarks.Load;

/// <summary>Closed-loop clients: tasks that await one request at a time, as applications do.</summary>
internal static class AwaitingClients
{
    /// <summary>Runs the clients, and measures their requests after the warm-up.</summary>
    /// <param name="clients">The number of concurrent clients.</param>
    /// <param name="bytes">The size of a command.</param>
    /// <param name="percentReads">The percentage of requests that are reads.</param>
    /// <param name="warmUp">The warm-up time in seconds, which is not measured.</param>
    /// <param name="seconds">The measurement time in seconds.</param>
    /// <param name="readAsync">Performs a read, and returns whether it succeeded.</param>
    /// <param name="writeAsync">Commits a command, and returns whether it succeeded.</param>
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
            var (mix, command, latencies, failures) =
                (new ReadWriteMix(client, percentReads), new byte[bytes], new List<double>(), 0L);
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
