using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>
/// Runs the same workloads on several sides. All sides stay running and warm, and take short turns in alternating order, so
/// that a machine's noise affects them alike (docs/reference/performance.md).
/// </summary>
internal sealed class CompareCommand(CommandOptions options, Side[] sides)
{
    private const int WarmUpSecondsPerWorkload = 4;

    private readonly ComparedWorkload[] _workloads = ComparedWorkload.Choose(
        options.Text("workloads", sides.All(static side => side.Load == Side.ByCalls) ? "usual,follower-readers" : "usual"));

    private readonly Comparison _comparison = new([.. sides.Select(static side => side.Name)]);
    private readonly long _rounds = options.Number("rounds", 1);
    private readonly long _turns = options.Number("turns", 11);
    private readonly long _seconds = options.Number("seconds", 1);
    private readonly long _warmUp = options.Number("warm-up", 25);

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions(
            "compare", arguments, "sides", "workloads", "turns", "seconds", "warm-up", "rounds", "hocon", "directory", "output");
        using var catalog = new SideCatalog(options.Text("hocon", string.Empty));
        await new CompareCommand(options, catalog.ParseAll(options.Text("sides", "client,actors,dotnext"))).RunAsync();
        return 0;
    }

    /// <summary>Runs each side for a moment, so that a test notices one that no longer works.</summary>
    public static async Task<int> CheckAsync(string[] arguments)
    {
        var options = new CommandOptions("compare check", arguments, "sides", "directory");
        using var catalog = new SideCatalog(string.Empty);
        var workload = ComparedWorkload.Choose("1")[0];
        var sides = catalog.ParseAll(options.Text("sides", string.Join(',', SideCatalog.Kinds)));
        foreach (var sharing in sides.GroupBy(static side => side.SharedGroup ?? side.Name))
        {
            using var group = sharing.First().NewGroup(options.Directory("compare"));
            group.StartAll();
            foreach (var side in sharing)
            {
                await side.WarmUpAsync(group, workload, seconds: 1);
                Console.WriteLine($"{side.Name} works");
            }
        }

        return 0;
    }

    private async Task RunAsync()
    {
        var seconds = _rounds * sides.Length * (_warmUp + (_workloads.Length * (WarmUpSecondsPerWorkload + (_turns * _seconds))));
        Console.WriteLine($"{_rounds * _turns} turns of {_seconds} s; done after {DateTime.Now.AddSeconds(seconds):HH:mm}");
        for (var round = 0; round < _rounds; round++)
        {
            await RunRoundAsync(round);
        }

        ComparisonTable.Write(_comparison, _workloads, Console.Out);
        var output = options.Results("compare");
        ComparisonFiles.Write(_comparison, _workloads, output);
        Console.WriteLine($"{output}.json and {output}.svg have the details");
    }

    // Each round has new processes, because one process can be a few percent faster than another of the same build.
    private async Task RunRoundAsync(int round)
    {
        var groups = new List<ProcessGroup>();
        try
        {
            foreach (var (position, side) in sides.Index())
            {
                var first = Array.FindIndex(sides, other => other.SharedGroup == side.SharedGroup);
                if (side.SharedGroup is not null && first < position)
                {
                    groups.Add(groups[first]);
                }
                else
                {
                    groups.Add(side.NewGroup($"{options.Directory("compare")}-{position}"));
                    groups[^1].StartAll();
                }

                await side.WarmUpAsync(groups[^1], _workloads[0], _warmUp);
            }

            foreach (var workload in _workloads)
            {
                Console.WriteLine($"{DateTime.Now:HH:mm:ss} round {round + 1} of {_rounds}: {workload.Name}");
                await TakeTurnsAsync(groups, workload, (int)(round * _turns));
            }
        }
        finally
        {
            groups.ForEach(static group => group.Dispose());
        }
    }

    private async Task TakeTurnsAsync(List<ProcessGroup> groups, ComparedWorkload workload, int firstTurn)
    {
        foreach (var (side, group) in sides.Zip(groups))
        {
            await side.WarmUpAsync(group, workload, WarmUpSecondsPerWorkload);
        }

        for (var turn = firstTurn; turn < firstTurn + _turns; turn++)
        {
            foreach (var (position, side) in turn % 2 == 0 ? sides.Index() : sides.Index().Reverse())
            {
                var before = await ResourceUsage.OfAsync(groups[position]);
                var result = await side.RunAsync(groups[position], workload, _seconds);
                var cost = (await ResourceUsage.OfAsync(groups[position])).PerRequest(before, result.Operations);
                _comparison.Turns.Add(new Turn(position, workload.Key, turn, result, cost));
            }
        }
    }
}
