using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Raft.Messages;

namespace Raft.Benchmarks.Flood;

/// <summary>
/// The measurements taken in the leader's process while it is flooded with commands. Sizes are in bytes, and times in
/// seconds.
/// </summary>
internal sealed record FloodResult(
    double SentIn,
    double CompletedIn,
    long Applied,
    long Overloaded,
    long Others,
    long HeapBefore,
    long HeapPeak,
    long WorkingSetPeak,
    long HeapAfter)
{
    public string Encode() => string.Create(
        CultureInfo.InvariantCulture,
        $"{SentIn:R} {CompletedIn:R} {Applied} {Overloaded} {Others} {HeapBefore} {HeapPeak} {WorkingSetPeak} {HeapAfter}");

    public static FloodResult Decode(string text)
    {
        var parts = text.Split(' ');
        long At(int index) => long.Parse(parts[index], CultureInfo.InvariantCulture);
        double Time(int index) => double.Parse(parts[index], CultureInfo.InvariantCulture);
        return new FloodResult(Time(0), Time(1), At(2), At(3), At(4), At(5), At(6), At(7), At(8));
    }
}

/// <summary>
/// Sends commands to a group's actor as fast as possible, from a few threads that never wait, and counts the responses.
/// </summary>
internal static class FloodLoad
{
    private const int Senders = 2;

    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan CompletionTimeout = TimeSpan.FromMinutes(5);

    public static async Task<FloodResult> RunAsync(ActorSystem system, IActorRef raft, int commands, int bytes)
    {
        var heapBefore = GC.GetTotalMemory(forceFullCollection: true);
        using var measured = new CancellationTokenSource();
        var peaks = SampleAsync(measured.Token);
        var clock = Stopwatch.StartNew();
        var commandsPerSender = commands / Senders;
        var counting = Enumerable.Range(0, Senders).Select(_ =>
        {
            var finished = new TaskCompletionSource<Counts>(TaskCreationOptions.RunContinuationsAsynchronously);
            return (
                Sender: system.ActorOf(Props.Create(() => new ResponseCounter(commandsPerSender, finished))),
                Finished: finished.Task);
        }).ToArray();
        await Task.WhenAll(
            counting.Select(counter => Task.Factory.StartNew(
                () => SendCommands(raft, counter.Sender, commandsPerSender, bytes), TaskCreationOptions.LongRunning)));
        var sentIn = clock.Elapsed;
        var counts = await Task.WhenAll(counting.Select(static counter => counter.Finished)).WaitAsync(CompletionTimeout);
        var completedIn = clock.Elapsed;
        await measured.CancelAsync();
        var (heap, workingSet) = await peaks;
        return new FloodResult(
            sentIn.TotalSeconds, completedIn.TotalSeconds, counts.Sum(static count => count.Applied),
            counts.Sum(static count => count.Overloaded), counts.Sum(static count => count.Others),
            heapBefore, heap, workingSet, GC.GetTotalMemory(forceFullCollection: true));
    }

    /// <summary>Sends the commands, each with its own buffer, as a real high-volume client would.</summary>
    private static void SendCommands(IActorRef raft, IActorRef sender, int commands, int bytes)
    {
        for (var number = 0; number < commands; number++)
        {
            raft.Tell(new Apply(new byte[bytes]), sender);
        }
    }

    private static async Task<(long Heap, long WorkingSet)> SampleAsync(CancellationToken until)
    {
        using var process = Process.GetCurrentProcess();
        var (heap, workingSet) = (0L, 0L);
        while (!until.IsCancellationRequested)
        {
            process.Refresh();
            heap = Math.Max(heap, GC.GetTotalMemory(forceFullCollection: false));
            workingSet = Math.Max(workingSet, process.WorkingSet64);
            await Task.Delay(SampleInterval, CancellationToken.None);
        }

        return (heap, workingSet);
    }

    private sealed record Counts(long Applied, long Overloaded, long Others);

    private sealed class ResponseCounter(int expected, TaskCompletionSource<Counts> finished) : UntypedActor
    {
        private long _applied;
        private long _overloaded;
        private long _others;

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case Applied:
                    _applied++;
                    break;
                case Overloaded:
                    _overloaded++;
                    break;
                default:
                    _others++;
                    break;
            }

            if (_applied + _overloaded + _others == expected)
            {
                finished.SetResult(new Counts(_applied, _overloaded, _others));
            }
        }
    }
}
