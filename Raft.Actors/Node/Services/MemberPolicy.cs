using Raft.Actors.Node.Consensus.Leader;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Node.Services.Repair;
using Raft.Actors.Node.Services.Transfers;
using Raft.Actors.Replication;

namespace Raft.Actors.Node.Services;

/// <summary>Responds to what the leader's rules ask about its members, by asking the service that knows.</summary>
internal sealed class MemberPolicy(
    NodeState state, CommandVersionGate versions, CommandTypeValidator types, RepairSources sources, SuccessorRanking successors)
    : IMemberPolicy
{
    public Configuration? NextConfiguration() => versions.NextConfiguration();

    public string? CheckPromotion(FollowerActors follower, PendingChange change)
    {
        if (follower.NotServing is { } reason)
        {
            return $"it is not serving clients: {reason}";
        }

        if ((follower.Capabilities?.StateMachineVersion ?? 0) < state.Configuration.StateMachineVersion)
        {
            return $"its state machine supports version {follower.Capabilities?.StateMachineVersion ?? 0}, but the group's "
                + $"command version is {state.Configuration.StateMachineVersion}";
        }

        if (follower.Capabilities is { } capabilities)
        {
            return types.CheckLogTypes(capabilities, change);
        }

        return null;
    }

    public string? CheckRemoval(ServerId removed, Configuration next) => sources.CheckRemoval(removed, next);

    public bool CanCatchUp(ServerId voter) => sources.CanCatchUp(voter);

    public bool MaySendSnapshot(FollowerActors follower) => sources.MaySendSnapshot(follower);

    public ServerId SelectSuccessor() => successors.SelectTarget();

    public string? FindUnfitness(ServerId successor) => successors.FindUnfitness(successor);
}
