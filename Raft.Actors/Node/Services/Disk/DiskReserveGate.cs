using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Services.Disk;

/// <summary>
/// Refuses commands that would take the disk reserve from a voter that the majority needs, so that the group can always commit
/// a deletion. A low disk on a minority refuses nothing, because one server's fault must not stop the group.
/// </summary>
internal sealed class DiskReserveGate(
    NodeState state, StateMachineProxy machine, LeaderState leadership, Followers followers, DiskReserve reserve)
{
    /// <summary>Whether too few voters have room for writes.</summary>
    public bool IsClosed => FindShortage() is not null;

    /// <summary>Returns the refusal of a client's command or upload, or null if it may be appended.</summary>
    public RaftFailure? GetRejection(Proposal proposal)
    {
        if (proposal.Kind == EntryKind.RestoreBlock)
        {
            return FindShortage();
        }

        if (proposal.Kind != EntryKind.Command || proposal.IsTimed || FindShortage() is not { } full)
        {
            return null;
        }

        var access = proposal.DiskReserveAccess ?? Classify(proposal.Data.Bytes, proposal.Extensions);
        if (access.Error is { } error)
        {
            return new InvalidRequest($"the state machine's MayUseDiskReserve failed ({error}), and {full.Message}");
        }

        return access.IsAllowed ? null : full;
    }

    /// <summary>Asks the state machine's rule whether a command may use the reserve.</summary>
    public DiskReserveAccess Classify(object command, ReadOnlyMemory<byte> extensions)
    {
        try
        {
            return new DiskReserveAccess(machine.Profile.DiskReserveRule?.MayUseDiskReserve(command, extensions) == true);
        }
        catch (Exception exception)
        {
            return new DiskReserveAccess(IsAllowed: false, exception.Message);
        }
    }

    private DiskFull? FindShortage()
    {
        // This runs for every command, and usually no disk is low.
        if (reserve.Shortage is null && followers.Members.All(static follower => follower.LowDisk is null))
        {
            return null;
        }

        // A paused follower gets the entries as soon as another one stops storing them, so writes must end just as soon.
        var isUrgent = followers.Members.Any(follower => reserve.IsBeingUsedUp(follower.LowDisk));
        var voters = state.Configuration.Voters;
        var withRoom = 0;
        var full = default(DiskFull);
        foreach (var voter in voters)
        {
            var follower = followers.Find(voter);
            if ((follower is null ? reserve.Shortage : follower.LowDisk) is { } disk)
            {
                full ??= new DiskFull(voter, disk.FreeBytes, disk.ReserveBytes);
            }
            else if (follower is null
                || (isUrgent && follower.Progress is not null ? followers.IsStoring(follower) : IsResponsive(follower)))
            {
                withRoom++;
            }
        }

        return Quorum.IsReached(withRoom, voters.Length) ? null : full;
    }

    /// <summary>Returns whether a follower responds, or has had no time to since the election.</summary>
    private bool IsResponsive(FollowerActors follower) =>
        state.Now - (follower.LastResponseAt ?? leadership.StartedAt) <= state.Settings.HeartbeatTimeout;
}
