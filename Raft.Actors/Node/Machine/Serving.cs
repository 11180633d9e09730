using Raft.Actors.Node.Identity;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Machine;

/// <summary>
/// Determines whether this server can serve clients from its own state. Used by the status, heartbeat responses and reads.
/// </summary>
internal sealed class Serving(NodeState state, GroupFounding founding, MachineState machine)
{
    /// <summary>The most serious reason why the server cannot serve; null if it can.</summary>
    public string? WhyNot =>
        state.Safety.NotServing
        ?? founding.InWords
        ?? machine.WhyNoState
        ?? (machine.IsHeldBack ? "it waits to learn whether an unapplied entry is skipped" : null);
}
