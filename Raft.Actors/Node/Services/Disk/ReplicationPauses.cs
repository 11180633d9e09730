using Akka.Event;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Services.Disk;

/// <summary>
/// Pauses the entries for a follower that is using up its disk reserve, so that the majority's writes do not fill its disk. The
/// follower still learns the commit index, so it can apply and compact what it has.
/// </summary>
internal sealed class ReplicationPauses(NodeState state, NodeOutput output, Followers followers, DiskReserve reserve)
{
    /// <summary>Pauses and resumes the followers' replicators.</summary>
    /// <param name="areWritesRefused">Whether the group refuses writes for lack of space.</param>
    public void Update(bool areWritesRefused)
    {
        if (followers.Members.All(static follower => follower is { LowDisk: null, IsPaused: false }))
        {
            return;
        }

        var storing = state.Configuration.Voters.Count(
            voter => followers.Find(voter) is not { } other || followers.IsStoring(other));
        var spareVoters = storing - state.Configuration.QuorumSize;

        // If the majority needs one of two such followers, it keeps the one that lacks less.
        foreach (var follower in followers.Members.OrderBy(followers.MatchIndexOf))
        {
            var isVoter = state.Configuration.IsVoter(follower.Server.Id);
            var cost = isVoter && followers.IsStoring(follower) ? 1 : 0;
            var pauses = LacksRoom(follower, areWritesRefused) && (!isVoter || spareVoters >= cost);
            spareVoters -= pauses ? cost : 0;
            SetPaused(follower, pauses);
        }
    }

    // While writes are refused, the new entries are deletions. They are what frees a follower that is not far behind.
    private bool LacksRoom(FollowerActors follower, bool areWritesRefused) =>
        follower.LowDisk is { } disk && reserve.IsBeingUsedUp(disk)
        && !(areWritesRefused && state.Log.EstimateSizeAfter(followers.MatchIndexOf(follower)) <= disk.FreeBytes / 4);

    private void SetPaused(FollowerActors follower, bool isPaused)
    {
        if (follower.IsPaused == isPaused)
        {
            return;
        }

        follower.IsPaused = isPaused;
        output.Tell(follower.Replicator, new PauseEntries(isPaused));
        if (isPaused && output.ShouldLog(follower.Server.Id, "paused"))
        {
            output.Logger.Warning(
                "{Server} paused the entries for {Follower}, which has only {FreeBytes} bytes free; they resume when it has room "
                + "(docs/operations/troubleshooting.md, Disk full)",
                state.Name, follower.Server.Id, follower.LowDisk!.FreeBytes);
        }
    }
}
