using Raft.Actors.Node.Leading;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node;

/// <summary>Builds the server's status and configuration reports. It never changes state.</summary>
internal sealed class NodeReports(
    NodeState state, MachineState machine, Serving serving, KeptSnapshots kept, ProposalQueue proposals)
{
    public IntegrityStatus Integrity => machine.Integrity.Status;

    private Abilities Own => machine.Version.Abilities;

    /// <summary>Builds the server's status.</summary>
    /// <param name="leader">The leader role; null if this server is not the leader.</param>
    public RaftStatus Status(LeaderRole? leader) => new(
        state.Settings.Group,
        state.Self,
        state.Role,
        state.Term,
        state.VotedFor,
        state.Leader.Id,
        state.LeaderAddress,
        state.CommitIndex,
        machine.LastApplied,
        state.Log.FirstIndex,
        state.Log.LastIndex,
        state.Log.LastTerm,
        state.Journal.DurableIndex,
        state.Configuration,
        proposals.InFlight,
        leader is null ? state.Leader.SilenceAt(state.Now) : null,
        leader is null ? [] : [.. leader.Reports.Statuses()])
    {
        Snapshot = kept.Newest?.Content is { } snapshot
            ? new SnapshotStatus(snapshot.Index, snapshot.Term, snapshot.Bytes)
            : SnapshotStatus.None,
        Restore = machine.RestoreByHand,
        Identity = state.Identity.Group,
        Journal = state.Identity.Journal,
        NotServing = serving.WhyNot,
        Software = Own.Software,
        Failure = machine.StoppedAt?.AsFailure,
        CommandTimes = leader is null ? null : proposals.Passages.Times,
        IsResting = leader?.Rest.IsResting ?? state.Leader.IsResting,
        Build = state.Identity.Build,
        Integrity = Integrity,
    };

    /// <summary>Builds a report of the group's configuration and of what this server knows about each member.</summary>
    public ConfigurationInfo ConfigurationInfo(LeaderRole? leader) =>
        new(state.Configurations.LatestIndex, state.Configuration, state.Configurations.IsLatestCommitted)
        {
            Members = [.. MemberStatuses(leader)],
        };

    /// <summary>Lists the status of this server and, on a leader, of each follower.</summary>
    private IEnumerable<MemberStatus> MemberStatuses(LeaderRole? leader)
    {
        foreach (var server in state.Configuration.Servers)
        {
            if (server.Id == state.Self)
            {
                yield return StatusOf(server.Id, Own) with { NotServing = serving.WhyNot };
            }
            else if (leader?.Followers.Find(server.Id) is { } follower)
            {
                yield return StatusOf(server.Id, follower.Abilities) with
                {
                    NotServing = follower.NotServing,
                    WaitsToVote = leader.Changes.WhyWaits(server.Id),
                };
            }
        }
    }

    private MemberStatus StatusOf(ServerId server, Abilities? abilities) => abilities is null
        ? new MemberStatus(server)
        : new MemberStatus(server)
        {
            Software = abilities.Software,
            HighestEntryKind = abilities.HighestEntryKind,
            StateMachineVersion = abilities.StateMachineVersion,
            LacksTypes = Own.Types.Count(type => !abilities.Reads(type)),
            LackedTypes =
            [
                .. machine.Codec.Types
                    .Where(type => !abilities.Reads(type.Hash))
                    .Select(static type => type.Name)
                    .Take(MemberStatus.MaxNames),
            ],
        };
}
