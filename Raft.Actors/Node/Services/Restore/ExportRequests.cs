using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Restore;

/// <summary>Passes the requests of a backup to the state machine, unless the state must not be copied.</summary>
internal sealed class ExportRequests(NodeState state, NodeOutput output, ReplayCheck replay)
{
    public void OnRequest(IRaftRequest request)
    {
        switch (request)
        {
            case OpenExport open when open.Group != state.Identity.Group:
                output.Reply(new Unavailable($"it belongs to group {state.Identity.Group}, not to {open.Group}"));
                break;
            case OpenExport when replay.UncheckedReason is { } reason:
                output.Reply(new Unavailable(reason));
                break;
            case OpenExport { IsWithoutLeader: true } open:
                var required = open.Verified with { CommitIndex = FindLastWrite(open.Verified.CommitIndex) };
                output.TellStateMachine(new ExportRequested(open with { Verified = required }, output.Sender));
                break;
            default:
                output.TellStateMachine(new ExportRequested(request, output.Sender));
                break;
        }
    }

    /// <summary>
    /// Returns the index that the state must have reached to include every write up to an index that may have been acknowledged.
    /// It is at least 1, because a state without any entry is no backup.
    /// </summary>
    private long FindLastWrite(long upTo)
    {
        // The state in memory is the last copy, and nothing can apply this log any more.
        if (state.Safety.LostFiles is not null)
        {
            return 1;
        }

        var index = upTo;
        while (index > Math.Max(state.CommitIndex, state.Log.BaseIndex) && index <= state.Log.LastIndex
            && !MayBeAcknowledgedWrite(index))
        {
            index--;
        }

        return Math.Max(1, index);
    }

    // A deposed leader knows that it has acknowledged none of its own entries beyond its commit index.
    private bool MayBeAcknowledgedWrite(long index) =>
        state.Log.SlotAt(index).Kind
            is EntryKind.Command or EntryKind.Transaction or EntryKind.CompleteRestore or EntryKind.SkipEntry
        && !state.Leader.WasLastLeader(state.Self, state.Log.TermAt(index)!.Value);
}
