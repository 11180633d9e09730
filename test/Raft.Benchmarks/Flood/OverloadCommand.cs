using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Benchmarks.Processes;
using Raft.Hosting;
using Raft.Messages;
using Raft.TestKit;

namespace Raft.Benchmarks.Flood;

/// <summary>
/// Offers three servers a multiple of what a handler of 10 ms can serve. The callers arrive at a fixed rate, whether or not the
/// earlier ones have been served. The handler sleeps, so the servers can share this process.
/// </summary>
internal static class OverloadCommand
{
    private const string Group = "work";
    private const int SecondsPerInterval = 5;

    private static readonly TimeSpan HandlerTime = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(2);

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("overload", arguments, "factors", "seconds", "kinds", "clients");
        var seconds = (int)options.Number("seconds", 15);
        var clients = (int)Math.Min(3, options.Number("clients", 1));
        var factors = Array.ConvertAll(
            options.Text("factors", "2,4,20").Split(','), static text => int.Parse(text, CultureInfo.InvariantCulture));
        Console.WriteLine(
            "| state machine | load | offered | succeeded | worst 5 s, of capacity | refused | at once | unknown "
            + "| latency before | 2 s after |\n|---|---|---|---|---|---|---|---|---|---|");
        var meetsTargets = true;
        foreach (var kind in options.Text("kinds", "typed,low-level").Split(','))
        {
            foreach (var factor in factors)
            {
                meetsTargets &= await MeasureAsync(kind, factor, seconds, clients);
            }
        }

        return meetsTargets ? 0 : 1;
    }

    private static async Task<bool> MeasureAsync(string kind, int factor, int seconds, int clientCount)
    {
        await using var cluster = RaftTestCluster.Start(3, raft => AddGroup(raft, kind), NullLoggerFactory.Instance);
        var clients = Enumerable.Range(0, clientCount).Select(process => cluster[process].GetClient(Group)).ToList();
        foreach (var client in clients)
        {
            await client.ApplyAsync(new Work(IsSlow: false), TimeSpan.FromMinutes(1));
        }

        // The commands before the spike are fast, so that the leader learns nothing from them.
        var before = await MeasureLatencyAsync(clients[0]);
        var capacity = TimeSpan.FromSeconds(1) / HandlerTime;
        var offered = (int)(factor * capacity * seconds);
        var clock = Stopwatch.StartNew();
        var calls = new List<Task<Call>>();
        while (calls.Count < offered)
        {
            while (calls.Count < Math.Min(offered, factor * capacity * clock.Elapsed.TotalSeconds))
            {
                calls.Add(CallAsync(clients[calls.Count % clientCount], clock));
            }

            await Task.Delay(5);
        }

        var results = await Task.WhenAll(calls);
        await Task.Delay(RecoveryTime);
        var after = await MeasureLatencyAsync(clients[0]);

        var successes = results.Where(static call => call.Failure is null).ToList();
        var worst = Enumerable.Range(0, Math.Max(1, seconds / SecondsPerInterval))
            .Min(interval => successes.Count(call => (int)call.EndedAt.TotalSeconds / SecondsPerInterval == interval))
            / (capacity * SecondsPerInterval);
        var refused = results.Where(static call => call.Failure is Overloaded { Outcome: RaftOutcome.NotDone }).ToList();
        var atOnce = refused.Count(static call => call.EndedAt - call.StartedAt < TimeSpan.FromMilliseconds(100));
        var unknown = results.Count(static call => call.Failure?.Outcome == RaftOutcome.Unknown);
        Console.WriteLine(FormattableString.Invariant(
            $"| {kind} | {factor}x | {offered} | {successes.Count} | {worst:0.00} | {refused.Count} | {atOnce} | {unknown} ")
            + FormattableString.Invariant($"| {before.TotalMilliseconds:0.0} ms | {after.TotalMilliseconds:0.0} ms |"));
        return worst >= 0.9 && unknown < 0.01 * offered && after < (3 * before) + HandlerTime;
    }

    private static void AddGroup(RaftBuilder raft, string kind) => _ = kind switch
    {
        "typed" => raft.AddGroup<TypedWorker>(Group),
        "low-level" => raft.AddGroup(Group, static () => new LowLevelWorker(), typeof(Work)),
        _ => throw new UsageException($"--kinds {kind}: use typed or low-level"),
    };

    /// <summary>Returns the mean, so that it includes a first command that waits behind a backlog.</summary>
    private static async Task<TimeSpan> MeasureLatencyAsync(RaftClient client)
    {
        const int Commands = 20;
        var clock = Stopwatch.StartNew();
        for (var i = 0; i < Commands; i++)
        {
            await client.ApplyAsync(new Work(IsSlow: false), TimeSpan.FromMinutes(5));
        }

        return clock.Elapsed / Commands;
    }

    private static async Task<Call> CallAsync(RaftClient client, Stopwatch clock)
    {
        var startedAt = clock.Elapsed;
        try
        {
            await client.ApplyAsync(new Work(IsSlow: true));
            return new Call(startedAt, clock.Elapsed, null);
        }
        catch (RaftRequestException failed)
        {
            return new Call(startedAt, clock.Elapsed, failed.Failure);
        }
    }

    private static int Run(Work work)
    {
        Thread.Sleep(work.IsSlow ? HandlerTime : TimeSpan.Zero);
        return 1;
    }

    internal sealed record Work(bool IsSlow) : IRaftCommand<int>;

    private sealed record Call(TimeSpan StartedAt, TimeSpan EndedAt, RaftFailure? Failure);

    internal sealed class TypedWorker : TypedStateMachine<int>
    {
        public TypedWorker() => Command<Work, int>(work => State += Run(work));
    }

    private sealed class LowLevelWorker : IStateMachine
    {
        private int _count;

        public object? Apply(in Command command) => _count += Run((Work)command.Value!);

        public object? Query(object query) => _count;

        public IStateMachineSnapshot TakeSnapshot()
        {
            var count = _count;
            return StreamSnapshot.Canonical(stream => stream.Write(BitConverter.GetBytes(count)), "count/1");
        }

        public IStateMachineRestore BeginRestore() =>
            StreamRestore.Of(static stream => new BinaryReader(stream).ReadInt32(), count => _count = count);
    }
}
