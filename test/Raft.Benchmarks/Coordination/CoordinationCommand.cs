using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Load;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Coordination;

/// <summary>
/// Measures a contended lock against an uncontended one, and a rate limit against Redis. The callers run in three processes,
/// which on our side are also the servers.
/// </summary>
internal static class CoordinationCommand
{
    private const int Callers = 32;

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("coordination", arguments, "turns", "seconds", "directory");
        var seconds = options.Number("seconds", 3);
        var directory = options.Directory("coordination");
        using var raft = new CoordinationProcesses(Path.Combine(directory, "raft"), usesRedis: false);
        using var redis = new CoordinationProcesses(Path.Combine(directory, "redis"), usesRedis: true);
        raft.StartAll();
        redis.StartAll();

        var turns = new List<Turn>();

        // The first three turns are the warm-up.
        for (var number = -3; number < options.Number("turns", 9); number++)
        {
            var (alone, shared) = await InTurnAsync(
                number, () => RunAloneAsync(raft, seconds), () => RunTogetherAsync(raft, "lock", seconds));
            var (ours, theirs) = await InTurnAsync(
                number, () => RunTogetherAsync(raft, "limit", seconds), () => RunTogetherAsync(redis, "limit", seconds));
            turns.AddRange(number < 0 ? [] : [new Turn(alone, shared, ours, theirs)]);
        }

        Report($"one lock, {Callers} callers", static turn => turn.SharedLock, "one caller", static turn => turn.OwnLock);
        Report($"one rate limit, {Callers} callers", static turn => turn.Limit, "Redis", static turn => turn.RedisLimit);
        return 0;

        void Report(string name, Func<Turn, double> rate, string yardstick, Func<Turn, double> other) => Console.WriteLine(
            $"{name}: {Comparison.Median([.. turns.Select(rate)]):N0}/s; {yardstick}: "
            + $"{Comparison.Median([.. turns.Select(other)]):N0}/s; "
            + $"ratio {RatioEstimate.Of(turns.Select(turn => rate(turn) / other(turn)))}");
    }

    /// <summary>Runs two workloads, and alternates which of them is first.</summary>
    private static async Task<(double, double)> InTurnAsync(int turn, Func<Task<double>> left, Func<Task<double>> right)
    {
        if (turn % 2 == 0)
        {
            return (await left(), await right());
        }

        var rightRate = await right();
        return (await left(), rightRate);
    }

    /// <summary>Runs one caller in each process after the other, because the one beside the leader is faster.</summary>
    public static async Task<double> RunAloneAsync(ProcessGroup group, long seconds)
    {
        var rates = new List<double>();
        foreach (var node in group.Running)
        {
            rates.Add(await RunAsync(node, "lock", callers: 1, 1000 * seconds / group.Count));
        }

        return rates.Average();
    }

    public static async Task<double> RunTogetherAsync(ProcessGroup group, string workload, long seconds)
    {
        var rates = await Task.WhenAll(group.Running.Select(
            (node, index) => RunAsync(node, workload, (Callers + index) / group.Count, 1000 * seconds)));
        return rates.Sum();
    }

    private static async Task<double> RunAsync(NodeProcess node, string workload, int callers, long milliseconds) =>
        WorkloadResult.Decode(await node.AskAsync($"{workload} {callers} {milliseconds}")).OperationsPerSecond;

    private sealed record Turn(double OwnLock, double SharedLock, double Limit, double RedisLimit);
}
