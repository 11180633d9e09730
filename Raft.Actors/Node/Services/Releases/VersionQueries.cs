using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Releases;

/// <summary>Learns which command version the state machine supports, and lets it continue once that suffices.</summary>
internal sealed class VersionQueries(NodeState state, NodeOutput output, StateMachineProxy machine, VersionSupport version)
{
    private bool _hasQueriedVersion;

    /// <summary>Queries the state machine's version once, if it is not known to support the group's version.</summary>
    public void QueryIfUnsupported()
    {
        if (version.IsUnsupported && !_hasQueriedVersion)
        {
            output.TellStateMachine(GetSupportedVersion.Instance);
        }

        _hasQueriedVersion = version.IsUnsupported;
    }

    /// <summary>
    /// Records the version that the state machine supports, and resumes if it is sufficient. The report can arrive after
    /// recovery, because the state machine is created asynchronously.
    /// </summary>
    public void OnReported(int supported)
    {
        var wasUnsupported = version.IsUnsupported;
        version.SetSupportedVersion(supported);
        if (version.IsUnsupported)
        {
            output.Logger.Error(
                "{Server} cannot apply entries or serve clients: {Reason}", state.Name, version.UnsupportedReason);
        }
        else if (wasUnsupported)
        {
            _hasQueriedVersion = false;
            machine.Resume();
        }
    }
}
