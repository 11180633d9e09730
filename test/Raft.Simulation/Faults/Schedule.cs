using Raft.Simulation.Groups;
using Raft.TestKit.World;

namespace Raft.Simulation.Faults;

/// <summary>All faults of one run in time order. The schedule is plain data, generated before the run starts.</summary>
internal sealed record Schedule(IReadOnlyList<ScheduledEvent> Faults)
{
    public static Schedule None { get; } = new([]);

    /// <summary>Generates a seed's full schedule. The faults are numbered from 1 in time order.</summary>
    public static Schedule Draw(ulong seed, Swarm swarm, TimeSpan duration)
    {
        Fault[] faults =
        [
            .. FaultKind.All
                .SelectMany(kind => kind
                    .Draw(new FaultDraw(SeededRandom.Stream(seed, $"fault {kind.Name}"), swarm), duration)
                    .Select(fault => fault with { Kind = kind.Name }))
                .OrderBy(static fault => fault.At),
        ];

        // Configuration changes may leave only two voters. Two voters survive neither snapshot damage (see SnapshotDamage) nor an
        // address change while there is no leader: an uncommitted configuration of two needs both, and no leader can distribute
        // the new address. Three voters survive either fault but not both, because one server without a state and one at an
        // unknown address leave no majority.
        var changesVoters = faults.Any(static fault => fault is MembershipChange);
        var damages = faults.Any(static fault => fault is SnapshotDamage);
        return new([.. faults
            .Where(fault => fault is not SnapshotDamage || !changesVoters)
            .Where(fault => fault is not AddressChange || !(changesVoters || damages))
            .Select(static (fault, index) => fault with { Number = index + 1 })]);
    }

    /// <summary>Returns the subset of faults with the given numbers, without renumbering them.</summary>
    public Schedule Only(IReadOnlySet<int> numbers) => new([.. Faults.Where(fault => numbers.Contains(fault.Number))]);

    public override string ToString() => string.Join(Environment.NewLine, Faults);
}
