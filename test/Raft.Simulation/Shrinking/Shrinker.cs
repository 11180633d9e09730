using Raft.Simulation.Faults;
using Raft.Simulation.Seeds;
using Raft.TestKit.Checking;

namespace Raft.Simulation.Shrinking;

/// <summary>A seed and the options under which it fails.</summary>
internal sealed record FailingCase(ulong Seed, SimulationOptions Options, SimulationResult Result)
{
    public Schedule Schedule => Options.ScheduleOf(Seed);
}

/// <summary>
/// Shrinks a failing seed to fewer faults, clients and keys and a shorter run, while the same kind of violation still occurs.
/// Each removal changes everything that follows it, so each attempt tries a few variants of the seed (the same faults with
/// different random timing), and more of them when shrinking stalls.
/// </summary>
internal sealed class Shrinker(ulong seed, SimulationOptions options, int maxRuns = 1500)
{
    private const int MaxVariants = 12;

    private FailingCase? _best;
    private int _variants = 3;
    private string _kind = string.Empty;

    /// <summary>The number of simulations run so far.</summary>
    public int Runs { get; private set; }

    /// <summary>A callback that receives each smaller failing case.</summary>
    public Action<FailingCase>? Shrunk { get; init; }

    /// <summary>Shrinks the seed.</summary>
    /// <returns>The smallest failing case found, or null if the seed does not fail.</returns>
    public FailingCase? Shrink()
    {
        var whole = options with { KeepsText = false, Schedule = options.ScheduleOf(seed) };
        var result = RunOnce(whole);
        if (result.Violations.Count == 0)
        {
            return null;
        }

        _kind = ViolationKind.Of(result.Violations[0]);
        Keep(whole, result);
        while (_variants <= MaxVariants && Runs < maxRuns)
        {
            var before = SizeOf(_best!);
            ShortenTail();
            DeltaDebugging.Reduce(_best!.Schedule.Faults, ReduceTo);
            if (options.Kind != SimulationKind.Product)
            {
                ReduceClients();
                ReduceKeys();
            }

            if (SizeOf(_best!) == before)
            {
                // The smaller the case, the fewer interleavings still fail, so try more variants.
                _variants *= 4;
            }
        }

        return _best;
    }

    private IReadOnlyList<ScheduledEvent>? ReduceTo(IReadOnlyList<ScheduledEvent> faults) =>
        Attempt(_best!.Options with { Schedule = new Schedule(faults), Until = WithSlack(End(_best.Options)) })
            ? _best!.Schedule.Faults
            : null;

    private void ReduceClients()
    {
        for (var clients = 1; clients < _best!.Options.SwarmOf(seed).Load.Clients; clients++)
        {
            if (Attempt(_best.Options with { Clients = clients }))
            {
                return;
            }
        }
    }

    private void ReduceKeys()
    {
        for (var keys = 1; keys < _best!.Options.SwarmOf(seed).Load.Keys; keys++)
        {
            if (Attempt(_best.Options with { Keys = keys }))
            {
                return;
            }
        }
    }

    /// <summary>
    /// Tries to end the run earlier. This helps with violations that are detected only after all faults (liveness,
    /// linearizability).
    /// </summary>
    private void ShortenTail()
    {
        foreach (var part in new[] { 0.25, 0.5, 0.75, 0.9 })
        {
            if (Attempt(_best!.Options with { Until = RoundUp(End(_best.Options) * part) }))
            {
                return;
            }
        }
    }

    private bool Attempt(SimulationOptions smaller)
    {
        // The variant that produced the current case is the most likely to fail again.
        foreach (var variant in Enumerable.Range(0, _variants).Prepend(smaller.Variant).Distinct())
        {
            if (Runs >= maxRuns)
            {
                return false;
            }

            var candidate = smaller with { Variant = variant };
            var result = RunOnce(candidate);
            if (result.Violations.Count > 0 && ViolationKind.Of(result.Violations[0]) == _kind)
            {
                Keep(candidate, result);
                return true;
            }
        }

        return false;
    }

    private SimulationResult RunOnce(SimulationOptions runOptions)
    {
        Runs++;
        return Seeds.Simulation.Run(seed, runOptions);
    }

    /// <summary>Records a case as the smallest so far, truncated at its violation.</summary>
    private void Keep(SimulationOptions found, SimulationResult result)
    {
        if (result.VirtualTime < End(found))
        {
            // Later events cannot affect the violation, so a run that ends here is identical up to that point.
            var end = RoundUp(result.VirtualTime);
            found = found with
            {
                Until = end,
                Schedule = new Schedule([.. found.ScheduleOf(seed).Faults.Where(fault => fault.At <= end)]),
            };
        }

        _best = new FailingCase(seed, found, result);
        Shrunk?.Invoke(_best);
    }

    private int SizeOf(FailingCase failing) =>
        failing.Schedule.Faults.Count + failing.Options.SwarmOf(seed).Load.Clients + failing.Options.SwarmOf(seed).Load.Keys
            + (int)End(failing.Options).TotalSeconds;

    /// <summary>Extends the end time, because the violation may occur slightly later when there are fewer faults.</summary>
    private TimeSpan WithSlack(TimeSpan end)
    {
        var later = end + TimeSpan.FromSeconds(3);
        return later < End(options) ? later : End(options);
    }

    private static TimeSpan End(SimulationOptions options) => options.Until ?? options.Duration;

    /// <summary>Rounds up to a whole millisecond, which is easy to type and never earlier than the violation.</summary>
    private static TimeSpan RoundUp(TimeSpan time) => TimeSpan.FromMilliseconds(Math.Floor(time.TotalMilliseconds) + 1);
}
