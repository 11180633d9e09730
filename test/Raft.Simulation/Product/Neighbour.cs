using Raft.Actors.Node;
using Raft.Actors.Startup;
using Raft.Actors.Storage;

namespace Raft.Simulation.Product;

/// <summary>
/// Stands in for another group that has data in the same storage, beside which a missing group could pass for an added one. Only
/// the list of groups in its directory is real.
/// </summary>
internal sealed class Neighbour
{
    private readonly Dictionary<ServerId, MemoryList> _lists = [];

    /// <summary>Adds the group to a process, as if its server had started and read its journal.</summary>
    public void StartIn(ServerProcess process, RaftEnvironment environment)
    {
        var server = environment.Settings.ServerId;
        _lists.TryAdd(server, new MemoryList());
        var storage = new StorageLocation(string.Empty, Directory: null, EphemeralKind: null) { Groups = _lists[server] };
        var (node, _) = process.Connect(
            environment with { Settings = environment.Settings with { Group = "neighbour" } }, storage: storage);
        node.Init.OnRecovered(new Configuration([new Server(server, "akka.tcp://raft@neighbour:1")]));
        node.Init.TryRemember(isWaiting: false);
    }

    private sealed class MemoryList : IGroupList
    {
        private string[] _groups = [];

        public IReadOnlyCollection<string> Read() => _groups;

        public void Write(IEnumerable<string> groups) => _groups = [.. groups];
    }
}
