namespace Raft.Simulation.Product;

/// <summary>
/// Checks that no write follows a later write of the same sender in a key's list. Writes are numbered in the order sent. The
/// lists are part of the replicated state, so the rule also holds across restores and recoveries.
/// </summary>
internal sealed class SenderOrder(SimulatedCluster cluster)
{
    private readonly Dictionary<long, int> _senders = [];

    public void OnSent(long write, int sender) => _senders[write] = sender;

    /// <summary>Judges the last write of a list, which a replica has just applied.</summary>
    public void OnAppended(string key, long[] list)
    {
        var write = list[^1];
        if (!_senders.TryGetValue(write, out var sender))
        {
            return;
        }

        foreach (var later in list.Where(other => other > write && _senders.GetValueOrDefault(other, -1) == sender).Take(1))
        {
            cluster.Report($"a command was applied after a later one of its sender; {write} after {later} in {key}");
        }
    }
}
