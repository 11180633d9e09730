using Raft.Simulation.Registers;

namespace Raft.Simulation.Faults;

/// <summary>
/// Sends the leader a poison command, which makes every state machine throw. An operator then skips the entry.
/// </summary>
internal sealed record Poison : Fault
{
    /// <summary>
    /// The maximum number of poison commands per run. Skipping each takes several seconds of the time in which the group must
    /// converge, which eleven in a row exceed.
    /// </summary>
    public const int MaxCount = 4;

    protected override string Description => "a command that makes every state machine throw";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.PoisonCount < MaxCount && nemesis.Group.Leader is { } leader)
        {
            nemesis.PoisonCount++;
            var command = new RegisterCommand(0, OperationKind.Poison, 0, 0, 0);
            nemesis.Operator.Ask(leader, new Apply(command.ToBytes()));
        }
    }
}
