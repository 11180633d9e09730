using Raft.Simulation.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Continuously sends leader lease reads to every server that considers itself the leader, to exercise the brief periods in
/// which two servers do so. Other clients rarely hit those periods. Each read must reflect all writes acknowledged before it
/// was sent.
/// </summary>
internal sealed class LeaseReader
{
    private static readonly TimeSpan ReadInterval = TimeSpan.FromMilliseconds(15);

    private readonly SimulatedWorld _world;
    private readonly CheckedGroup _group;
    private readonly History _history;
    private readonly SeededRandom _random;
    private bool _isFinished;

    public LeaseReader(SimulatedWorld world, CheckedGroup group, History history)
    {
        _world = world;
        _group = group;
        _history = history;
        _random = SeededRandom.Stream(world.Seed, "lease reader");
        Act();
    }

    public void Finish() => _isFinished = true;

    private void Act()
    {
        if (_isFinished)
        {
            return;
        }

        foreach (var server in _group.Servers.Where(
            static server => CheckedGroup.Observe(server) is { Role: RaftRole.Leader }))
        {
            Ask(server);
        }

        _world.Schedule(_random.Around(ReadInterval) + TimeSpan.FromTicks(1), null, Act);
    }

    private void Ask(SimulatedServer server)
    {
        var id = _history.NextId();
        var acknowledged = _history.LastAcknowledged;
        var read = new Read((ReadOnlyMemory<byte>)BitConverter.GetBytes(0), ReadConsistency.Lease);
        var address = new ClientRef(_world, _group.Network, $"lease-{id}", response =>
        {
            _history.OnResponseReceived(id);
            if (response is ReadResult result && result.Index < acknowledged)
            {
                _history.Report(
                    $"a lease read on {server.Id} was served at index {result.Index}, but entry {acknowledged} was "
                        + "acknowledged before it was called");
            }
        }, () => _history.OnResponseSent(id));
        _group.Network.Request(server, read, address, incarnation => _history.OnRequestArrived(id, incarnation, read));
    }
}
