using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Archive;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Node;

/// <summary>
/// A server whose files were deleted, moved or replaced while it ran. Its next start would forget whatever it acknowledges, so it
/// leaves the group. Its memory may be the last copy of the state, so it stays up for a backup and for the log archive.
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>
    /// Returns whether a write has failed because the files are gone, and leaves the group if so. The failure would otherwise
    /// stop this actor, and with it the state, before the supervisor's next probe.
    /// </summary>
    private bool TryLeaveAfterFailedWrite()
    {
        if (_state.Safety.LostFiles is null && IsParticipating && _environment.FindLostFile is { } findLoss
            && FileProbe.Run(findLoss) is { Loss: { } loss } result)
        {
            Context.Parent.Tell(result, Self);
            OnFilesLost(new FilesLost(loss));
        }

        return _state.Safety.LostFiles is not null;
    }

    private void OnFilesLost(FilesLost lost)
    {
        _state.Safety.RecordLostFiles(lost.Reason);
        _snapshots.Abandon("the server has lost its files");
        FailAllPending();
        _forwarder.FailAll();
        EndLeadership();
        Timers.CancelAll();
        _campaign.End();
        _bootstrapper.Stop();
        BecomeInactive(WithoutFiles);
        if (_leadershipTransfer.IsShutdownRequested)
        {
            BecomeStopping();
        }
    }

    /// <summary>Behaves like an excluded node, but writes nothing, and serves the requests that save the state.</summary>
    private void WithoutFiles(object message)
    {
        switch (message)
        {
            case NodeTick.Flush:
                break;
            case StateMachineFault fault:
                _services.Faults.StopAt(fault);
                break;
            case ReadAppliedEntries read:
                _services.Archive.OnRead(read, staleness: TimeSpan.Zero, clockOffset: null);
                break;
            case GetLeader or GetConfiguration or OpenExport or ReadExport:
                OnRequest((IRaftRequest)message);
                break;
            default:
                Excluded(message);
                break;
        }
    }
}
