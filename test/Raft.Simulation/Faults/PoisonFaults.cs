using Raft.Simulation.Registers;

namespace Raft.Simulation.Faults;

/// <summary>
/// Sends the leader a poison command, which makes every state machine throw. An operator then skips the entry.
/// </summary>
internal sealed record Poison : Fault
{
    /// <summary>
    /// The maximum number of poison commands per run. Skipping each takes several seconds of the time in which the group must
    /// converge (seed 780001644 had eleven in a row).
    /// </summary>
    public const int Most = 4;

    protected override string What => "a command that makes every state machine throw";

    public override void Strike(Nemesis nemesis)
    {
        if (nemesis.Poisons < Most && nemesis.Group.Leader is { } leader)
        {
            nemesis.Poisons++;
            var command = new RegisterCommand(0, OperationKind.Poison, 0, 0, 0);
            nemesis.Operator.Ask(leader, new Apply(command.ToBytes()));
        }
    }
}
