using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Counts what a run did, and which of the operator's actions overlapped which faults.</summary>
internal sealed class Coverage(SimulatedWorld world)
{
    private readonly List<StepKind> _running = [];

    public Dictionary<string, int> Counts { get; } = [];

    public Dictionary<(string Action, string Fault), int> Overlaps { get; } = [];

    public int Calls { get; set; }

    public int CallsDone { get; set; }

    public IEnumerable<string> Running => _running.Select(static kind => kind.Name);

    /// <summary>The server that last entered one of the <see cref="RareStates"/>, and when.</summary>
    public (ServerId Server, TimeSpan At) LastMark { get; private set; }

    public void Mark(string state, ServerId server)
    {
        Count(state, server.Value);
        LastMark = (server, world.Elapsed);
    }

    public void Count(string name, string details = "")
    {
        world.RecordEvent(world.Outside, $"{name} {details}");
        Add(name);
    }

    /// <summary>Counts an event without a line in the trace.</summary>
    public void Add(string name) => Counts[name] = Counts.GetValueOrDefault(name) + 1;

    public void Begin(StepKind kind, string details)
    {
        Count(kind.Name, details);
        foreach (var other in _running.Where(other => other.IsFault != kind.IsFault).Distinct())
        {
            var pair = kind.IsFault ? (other.Name, kind.Name) : (kind.Name, other.Name);
            Overlaps[pair] = Overlaps.GetValueOrDefault(pair) + 1;
        }

        _running.Add(kind);
    }

    public void End(StepKind kind)
    {
        world.RecordEvent(world.Outside, $"{kind.Name} ends");
        _running.Remove(kind);
    }
}
