using Akka.Event;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>
/// Enforces that a server's votes and acknowledgements count only with the journal recorded in the configuration
/// (docs/internals/membership.md, Identity).
/// </summary>
internal static class JournalIdentityCheck
{
    /// <summary>
    /// Returns whether a peer's message counts toward a quorum, and logs a warning if the peer's journal has changed.
    /// </summary>
    public static bool CountsTowardQuorum(NodeState state, NodeOutput output, PeerHeader header)
    {
        var configuration = state.Configuration;
        if (configuration.MatchesJournal(header.From, header.Journal))
        {
            return true;
        }

        // A server that was just removed may still respond. It has lost nothing, so there is no warning.
        if (configuration.Contains(header.From) && output.ShouldLog(header.From, "journal"))
        {
            output.Logger.Warning(
                "{Server} does not count {Peer} toward a quorum: its journal is {Journal}, but the configuration records "
                + "{ExpectedJournal}. Has it lost its disk? It votes again once a leader has caught it up. If a majority of "
                + "the voters lost their disks, no leader can be elected until you recover one of the others "
                + "(docs/operations/lost-servers.md)",
                state.Name, header.From, header.Journal, configuration.Find(header.From)?.Journal);
        }

        return false;
    }
}
