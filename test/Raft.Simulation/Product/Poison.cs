namespace Raft.Simulation.Product;

/// <summary>Lets the handler of the next message or timer kill its process, each time that it runs.</summary>
internal sealed class Poison(TypedService service, EffectKinds kind)
{
    // One attempt without a claim and two with one. A retry or a withdrawn claim that was on its way allows two more.
    private const int MaxDeaths = 5;

    private static readonly TimeSpan RestartTime = TimeSpan.FromMilliseconds(300);

    private readonly int _rewinds = service.Rewinds.Count;
    private string? _victim;
    private int _deaths;

    /// <summary>When the victim's handler last ran, or else when the fault began.</summary>
    public TimeSpan StruckAt { get; private set; } = service.Cluster.Now;

    /// <summary>Called when a handler begins. Its process may be dead afterwards.</summary>
    public void OnHandling(Replica replica, EffectKinds handled, string name)
    {
        // A rewind brings back earlier records of the attempts.
        var cluster = service.Cluster;
        if (handled != kind || cluster.IsHealed || service.IsRewinding || service.Rewinds.Count != _rewinds)
        {
            return;
        }

        _victim ??= name;
        if (name != _victim)
        {
            return;
        }

        StruckAt = cluster.Now;
        cluster.Coverage.Count("killed by a handler", $"{replica.Id} by {name}");
        var process = service.ProcessOf(replica.Id);
        process.Kill();
        cluster.World.Schedule(RestartTime, null, () => service.ProcessOf(replica.Id).StartProcess());
        if (++_deaths > MaxDeaths)
        {
            cluster.Report($"a handler keeps killing leaders; {kind} {name}");
        }
    }
}
