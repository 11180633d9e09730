using System.Globalization;
using Raft.Simulation.Groups;
using Raft.TestKit.World;

namespace Raft.Simulation.Faults;

/// <summary>A fault or an operator's action in a schedule.</summary>
internal abstract record ScheduledEvent
{
    /// <summary>The fault's position in its seed's full schedule, which identifies it in a replay.</summary>
    public int Number { get; init; }

    /// <summary>The name of the <see cref="FaultKind"/> that generated the fault.</summary>
    public string Kind { get; init; } = string.Empty;

    /// <summary>The virtual time at which the fault is injected.</summary>
    public TimeSpan At { get; init; }

    /// <summary>A human-readable description.</summary>
    protected abstract string Description { get; }

    public sealed override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Number,4}  {At.TotalSeconds,9:F3} s  {Description}");

    protected static string FormatDuration(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:0.###} s");
}

/// <summary>
/// A fault to inject into a group, with all its parameters. Injection draws no random numbers, so a fault behaves the same when
/// shrinking removes the faults around it.
/// </summary>
internal abstract record Fault : ScheduledEvent
{
    /// <summary>Injects the fault. A temporary fault schedules its own end with <see cref="Nemesis.ScheduleAfter"/>.</summary>
    public abstract void Inject(Nemesis nemesis);
}

/// <summary>
/// The context for generating a fault: the random number stream of the fault's kind, and the simulation parameters derived
/// from the seed.
/// </summary>
internal sealed record FaultDraw(SeededRandom Random, Swarm Swarm)
{
    /// <summary>Picks a random server.</summary>
    public ServerId Victim() => CheckedGroup.IdOf(1 + Random.Next(Swarm.AllServers));

    /// <summary>All servers.</summary>
    public IEnumerable<ServerId> Servers => Enumerable.Range(1, Swarm.AllServers).Select(CheckedGroup.IdOf);

    public TimeSpan Seconds(double low, double high) => Random.Between(TimeSpan.FromSeconds(low), TimeSpan.FromSeconds(high));

    /// <summary>Picks a server's downtime.</summary>
    public TimeSpan Downtime() => Swarm.DrawDowntime(Random);

    /// <summary>Picks a duration in seconds, usually up to the first upper bound and occasionally up to the second.</summary>
    public TimeSpan Length(double low, double usualMax, double rareMax) => Seconds(low, Random.Chance(0.2) ? rareMax : usualMax);
}
