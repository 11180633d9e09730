using Akka.Event;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Services.Restore;

/// <summary>Keeps the <see cref="InitRule"/> informed of the group, and reports a group that waits for <c>init</c>.</summary>
internal sealed class InitTracker(NodeState state, NodeOutput output, InitRule rule)
{
    /// <summary>Describes a group that does not serve yet; otherwise null.</summary>
    public NewGroupStatus? Status => state.Configuration is { IsWaiting: true } or { IsEmpty: true } ? rule.Status : null;

    public void OnRecovered()
    {
        rule.OnRecovered(state.Configuration);
        RememberGroup();
    }

    /// <summary>Lets the process's other groups know of this one, which then waits if its directory goes missing.</summary>
    public void RememberGroup()
    {
        if (!state.Configuration.IsEmpty && rule.TryRemember(state.Configuration.IsWaiting) is { } failure)
        {
            output.Logger.Warning(
                "{Server} failed to record its group in the directories of the other groups, and tries again at its next start: "
                + "{Reason}",
                state.Name, failure);
        }
    }

    public void OnElected()
    {
        if (state.Configuration.IsWaiting && rule.Status is { NeedsInit: true } waiting)
        {
            output.Logger.Warning("{Server} waits for an operator: {Reason}", state.Name, waiting.Describe(state.Self));
        }
    }
}
