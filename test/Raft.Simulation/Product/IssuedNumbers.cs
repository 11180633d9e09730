namespace Raft.Simulation.Product;

/// <summary>The model of fencing tokens, versions and offsets: across every rewind, none is issued twice or decreases.</summary>
internal sealed class IssuedNumbers(SimulatedCluster cluster, string name)
{
    private readonly List<(long Number, TimeSpan At)> _issued = [];

    /// <summary>Records the number that a call, which began at the start, has received.</summary>
    public void Record(long number, TimeSpan start)
    {
        var earlier = _issued.FindLast(one => one.Number == number || (one.Number > number && one.At <= start));
        if (earlier.Number != 0)
        {
            cluster.Report($"a {name} did not increase; {number} follows {earlier.Number} of {earlier.At.TotalSeconds:F3} s");
        }

        _issued.Add((number, cluster.Now));
    }
}
