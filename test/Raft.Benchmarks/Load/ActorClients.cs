using System.Diagnostics;
using Akka.Actor;

namespace Raft.Benchmarks.Load;

/// <summary>Closed-loop clients that are actors.</summary>
internal static class ActorClients
{
    /// <summary>Runs some clients until a task completes, and measures their requests after the warm-up.</summary>
    /// <param name="system">The clients' actor system.</param>
    /// <param name="clients">The number of clients.</param>
    /// <param name="sendOf">Returns how a client sends its next request, whose response goes to the given actor.</param>
    /// <param name="until">Ends the run.</param>
    /// <param name="warmUpSeconds">The time that is not measured.</param>
    public static async Task<WorkloadResult> RunAsync(
        ActorSystem system, int clients, Func<int, Action<IActorRef>> sendOf, Task until, double warmUpSeconds)
    {
        var measureFrom = Stopwatch.GetTimestamp() + (long)(warmUpSeconds * Stopwatch.Frequency);
        var results = await Task.WhenAll(Enumerable.Range(0, clients).Select(client =>
        {
            var finished = new TaskCompletionSource<ClientResult>(TaskCreationOptions.RunContinuationsAsynchronously);
            var send = sendOf(client);
            system.ActorOf(Props.Create(() => new ClosedLoopClient(send, measureFrom, until, finished)));
            return finished.Task;
        }));
        if (results.Select(static result => result.FirstFailure).OfType<object>().FirstOrDefault() is { } failure)
        {
            await Console.Error.WriteLineAsync($"A request failed: {failure}");
        }

        return WorkloadResult.Of(
            results.SelectMany(static result => result.Latencies),
            results.Sum(static result => result.Failures),
            Stopwatch.GetElapsedTime(measureFrom).TotalSeconds);
    }
}
