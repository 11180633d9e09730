using System.Diagnostics;
using System.Globalization;
using Raft.Simulation.Product;
using Raft.Simulation.Seeds;

namespace Raft.Simulation.Commands;

/// <summary>Runs a range of seeds in parallel and prints a summary.</summary>
internal static class RunCommand
{
    private const int MaxShown = 100;

    public static int Run(string[] args)
    {
        var arguments = new Arguments(
            args, "--kind", "--with", "--from", "--seeds", "--time", "--parallel", "--seconds",
            "--until-violation!", "--overlaps!");
        var from = (ulong)(arguments.Number("--from") ?? 1);
        var time = arguments.Seconds("--time");
        var seeds = arguments.Number("--seeds") ?? (time is null ? 1000 : long.MaxValue);
        var parallel = arguments.Number("--parallel") ?? Environment.ProcessorCount;
        var options = new SimulationOptions { Duration = arguments.Seconds("--seconds") ?? TimeSpan.FromSeconds(60) };
        var kinds = CaseArguments.KindOf(arguments) is { } only ? [only] : Enum.GetValues<SimulationKind>();
        var stopsEarly = arguments.Has("--until-violation");
        var clock = Stopwatch.StartNew();
        var total = new Totals(seeds, time, clock);

        // Print the first seed now, because a run that runs out of memory prints nothing more.
        Console.WriteLine($"starting at seed {from}, {parallel} at a time");
        var selected = SelectSeeds(from, options, arguments.Text("--with"));
        SeedThreads.Run((int)parallel, selected.TakeWhile((_, started) => MayStart(started)), seed =>
        {
            total.Begin(seed);
            var ofSeed = options with { Kind = kinds[seed % (ulong)kinds.Length] };
            var startedAt = clock.Elapsed;
            var result = RunOne(seed, ofSeed);
            total.Add(result, ofSeed, clock.Elapsed - startedAt);
        });
        total.Print();
        if (kinds.Contains(SimulationKind.Product))
        {
            total.PrintUnreached();
        }

        if (arguments.Has("--overlaps"))
        {
            total.PrintOverlaps();
        }

        return total.HasViolations ? 1 : 0;

        bool MayStart(int started) => started < seeds && !(clock.Elapsed > time) && !(stopsEarly && total.HasViolations);
    }

    /// <summary>Returns the seeds that draw all of the comma-separated features, faults and actions.</summary>
    public static IEnumerable<ulong> SelectSeeds(ulong from, SimulationOptions options, string? with)
    {
        var required = ParseRequired(with);
        return SeedThreads.From(from).Where(seed => required.Length == 0 || HasDrawn(seed, options, required));
    }

    private static string[] ParseRequired(string? text)
    {
        var names = text?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [];
        string[] known =
            [.. ClusterPlan.FeatureNames, .. ClusterPlan.OptionNames, .. Step.Kinds.Select(static kind => kind.Name)];
        return names.Except(known).FirstOrDefault() is { } unknown
            ? throw new UsageException($"no seed draws '{unknown}'; use {string.Join(", ", known)}")
            : names;
    }

    private static bool HasDrawn(ulong seed, SimulationOptions options, string[] names) => !names
        .Except(ClusterPlan.Draw(seed).Features)
        .Except(ClusterPlan.Draw(seed).Options)
        .Except(Step.DrawSchedule(seed, options.Duration).Faults.Select(static step => step.Kind))
        .Any();

    public static SimulationResult RunOne(ulong seed, SimulationOptions options)
    {
        try
        {
            return Seeds.Simulation.Run(seed, options);
        }
        catch (Exception failure)
        {
            return new SimulationResult(
                seed, 0, [$"the simulation itself failed: {failure}"], TimeSpan.Zero, 0, 0, 0, 0, 0, new Dictionary<string,
                int>(), 0, 0, 0, string.Empty);
        }
    }

    private sealed class Totals(long seeds, TimeSpan? time, Stopwatch clock)
    {
        private readonly Lock _lock = new();
        private long _seeds;
        private long _steps;
        private long _messages;
        private long _elections;
        private long _crashes;
        private long _partitions;
        private long _committed;
        private long _operations;
        private long _operationsDone;
        private long _violations;
        private TimeSpan _virtualTime;
        private readonly SortedDictionary<string, long> _faults = new(StringComparer.Ordinal);
        private readonly SortedSet<ulong> _running = [];
        private readonly Dictionary<(string Action, string Fault), long> _overlaps = [];
        private (ulong Seed, SimulationKind Kind, TimeSpan Time) _slowest;
        private TimeSpan _shownAt;

        public bool HasViolations => _violations > 0;

        public void Begin(ulong seed)
        {
            lock (_lock)
            {
                _running.Add(seed);
            }
        }

        public void Add(SimulationResult result, SimulationOptions options, TimeSpan duration)
        {
            lock (_lock)
            {
                _running.Remove(result.Seed);
                _seeds++;
                _steps += result.Steps;
                _messages += result.Messages;
                _elections += result.Elections;
                _crashes += result.Crashes;
                _partitions += result.Partitions;
                _committed += result.Committed;
                _operations += result.Operations;
                _operationsDone += result.OperationsDone;
                _virtualTime += result.VirtualTime;
                if (duration > _slowest.Time)
                {
                    _slowest = (result.Seed, options.Kind, duration);
                }

                foreach (var (kind, times) in result.Faults)
                {
                    _faults[kind] = _faults.GetValueOrDefault(kind) + times;
                }

                foreach (var (pair, times) in result.Overlaps)
                {
                    _overlaps[pair] = _overlaps.GetValueOrDefault(pair) + times;
                }

                if (result.Violations.Count > 0 && ++_violations <= MaxShown)
                {
                    Console.WriteLine($"\rseed {result.Seed} breaks a rule:");
                    foreach (var violation in result.Violations)
                    {
                        Console.WriteLine($"  {violation}");
                    }

                    Console.WriteLine($"  {CaseArguments.FormatCommandLine("replay", result.Seed, options)}");
                    Console.WriteLine($"  {CaseArguments.FormatCommandLine("shrink", result.Seed, options)}");
                }

                ShowProgress();
            }
        }

        /// <summary>Shows a progress bar on a terminal, or a periodic status line if the output is redirected.</summary>
        private void ShowProgress()
        {
            var elapsed = clock.Elapsed;
            if (elapsed - _shownAt < (Console.IsErrorRedirected ? TimeSpan.FromSeconds(15) : TimeSpan.FromSeconds(1)))
            {
                return;
            }

            _shownAt = elapsed;
            if (Console.IsErrorRedirected)
            {
                // List the running seeds, so that a crash after this line can be traced to one of them.
                var memory = Environment.WorkingSet / (1024 * 1024);
                Console.Error.WriteLine(
                    $"{_seeds} seeds, {_violations} violations, {memory} MiB; running: {string.Join(", ", _running)}");
                return;
            }

            var done = (int)(30 * Math.Min(1, Math.Max((double)_seeds / seeds, elapsed / (time ?? TimeSpan.MaxValue))));
            Console.Error.Write(
                $"\r[{new string('#', done)}{new string('.', 30 - done)}] {_seeds} seeds, {_violations} violations ");
        }

        public void PrintUnreached() => Console.WriteLine(
            $"never reached       {string.Join(", ", RareStates.Names.Except(_faults.Keys).DefaultIfEmpty("none"))}");

        public void PrintOverlaps()
        {
            var faults = Step.Kinds.Where(static kind => kind.IsFault).Select(static kind => kind.Name).ToList();
            Console.WriteLine($"\n| | {string.Join(" | ", faults)} |\n|---|{string.Concat(faults.Select(static _ => "---|"))}");
            foreach (var action in Step.Kinds.Where(static kind => !kind.IsFault))
            {
                var counts = faults.Select(fault => _overlaps.GetValueOrDefault((action.Name, fault)));
                Console.WriteLine($"| {action.Name} | {string.Join(" | ", counts)} |");
            }
        }

        public void Print()
        {
            var minutes = clock.Elapsed.TotalMinutes;
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"""

                 seeds               {_seeds,12:N0}   {_seeds / minutes:N0} per minute
                 virtual hours       {_virtualTime.TotalHours,12:N2}   {_virtualTime.TotalHours / minutes:N2} per minute
                 steps               {_steps,12:N0}
                 messages            {_messages,12:N0}
                 elections           {_elections,12:N0}
                 crashes             {_crashes,12:N0}
                 network partitions  {_partitions,12:N0}
                 committed entries   {_committed,12:N0}
                 client operations   {_operations,12:N0}   {_operationsDone:N0} done
                 slowest seed        {_slowest.Seed,12}   {_slowest.Kind}, {_slowest.Time.TotalSeconds:N1} s
                 violations          {_violations,12:N0}
                 faults              {string.Join(", ", _faults.Select(static fault => $"{fault.Key} {fault.Value}"))}
                 """));
        }
    }
}
