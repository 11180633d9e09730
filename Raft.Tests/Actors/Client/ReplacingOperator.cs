using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// A simulated operator that replaces the group's original servers with spare servers, one at a time. Some removed servers
/// are left running.
/// </summary>
internal sealed class ReplacingOperator
{
    private readonly LivenessWorld _world;
    private readonly SeededRandom _random;
    private int _replaced;

    public ReplacingOperator(LivenessWorld world)
    {
        (_world, _random) = (world, SeededRandom.Stream(world.World.Seed, "operator"));
        StepLater();
    }

    /// <summary>The number of original servers that are still members.</summary>
    public int Remaining => _world.Originals.Length - _replaced;

    /// <summary>
    /// Whether the last original server may be replaced. A client must refresh its server list once while a server on that list
    /// is still a connected member (docs/reference/clients.md, How a client finds the group), and faults may prevent that.
    /// </summary>
    public bool MayReplaceLast { get; set; }

    private void StepLater() => _world.World.Schedule(_random.Around(TimeSpan.FromSeconds(1)), null, () =>
    {
        if (_world.Group.Leader is { } leader && (MayReplaceLast || Remaining > 1))
        {
            Step(leader, _world.Originals[_replaced], _world.Group.Servers[_world.Originals.Length + _replaced]);
        }

        if (Remaining > 0)
        {
            StepLater();
        }
    });

    private void Step(SimulatedServer leader, SimulatedServer old, SimulatedServer spare)
    {
        var state = leader.Observe()!.Value;
        if (!state.Configuration.IsVoter(spare.Id))
        {
            _world.Group.Ask(leader, new AddVoter(spare.Id, spare.Address), static _ => { });
        }
        else if (state.Configuration.Contains(old.Id))
        {
            _world.Group.Ask(leader, new RemoveServer(old.Id), static _ => { });
        }
        else if (state.CommitIndex == state.Log.LastIndex)
        {
            _replaced++;
            _world.World.RecordEvent(_world.World.Outside, $"{spare.Id} has replaced {old.Id}");
            if (_random.Chance(0.7))
            {
                _world.Group.Decommission(old);
            }
        }
    }
}
