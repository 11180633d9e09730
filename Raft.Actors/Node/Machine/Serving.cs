using Raft.Actors.Node.Identity;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Machine;

/// <summary>Whether this server can answer from its own state. Its status, its heartbeats and its reads all ask here.</summary>
internal sealed class Serving(NodeState state, GroupFounding founding, MachineState machine)
{
    /// <summary>The gravest reason why it cannot; null where it can.</summary>
    public string? WhyNot =>
        state.Safety.NotServing
        ?? founding.InWords
        ?? machine.WhyNoState
        ?? (machine.IsHeldBack ? "it waits to learn whether an entry that it has not applied is skipped" : null);
}
