namespace Raft.Simulation.Faults;

/// <summary>
/// A kind of fault and its generator. Each kind has its own random stream, named after the kind, so adding a kind does not
/// change the faults that the others generate.
/// </summary>
/// <param name="Name">The name shown in schedules and run summaries.</param>
/// <param name="Draw">Generates all faults of this kind, with their injection times, for a run of the given duration.</param>
internal sealed partial record FaultKind(string Name, Func<FaultDraw, TimeSpan, IEnumerable<Fault>> Draw)
{
    /// <summary>Creates a kind of fault that recurs in some seeds, at a rate that each seed chooses.</summary>
    public static FaultKind Recurring(string name, Func<FaultDraw, Fault> draw) =>
        new(name, (from, duration) => Repeat(from, duration, draw));

    /// <summary>
    /// Creates a kind of fault that lasts for a period: the whole run in most seeds, and intermittent periods in the others.
    /// </summary>
    public static FaultKind Sustained(string name, Func<FaultDraw, TimeSpan, Fault?> draw) =>
        new(name, (from, duration) => Alternate(from, duration, draw));

    private static IEnumerable<Fault> Repeat(FaultDraw from, TimeSpan duration, Func<FaultDraw, Fault> draw)
    {
        if (!from.Random.Chance(from.Swarm.FaultKindRate))
        {
            yield break;
        }

        var interval = TimeSpan.FromSeconds(from.Random.Pick(2, 5, 15));
        for (var at = from.Random.Around(interval); at < duration; at += from.Random.Around(interval))
        {
            yield return draw(from) with { At = at };
        }
    }

    private static IEnumerable<Fault> Alternate(FaultDraw from, TimeSpan duration, Func<FaultDraw, TimeSpan, Fault?> draw)
    {
        if (from.Random.Chance(0.6))
        {
            if (draw(from, duration) is { } always)
            {
                yield return always;
            }

            yield break;
        }

        var interval = TimeSpan.FromSeconds(from.Random.Pick(5, 15));
        for (var at = from.Random.Around(interval); at < duration; at += from.Random.Around(interval))
        {
            var length = from.Random.Around(interval);
            if (draw(from, length) is { } now)
            {
                yield return now with { At = at };
            }

            at += length;
        }
    }
}
